package backup

import (
	"context"
	"errors"
	"strings"

	"barnabas/internal/backup/source"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// errUnsentCommits is why __consumer_offsets is not followed while Redpanda's groups commit in transactions.
var errUnsentCommits = errors.New("the source does not send its records of transactions")

// hasFences reports whether the source is Redpanda. It begins each transaction in a partition with a batch of its
// own, the fence, which takes one offset and is never sent.
func (s *session) hasFences() bool { return strings.HasPrefix(s.cluster.ID, "redpanda.") }

// fenceCount matches the missing offsets of one attempt with the transactions that begin after them.
type fenceCount struct {
	// unmatched counts the missing offsets that no transaction has accounted for.
	unmatched int64
	// cleaned is set if a batch has lost records, which only compaction causes.
	cleaned bool
}

// countFences counts the missing offsets of a piece. It must see the piece before the partition's log does.
func (p *partition) countFences(piece source.Piece) {
	open := map[kafka.ProducerID]bool{}
	for _, t := range p.log.Transactions() {
		open[t.Producer] = open[t.Producer] || !t.Committed
	}
	next := piece.From
	for rest := piece.Batches; len(rest) > 0; {
		h, err := record.ParseHeader(rest)
		if err != nil || h.Count <= h.LastOffsetDelta {
			p.fences.cleaned = true
			return
		}
		p.fences.unmatched += int64(max(0, h.BaseOffset-next))
		if h.Attributes.IsTransactional() {
			if !open[h.ProducerID] {
				p.fences.unmatched = max(0, p.fences.unmatched-1)
			}
			open[h.ProducerID] = !h.Attributes.IsControl()
		}
		next = h.NextOffset()
		rest = rest[h.Size:]
	}
	p.fences.unmatched += int64(max(0, piece.To-next))
}

// explainUnsent finds the sparse partitions whose missing offsets were not removed by compaction, so that they do not
// prevent a cut (invariant 6). That holds if fences account for all of them, or if the topic is not compacted. The
// policy that the session knows can be a minute old, so it is read again now that the batches have been fetched.
func (r *round) explainUnsent(ctx context.Context) error {
	plain := map[string][]*partition{}
	var names []string
	for p := range r.partitionsToFetch {
		switch name := p.topic.Name; {
		case !p.sparse || p.err != nil:
		case !p.topic.isCompacted():
			if plain[name] == nil {
				names = append(names, name)
			}
			plain[name] = append(plain[name], p)
		case r.hasFences() && p.fences == fenceCount{}:
			p.clearSparse()
		}
	}
	if len(names) == 0 {
		return nil
	}
	// A topic that cannot be described stays sparse.
	configs, _ := r.admin.topicConfigs(ctx, names)
	for name, config := range configs {
		if policy, known := config.Effective["cleanup.policy"]; known && !strings.Contains(policy, "compact") {
			for _, p := range plain[name] {
				p.clearSparse()
			}
		}
	}
	return nil
}

// clearSparse takes back what the missing offsets of this attempt have set.
func (p *partition) clearSparse() {
	p.sparse = false
	p.Progress.Sparse = p.wasSparse
}

// hasUnsentCommits reports whether a partition of Redpanda's __consumer_offsets is sparse in a second attempt. Its
// groups' transactions are batches that are never sent, so further attempts would be no cuts either.
func (r *round) hasUnsentCommits(p *partition) bool {
	return r.hasFences() && p.topic == r.offsetsTopic && p.sparse && p.wasSparse
}
