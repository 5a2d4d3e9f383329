package journal

import (
	"bytes"
	"context"
	"fmt"
	"hash/crc32"
	"math"
	"slices"

	"barnabas/internal/backup/state"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/record"
)

const (
	// defaultPackSize is below the size at which a store needs several requests for an object.
	defaultPackSize = 16 << 20
	// smallRun is the size below which a run is copied, so that it does not keep a whole response in memory.
	smallRun = 64 << 10
	// maxJoinedRun limits the size up to which writePack joins consecutive runs into one. A run has one checksum, so
	// a reader that begins inside a run must download all of it.
	maxJoinedRun = 1 << 20
	// runOverhead is about the memory of a run without its batches.
	runOverhead = 128
	// maxUnwantedBytes is the most bytes between two wanted runs that a reader downloads to save a request.
	maxUnwantedBytes = 1 << 20
)

// run is a piece with its batches.
type run struct {
	state.Piece
	batches []byte
}

func (r run) storedRange() storedRange {
	return storedRange{Piece: r.Piece, Bytes: int64(len(r.batches))}
}

// filter returns the batches that keep accepts. It moves them to the front of the run's own bytes.
func (r run) filter(keep func(record.Header) bool) ([]byte, error) {
	kept := 0
	for at := 0; at < len(r.batches); {
		h, err := record.ParseHeader(r.batches[at:])
		if err == nil && h.Size > len(r.batches)-at {
			err = record.ErrShort
		}
		if err != nil {
			return nil, fmt.Errorf("a batch of the %s: %w", r.Piece, err)
		}
		if keep(h) {
			if kept != at {
				copy(r.batches[kept:], r.batches[at:at+h.Size])
			}
			kept += h.Size
		}
		at += h.Size
	}
	return r.batches[:kept:kept], nil
}

// check returns an error unless the run has whole batches that ascend, and belong to its piece.
func (r run) check() error {
	rest := r.Piece
	ordered := true
	_, err := r.filter(func(h record.Header) bool {
		ordered = ordered && rest.Has(h.LastOffset())
		rest.From = h.NextOffset()
		return true
	})
	validOffsets := r.From >= 0 && r.From <= r.To
	if err == nil && (!ordered || !validOffsets) {
		return fmt.Errorf("the batches do not fit the %s", r.Piece)
	}
	return err
}

// packIndex ends a pack.
type packIndex struct {
	versioned
	Runs []indexedRun `json:"runs"`
}

type indexedRun struct {
	storedRange
	CRC uint32 `json:"crc"`

	// position is where its batches begin in the pack.
	position int64
}

func (x *packIndex) check() error {
	for _, r := range x.Runs {
		validOffsets := r.From >= 0 && !r.Empty()
		validSize := r.Bytes >= 0 && r.Bytes <= math.MaxInt32
		if !validOffsets || !validSize {
			return fmt.Errorf("its run of the %s is invalid", r.Piece)
		}
	}
	return nil
}

// packBuilder collects the runs of one pack.
type packBuilder struct {
	runs []run
	size int
}

// fits reports whether a pack of a size can take a run. An empty one takes any.
func (b *packBuilder) fits(r run, packSize int) bool {
	return len(b.runs) == 0 || b.size+len(r.batches)+runOverhead <= packSize
}

func (b *packBuilder) add(r run) {
	if len(r.batches) < smallRun {
		r.batches = bytes.Clone(r.batches)
	}
	b.runs = append(b.runs, r)
	b.size += len(r.batches) + runOverhead
}

// take returns the runs, and empties the builder.
func (b *packBuilder) take() []run {
	runs := b.runs
	*b = packBuilder{}
	return runs
}

// writePack stores runs in the order of their partitions, so that a topic is one range of the pack.
func (o *objects) writePack(ctx context.Context, name string, runs []run) (p pack, err error) {
	slices.SortFunc(runs, func(a, b run) int { return comparePieces(a.Piece, b.Piece) })
	var index packIndex
	body := make(objectstore.Body, 0, len(runs)+1)
	for _, r := range runs {
		if !index.canJoin(r) {
			index.Runs = append(index.Runs, indexedRun{Piece: r.Piece})
			p.Topics.add(r.Topic)
		}
		last := &index.Runs[len(index.Runs)-1]
		last.To = r.To
		last.Bytes += int64(len(r.batches))
		last.CRC = crc32.Update(last.CRC, castagnoli, r.batches)
		if len(r.batches) > 0 {
			body = append(body, r.batches)
		}
	}
	p.reference, err = o.write(ctx, name, body, &index)
	return p, err
}

func (x *packIndex) canJoin(r run) bool {
	if len(x.Runs) == 0 {
		return false
	}
	last := x.Runs[len(x.Runs)-1]
	return last.CopyID == r.CopyID && last.To == r.From && last.Bytes+int64(len(r.batches)) <= maxJoinedRun
}

// openedPack is a pack whose index has been read.
type openedPack struct {
	pack
	runs []indexedRun
	// body is empty unless it came with the index.
	body []byte
}

func (o *objects) openPack(ctx context.Context, p pack) (openedPack, error) {
	var index packIndex
	body, err := o.readIndex(ctx, p.reference, &index)
	if err != nil {
		return openedPack{}, err
	}
	var position int64
	for i := range index.Runs {
		index.Runs[i].position = position
		position += index.Runs[i].Bytes
	}
	if position != p.bodySize() {
		return openedPack{}, o.damaged(p.Name, fmt.Errorf("its runs have %d bytes instead of %d", position, p.bodySize()))
	}
	return openedPack{pack: p, runs: index.Runs, body: body}, nil
}

// readRuns downloads and checks the runs that are wanted. Their batches are stored in *buffer, which is replaced if
// it is too small. If some runs have a wrong checksum, readRuns returns the others with an ErrDamaged.
func (o *objects) readRuns(ctx context.Context, p openedPack, wanted func(state.Piece) bool, buffer *[]byte) (runs []run, damage error) {
	reads, size := planRequests(p.runs, wanted)
	if len(p.body) == 0 && int64(len(*buffer)) < size {
		*buffer = make([]byte, size+size/8) // The next pack is often slightly larger.
	}
	free := *buffer
	for _, read := range reads {
		begin, end := byteRangeOf(read)
		var data []byte
		if len(p.body) > 0 {
			data = p.body[begin:end]
		} else {
			data = free[:end-begin]
			free = free[end-begin:]
			if err := o.readAt(ctx, p.Name, p.Size, data, begin); err != nil {
				return nil, err
			}
		}
		for _, r := range read {
			batches := data[r.position-begin:][:r.Bytes]
			if checksum(batches) != r.CRC {
				damage = o.damaged(p.Name, errChecksum)
				continue
			}
			runs = append(runs, run{Piece: r.Piece, batches: batches})
		}
	}
	return runs, damage
}

// planRequests returns the wanted runs in groups that are read with one request each, and the bytes of all requests.
func planRequests(runs []indexedRun, wanted func(state.Piece) bool) (reads [][]indexedRun, size int64) {
	var end int64
	for _, r := range runs {
		if !wanted(r.Piece) {
			continue
		}
		if len(reads) == 0 || r.position-end > maxUnwantedBytes {
			reads = append(reads, nil)
			end = r.position
		}
		reads[len(reads)-1] = append(reads[len(reads)-1], r)
		size += r.position + r.Bytes - end
		end = r.position + r.Bytes
	}
	return reads, size
}

func byteRangeOf(runs []indexedRun) (begin, end int64) {
	last := runs[len(runs)-1]
	return runs[0].position, last.position + last.Bytes
}
