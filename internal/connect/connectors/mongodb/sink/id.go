package sink

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
	"uuid"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"
)

// The values of document.id.strategy.
const (
	idPackage         = sinkPackage + "processor.id.strategy."
	objectID          = idPackage + "BsonOidStrategy"
	randomUUID        = idPackage + "UuidStrategy"
	kafkaMetadataID   = idPackage + "KafkaMetaDataStrategy"
	fullKeyID         = idPackage + "FullKeyStrategy"
	partialKeyID      = idPackage + "PartialKeyStrategy"
	partialValueID    = idPackage + "PartialValueStrategy"
	providedInKeyID   = idPackage + "ProvidedInKeyStrategy"
	providedInValueID = idPackage + "ProvidedInValueStrategy"
	uuidInKeyID       = idPackage + "UuidProvidedInKeyStrategy"
	uuidInValueID     = idPackage + "UuidProvidedInValueStrategy"
)

var errEmptyID = errors.New("the record has none of the fields of its _id, and would overwrite other records that have none")

// addID is the post processor DocumentIdAdder.
func (p *plan) addID(d *draft) error {
	if d.value == nil || (!p.overwriteID && !d.value.get(idField).missing()) {
		return nil
	}
	id, err := p.id(d)
	if err != nil {
		return err
	}
	d.value = d.with(d.value, idField, id)
	d.idSource = p.idStrategy
	return nil
}

func (p *plan) id(d *draft) (value, error) {
	switch p.idStrategy {
	case objectID:
		return d.newObjectID(), nil
	case randomUUID:
		id := d.text(uuid.NewV4().String())
		if p.uuidFormat == "string" {
			return id, nil
		}
		return d.uuid(id)
	case kafkaMetadataID:
		return d.coordinates('#'), nil
	case partialValueID, providedInValueID, uuidInValueID:
		return p.idFrom(d, d.value)
	}
	key, err := d.key()
	if err != nil {
		return value{}, err
	}
	return p.idFrom(d, key)
}

// idFrom takes the id from the key or the value, which may be nil.
func (p *plan) idFrom(d *draft, source document) (value, error) {
	switch p.idStrategy {
	case fullKeyID, partialKeyID, partialValueID:
		if p.idProjection != nil {
			source = p.idProjection.apply(d, source, asJava)
		}
		if source.empty() {
			return value{}, errEmptyID
		}
		if d.hasPlaceholder(source) {
			return value{}, errors.New("a field of the _id has Debezium's placeholder for an unchanged value, so the record does not identify its document")
		}
		return source.value(), nil
	}
	id := source.get(idField)
	switch {
	case id.null():
		return value{}, fmt.Errorf("%s finds no _id, or a null one", strings.TrimPrefix(p.idStrategy, idPackage))
	case p.idStrategy == uuidInKeyID || p.idStrategy == uuidInValueID:
		return d.uuid(id)
	}
	return id, nil
}

// coordinates returns the topic, the partition and the offset as one string.
func (d *draft) coordinates(separator byte) value {
	partition := d.record.Origin.Partition
	if d.record.Partition != nil {
		partition = *d.record.Partition
	}
	d.path = append(d.path[:0], d.record.Topic...)
	d.path = strconv.AppendInt(append(d.path, separator), int64(partition), 10)
	d.path = strconv.AppendInt(append(d.path, separator), d.record.Origin.Offset, 10)
	return d.text(view(d.path))
}

// uuid returns the binary form of a UUID that is binary already, or text with or without hyphens.
func (d *draft) uuid(id value) (value, error) {
	if subtype, _, ok := id.core().BinaryOK(); ok && (subtype == bson.TypeBinaryUUID || subtype == bson.TypeBinaryUUIDOld) {
		return id, nil
	}
	text, _ := id.text()
	raw, err := uuid.Parse(text)
	if err != nil || len(text) > 36 {
		return value{}, errors.New("the _id is not a UUID")
	}
	start := len(d.buf)
	d.buf = bsoncore.AppendBinary(d.buf, bson.TypeBinaryUUID, raw[:])
	return d.since(start, bsoncore.TypeBinary), nil
}
