package mongodb

import (
	"bytes"
	"context"
	"errors"
	"fmt"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

// maxChunkBytes is the size of documents at which a chunk ends.
const maxChunkBytes = 16 << 20

// Tables implements cdc.ChunkReader.
func (s *source) Tables(ctx context.Context) (ids []cdc.TableID, err error) {
	captured, err := s.capturedCollections(ctx)
	for _, entry := range captured {
		ids = append(ids, entry.id)
	}
	return ids, err
}

// ReadChunk implements cdc.ChunkReader. A row holds the document {_id: id} and the whole document.
func (s *source) ReadChunk(ctx context.Context, request cdc.ChunkQuery) (cdc.Chunk, error) {
	if request.SurrogateKey != "" {
		return cdc.Chunk{}, connect.Fatal(errors.New("a collection is read in the order of _id; remove surrogate-key from the signal"))
	}
	filter, err := parseFilter(request.Filter)
	if err != nil {
		return cdc.Chunk{}, connect.Fatal(fmt.Errorf("the filter: %w", err))
	}
	found, err := s.server.collections(ctx, request.Table)
	if err != nil {
		return cdc.Chunk{}, err
	}
	if len(found) == 0 || found[0].isView {
		return cdc.Chunk{}, connect.Fatal(errors.New("the collection does not exist, or is a view or a time series, which needs a blocking snapshot"))
	}
	request = request.InOrder(cdc.Fingerprint(found[0].uuid))
	q := query{from: found[0], filter: filter, limit: request.Limit, batchSize: request.Limit + 1, notBefore: s.position.time}
	if len(request.After) == 1 && len(request.Max) == 1 {
		q.first = []byte(request.After[0])
		q.last = []byte(request.Max[0])
		q.limit++ // for the last document of the previous chunk
	} else {
		q.last, err = s.greatestID(ctx, found[0])
	}
	if err != nil || q.last == nil {
		return cdc.Chunk{}, err
	}
	chunk, err := s.readRows(ctx, q)
	chunk.KeyOrder = request.KeyOrder
	return chunk, err
}

// greatestID returns the document {_id: id}, or nil if the collection is empty.
func (s *source) greatestID(ctx context.Context, in listing) ([]byte, error) {
	documents, err := s.server.find(ctx, query{from: in, descending: true, limit: 1, batchSize: 1, notBefore: s.position.time})
	if err != nil {
		return nil, err
	}
	defer documents.close()
	document, err := documents.next(ctx)
	if document == nil {
		return nil, err
	}
	return appendIDDocument(nil, lookup(document, "_id")), nil
}

func (s *source) readRows(ctx context.Context, q query) (cdc.Chunk, error) {
	c, err := s.events.byID(q.from.id)
	if err != nil {
		return cdc.Chunk{}, err
	}
	documents, err := s.server.find(ctx, q)
	if err != nil {
		return cdc.Chunk{}, err
	}
	defer documents.close()
	chunk := cdc.Chunk{Table: c.table, Max: []string{string(q.last)}}
	var arena connect.Arena
	var id []byte
	for size := 0; !chunk.Truncated; {
		document, err := documents.next(ctx)
		if err != nil {
			return cdc.Chunk{}, err
		}
		if document == nil {
			break
		}
		id = appendIDDocument(id[:0], lookup(document, "_id"))
		if bytes.Equal(id, q.first) {
			continue
		}
		row := arena.Values(2)
		row[0] = connect.BytesValue(arena.Copy(id))
		row[1] = connect.BytesValue(arena.Copy(document))
		chunk.Rows = append(chunk.Rows, row)
		size += len(document)
		chunk.Truncated = size >= maxChunkBytes
	}
	if max(len(id), len(q.last)) > maxIDBytes {
		return cdc.Chunk{}, connect.Fatal(errors.New("an _id of more than 64 KiB cannot be stored in the offset; take a blocking snapshot"))
	}
	chunk.Last = []string{string(id)}
	s.windowEnd = documents.readTime()
	return chunk, nil
}
