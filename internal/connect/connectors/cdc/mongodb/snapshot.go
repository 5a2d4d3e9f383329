package mongodb

import (
	"bytes"
	"cmp"
	"context"
	"fmt"
	"math"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
)

// maxIDBytes bounds an _id in an offset, which must fit in a record.
const maxIDBytes = 64 << 10

// progress is the last document that a snapshot has emitted.
type progress struct {
	Collection string `json:"collection,omitempty"`
	// Identity is the fingerprint of the collection's UUID and filter.
	Identity string `json:"identity,omitempty"`
	// After is the document {_id: id}. It is empty in a view, which can only be read from its start.
	After []byte `json:"after,omitempty"`
}

// scan is a snapshot's reading of one collection.
type scan struct {
	*collection
	identity string
	isView   bool
}

// snapshot reads collections one after another. It holds back one document, because
// source.snapshot marks the last one.
type snapshot struct {
	*source
	scope    cdc.Scope
	progress progress

	listed  bool
	waiting []listing
	// current is being read through cursor, if that is not nil.
	current *scan
	cursor  cursor
	// skip is the _id at which the cursor has resumed, until the first document has been read.
	skip bsoncore.Value
	// held is the document of heldIn that has been read and not emitted.
	held   []byte
	heldIn *scan
}

// readError is an error of the server, or a mistake in a filter, as opposed to one of the batch.
type readError struct{ error }

func (e readError) Unwrap() error { return e.error }

// poll emits the next documents, and reports whether those were the last. It waits for the server
// only before the first, so that a slow query keeps no Kafka transaction open.
func (n *snapshot) poll(ctx context.Context, b connect.Batch) (done bool, err error) {
	for count := 0; count == 0 || (count < n.config.BatchSize && n.cursor.buffered() > 0); count++ {
		document, err := n.next(ctx)
		if err != nil {
			return false, readError{err}
		}
		if document == nil {
			return true, n.emitHeld(b, "last")
		}
		if err := n.emitHeld(b, "true"); err != nil {
			return false, err
		}
		n.held = append(reuse(n.held), document...)
		n.heldIn = n.current
	}
	return false, nil
}

func (n *snapshot) emitHeld(b connect.Batch, marker string) error {
	in := n.heldIn
	if in == nil {
		return nil
	}
	n.heldIn = nil
	p := &n.progress
	if p.Collection != in.name || p.Identity != in.identity {
		*p = progress{Collection: in.name, Identity: in.identity}
	}
	if id := lookup(n.held, "_id"); !in.isView && id.Type != 0 && len(id.Data) <= maxIDBytes {
		p.After = appendIDDocument(p.After[:0], id)
	}
	return n.events.read(b, in.collection, n.held, marker)
}

// next returns nil after the last document of the last collection.
func (n *snapshot) next(ctx context.Context) ([]byte, error) {
	for {
		if n.cursor == nil {
			if opened, err := n.openNext(ctx); !opened {
				return nil, err
			}
		}
		document, err := n.cursor.next(ctx)
		if err != nil {
			return nil, err
		}
		skip := n.skip
		n.skip = bsoncore.Value{}
		if document == nil {
			n.close()
		} else if skip.Type == 0 || !skip.Equal(lookup(document, "_id")) {
			return document, nil
		}
	}
}

func (n *snapshot) openNext(ctx context.Context) (opened bool, err error) {
	if !n.listed {
		if err := n.list(ctx); err != nil {
			return false, err
		}
	}
	if len(n.waiting) == 0 {
		return false, nil
	}
	from := n.waiting[0]
	n.waiting = n.waiting[1:]
	text := n.scope.SelectOverride(from.id)
	q := query{from: from, batchSize: cmp.Or(n.config.fetchSize, n.config.BatchSize), notBefore: n.position.time}
	q.filter, err = parseFilter(text)
	if err != nil {
		return false, connect.Fatal(fmt.Errorf("the filter for %s: %w", from.id, err))
	}
	n.current = &scan{identity: cdc.Fingerprint(from.uuid, text), isView: from.isView}
	n.current.collection, err = n.events.byID(from.id)
	if err != nil {
		return false, err
	}
	if p := n.progress; p.Collection == n.current.name && p.Identity == n.current.identity && lookup(p.After, "_id").Type != 0 {
		q.first = bytes.Clone(p.After)
		q.batchSize = min(q.batchSize, math.MaxInt32-1) + 1 // for the document that is skipped
		n.skip = lookup(q.first, "_id")
	}
	n.log.Info("the snapshot reads a collection", "collection", n.current.name, "resumed", q.first != nil)
	n.cursor, err = n.server.find(ctx, q)
	return err == nil, err
}

// list finds the collections that are left to read.
func (n *snapshot) list(ctx context.Context) error {
	all, err := n.capturedCollections(ctx)
	if err != nil {
		return err
	}
	for _, entry := range all {
		selected, err := n.scope.Snapshots(entry.id)
		if err != nil {
			return err
		}
		if selected && compareIDs(entry.id, parseID(n.progress.Collection)) >= 0 {
			n.waiting = append(n.waiting, entry)
		}
	}
	n.listed = true
	return nil
}

func (n *snapshot) close() {
	if n != nil && n.cursor != nil {
		n.cursor.close()
		n.cursor = nil
	}
}

// compareIDs is the order in which Debezium reads collections.
func compareIDs(a, b cdc.TableID) int {
	return cmp.Or(strings.Compare(a.Name, b.Name), strings.Compare(a.Namespace, b.Namespace))
}

// capturedCollections lists the captured collections that exist, in order.
func (s *source) capturedCollections(ctx context.Context) (captured []listing, err error) {
	databases, err := s.watchedDatabases(ctx)
	if err != nil {
		return nil, err
	}
	for _, database := range databases {
		selected, err := s.config.CapturesDatabase(database)
		var all []listing
		if selected && !isBuiltIn(database) {
			all, err = s.server.collections(ctx, cdc.TableID{Namespace: database, Name: s.config.target.Name})
		}
		if err != nil {
			return nil, err
		}
		for _, entry := range all {
			selected, err := s.config.captures(entry.id)
			if err != nil {
				return nil, err
			}
			if selected {
				captured = append(captured, entry)
			}
		}
	}
	sorting.SortFunc(captured, func(a, b listing) int { return compareIDs(a.id, b.id) })
	return captured, nil
}

func (s *source) watchedDatabases(ctx context.Context) ([]string, error) {
	if name := s.config.target.Namespace; name != "" {
		return []string{name}, nil
	}
	return s.server.databases(ctx)
}
