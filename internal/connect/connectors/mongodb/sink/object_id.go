package sink

import (
	"crypto/sha256"
	"encoding/binary"
	"fmt"
	"math"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/client"
	"barnabas/connect"
)

// objectIDs derives ObjectIds from the places of records, so that a repeated record finds its document.
// docs/formats/connector-positions.md has the format.
type objectIDs struct {
	task connect.SinkTask
	// bases has at most the assigned partitions, whose topic ids do not change while a sink is open.
	bases map[client.TopicPartition]uint64
}

// derive returns the record's second, followed by the sum of its offset and its partition's base. Within a second, the ids
// of a partition are distinct and follow its order.
func (o *objectIDs) derive(r *client.Record) (id bson.ObjectID) {
	seconds := min(max(r.Timestamp.Unix(), 0), math.MaxUint32)
	base := o.base(client.TopicPartition{Topic: r.Topic, Partition: r.Partition})
	binary.BigEndian.PutUint32(id[:4], uint32(seconds))
	binary.BigEndian.PutUint64(id[4:], base+uint64(r.Offset))
	return id
}

// base depends on the connector too, because two of them may write different documents for one record to one collection.
func (o *objectIDs) base(p client.TopicPartition) uint64 {
	base, known := o.bases[p]
	if known {
		return base
	}
	sum := sha256.Sum256(fmt.Appendf(nil, "1\n%s\n%s\n%s\n%d", o.task.Connector(), p.Topic, o.task.TopicID(p.Topic), p.Partition))
	base = binary.BigEndian.Uint64(sum[:])
	if o.bases == nil {
		o.bases = map[client.TopicPartition]uint64{}
	}
	o.bases[p] = base
	return base
}

func (d *draft) newObjectID() value {
	d.hasObjectID = true
	start := len(d.buf)
	d.buf = bsoncore.AppendObjectID(d.buf, d.ids.derive(d.record.Origin))
	return d.since(start, bsoncore.TypeObjectID)
}
