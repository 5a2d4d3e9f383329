package source

import (
	"context"
	"fmt"
	"log/slog"
	"slices"
	"strings"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
)

// copier reads the existing documents as insert events, one collection after another.
type copier struct {
	connector  *connector
	deployment deployment
	log        *slog.Logger

	pending []namespace // the first is being read
	open    documents
	event   []byte
}

func newCopier(ctx context.Context, c *connector, d deployment, log *slog.Logger) (_ *copier, err error) {
	all := []namespace{{database: c.stream.Database, collection: c.stream.Collection}}
	if c.stream.Collection == "" {
		all, err = d.collections(ctx, c.stream.Database)
		if err != nil {
			return nil, err
		}
	}
	p := &copier{connector: c, deployment: d, log: log}
	for _, n := range all {
		selected := true
		if c.copy.namespaces != nil {
			selected, err = c.copy.namespaces.Matches(n.String())
			if err != nil {
				return nil, connect.Fatal(fmt.Errorf("startup.mode.copy.existing.namespace.regex: %w", err))
			}
		}
		if selected {
			p.pending = append(p.pending, n)
		}
	}
	sorting.SortFunc(p.pending, func(a, b namespace) int { return strings.Compare(a.String(), b.String()) })
	log.Info("copying the existing documents", "collections", len(p.pending))
	return p, nil
}

func (p *copier) done() bool { return len(p.pending) == 0 }

// next returns nil at the end of each collection. An event is valid until the next call.
func (p *copier) next(ctx context.Context) (event bson.Raw, err error) {
	from := p.pending[0]
	if p.open == nil {
		pipeline := slices.Concat(p.connector.copy.pipeline, []bson.Raw{insertStage(from)}, p.connector.stream.Pipeline)
		p.open, err = p.deployment.aggregate(ctx, from, pipeline, p.connector.copy)
		if err != nil {
			return nil, fmt.Errorf("copying %s: %w", from, err)
		}
	}
	event, err = p.open.next(ctx)
	if err != nil {
		return nil, fmt.Errorf("copying %s: %w", from, err)
	}
	if event == nil {
		p.close()
		p.pending = p.pending[1:]
		p.log.Info("a collection has been copied", "namespace", from.String())
		return nil, nil
	}
	p.event = appendWithNamespaceLast(p.event[:0], event)
	return p.event, nil
}

func (p *copier) close() {
	if p.open != nil {
		p.open.close()
		p.open = nil
	}
}

// insertStage makes an event of each document on the server, so that the user's pipeline applies to it.
func insertStage(n namespace) bson.Raw {
	document := bsoncore.NewDocumentBuilder
	names := document().AppendString("db", n.database).AppendString("coll", n.collection).Build()
	event := document().
		AppendDocument("_id", document().AppendString("_id", "$_id").AppendBoolean("copyingData", true).Build()).
		AppendString("operationType", "insert").
		AppendDocument("ns", document().AppendDocument("$literal", names).Build()).
		AppendDocument("documentKey", document().AppendString("_id", "$_id").Build()).
		AppendString("fullDocument", "$$ROOT").Build()
	return bson.Raw(document().AppendDocument("$replaceRoot", document().AppendDocument("newRoot", event).Build()).Build())
}

// appendWithNamespaceLast gives the fields of a copied event the order that the Java connector writes.
func appendWithNamespaceLast(dst []byte, event bson.Raw) []byte {
	start, dst := bsoncore.AppendDocumentStart(dst)
	var ns bson.RawValue
	for name, value := range elements(event) {
		if name == "ns" {
			ns = value
		} else {
			dst = appendElement(dst, name, value)
		}
	}
	if !ns.IsZero() {
		dst = appendElement(dst, "ns", ns)
	}
	return endDocument(dst, start)
}

func appendElement(dst []byte, name string, value bson.RawValue) []byte {
	return append(bsoncore.AppendHeader(dst, bsoncore.Type(value.Type), name), value.Value...)
}

func endDocument(dst []byte, start int32) []byte {
	dst = append(dst, 0)
	return bsoncore.UpdateLength(dst, start, int32(len(dst))-start)
}
