package cdc

import (
	"cmp"
	"maps"
	"slices"
	"strings"

	"barnabas/connect"
)

// transaction is the state of provide.transaction.metadata. A task that resumes within a transaction
// counts its first part again (Emitter.Replaying) or, if the log cannot repeat that, calls LoadTransaction.
type transaction struct {
	topic                         string
	block, key, value, collection *connect.Schema

	id     string // "" outside a transaction
	total  int64
	counts map[string]int64
}

func (x *transaction) init(c *Config) {
	optional := func(name string, fields ...connect.Field) *connect.Schema {
		return connect.MustSchema(connect.SchemaSpec{Type: connect.Struct, Optional: true, Name: name, Version: 1, Fields: fields})
	}
	x.topic = c.topicUnderPrefix(c.transactionTopic)
	x.counts = map[string]int64{}
	x.block = optional("event.block", Required("id", connect.String), Required("total_order", connect.Int64), Required("data_collection_order", connect.Int64))
	x.collection = optional("event.collection", Required("data_collection", connect.String), Required("event_count", connect.Int64))
	x.key = NamedStruct("io.debezium.connector.common.TransactionMetadataKey", Required("id", connect.String))
	x.value = NamedStruct("io.debezium.connector.common.TransactionMetadataValue",
		Required("status", connect.String), Required("id", connect.String), Optional("event_count", connect.Int64),
		connect.Field{Name: "data_collections", Schema: connect.MustSchema(connect.SchemaSpec{Type: connect.Array, Optional: true, Values: x.collection})},
		Required("ts_ms", connect.Int64))
}

// Transactions reports whether provide.transaction.metadata is set.
func (c *Config) Transactions() bool { return c.transactions }

// TransactionSchema returns the schema of an event's transaction block.
func (e *Emitter) TransactionSchema() *connect.Schema { return e.transaction.block }

// TransactionBlock counts an event of a table or another collection. It returns null outside Begin and End.
func (e *Emitter) TransactionBlock(s *Scratch, collection string) connect.Value {
	x := &e.transaction
	if x.id == "" {
		return connect.Value{}
	}
	x.total++
	x.counts[collection]++
	return s.Struct(x.block, connect.StringValue(cmp.Or(e.Source.Transaction, x.id)), connect.Int64Value(x.total), connect.Int64Value(x.counts[collection]))
}

// Begin emits the BEGIN event of a transaction at e.Source.Time, if transaction metadata is on.
func (e *Emitter) Begin(b connect.Batch, id string) error {
	if !e.config.transactions {
		return nil
	}
	x := &e.transaction
	x.id = strings.Clone(id)
	x.total = 0
	clear(x.counts)
	e.scratch.Reset()
	return e.boundary(b, "BEGIN", connect.Value{}, connect.Value{})
}

// End emits the END event of the transaction, if there is one.
func (e *Emitter) End(b connect.Batch) error {
	x := &e.transaction
	s := &e.scratch
	if x.id == "" {
		return nil
	}
	s.Reset()
	collections := s.Values(len(x.counts))
	for i, name := range slices.Sorted(maps.Keys(x.counts)) {
		collections[i] = s.Struct(x.collection, connect.StringValue(name), connect.Int64Value(x.counts[name]))
	}
	err := e.boundary(b, "END", connect.Int64Value(x.total), connect.ArrayValue(nil, collections))
	x.id = ""
	return err
}

func (e *Emitter) boundary(b connect.Batch, status string, count, collections connect.Value) error {
	x := &e.transaction
	s := &e.scratch
	id := connect.StringValue(cmp.Or(e.Source.Transaction, x.id))
	return e.Add(b, connect.Record{Topic: x.topic, Key: s.Struct(x.key, id),
		Value: s.Struct(x.value, connect.StringValue(status), id, count, collections, connect.Int64Value(e.Source.Time.UnixMilli()))})
}

// The keys of a transaction in Debezium's offsets. The name of a collection follows the second.
const (
	transactionKey = "transaction_id"
	countPrefix    = "transaction_data_collection_order_"
)

// OpenTransaction returns the id given to Begin, or "" after End.
func (e *Emitter) OpenTransaction() string { return e.transaction.id }

// StoreTransaction adds the open transaction and its counts to an offset.
func (e *Emitter) StoreTransaction(offset connect.Position) {
	x := &e.transaction
	if x.id == "" {
		return
	}
	offset[transactionKey] = x.id
	for collection, count := range x.counts {
		offset[countPrefix+collection] = count
	}
}

// LoadTransaction continues the transaction that was open at an offset, if transaction metadata is on.
func (e *Emitter) LoadTransaction(offset connect.Position) {
	x := &e.transaction
	if !e.config.transactions {
		return
	}
	x.id, _ = offset[transactionKey].(string)
	for key, value := range offset {
		if collection, found := strings.CutPrefix(key, countPrefix); found {
			x.counts[collection], _ = value.(int64)
			x.total += x.counts[collection]
		}
	}
}
