package replica

import (
	"fmt"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// send writes the batch of two records that a producer has at a sequence to a-0, and returns the response.
func (n *readingNode) send(id kafka.ProducerID, sequence int32) string {
	n.node.t.Helper()
	result := n.produce(AcksAll, put{topic: "a", records: batch(2, &record.Producer{ID: id, BaseSequence: sequence})})
	if code := result.code(0); code != kafka.ErrNone {
		return code.String()
	}
	return fmt.Sprint("offset ", result.Appends[0].Out.BaseOffset)
}

// retry sends a batch each second while it times out, and returns the last response.
func (n *readingNode) retry(id kafka.ProducerID, sequence int32) string {
	n.node.t.Helper()
	for range 2 * retrySearchTimeout / time.Second {
		if response := n.send(id, sequence); response != "REQUEST_TIMED_OUT" {
			return response
		}
		time.Sleep(time.Second)
	}
	return "REQUEST_TIMED_OUT"
}

func (n *readingNode) logEnd() kafka.Offset {
	return n.m.Partition("a", 0).role.Load().log.Snapshot().LogEnd()
}

// forgetBatches moves all records of a-0 to remote storage and restarts the node, which then knows
// only the last batch of each producer.
func (n *readingNode) forgetBatches() {
	n.node.t.Helper()
	end := n.logEnd()
	n.write("a", 0, time.Now().UnixMilli())
	n.tier(0, end)
	n.close()
	n.start()
	n.lead("a", 0, 1)
	synctest.Wait()
}

// The fault runner found duplicates after such retries (-seed 18978 -tiered -log-dirs 2 -unclean).
func TestRetriesOfBatchesThatAreOnlyInRemoteStorageAreRecognized(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		var first []string
		for i := range int32(4) {
			n.send(8, 2*i) // another producer has the same sequences
			first = append(first, n.send(7, 2*i))
			// The search needs several windows, and batches lie across their ends.
			for range 25 {
				n.put(put{topic: "a", records: batch(2, nil)})
			}
			n.write("a", 0, time.Now().UnixMilli())
		}
		n.forgetBatches()
		end := n.logEnd()
		n.slow(100 * time.Millisecond)
		n.same("during the download", n.send(7, 0), "REQUEST_TIMED_OUT")
		time.Sleep(time.Minute)
		n.same("after the downloads", n.send(7, 0), first[0])
		for i, want := range first {
			n.same(fmt.Sprint("retry of batch ", i), n.retry(7, int32(2*i)), want)
		}
		n.same("a batch that was never stored", n.retry(7, 1), "OUT_OF_ORDER_SEQUENCE_NUMBER")
		n.same("a gap in the sequences", n.send(7, 100), "OUT_OF_ORDER_SEQUENCE_NUMBER")
		n.same("the log end", fmt.Sprint(n.logEnd()), fmt.Sprint(end))
	})
}

// A client sends to the new leader while its requests to the old one have not timed out.
func TestARetryIsFoundInRemoteStorageAfterManyLaterBatches(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.send(7, 0)
		n.send(7, 2)
		n.forgetBatches()
		for i := range int32(10) {
			n.same("a later batch", n.send(7, 4+2*i), fmt.Sprint("offset ", 5+2*i))
		}
		n.same("the retry", n.retry(7, 0), "offset 0")
	})
}

func TestASearchForARetryOutlastsAShortOutageOfTheBucket(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.send(7, 0)
		n.send(7, 2)
		n.forgetBatches()
		n.slow(-1)
		time.AfterFunc(retrySearchTimeout/2, func() { n.slow(0) })
		n.same("the retry", n.retry(7, 0), "offset 0")
	})
}

func TestASearchForARetryEndsWithAWarningIfTheBucketStaysAway(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.send(7, 0)
		n.send(7, 2)
		n.forgetBatches()
		n.slow(-1)
		n.same("the first retry", n.send(7, 0), "REQUEST_TIMED_OUT")
		n.same("another producer meanwhile", n.send(8, 0), "offset 5")
		n.same("the last retry", n.retry(7, 0), "OUT_OF_ORDER_SEQUENCE_NUMBER")
		n.same("warnings", fmt.Sprint(strings.Count(n.settledLog(), "may write its records twice")), "1")
	})
}

func TestSearchesForRetriesAreLimited(t *testing.T) {
	withReadingNode(t, 1, func(n *readingNode) {
		n.same("a first batch is deferred once", n.send(7, 5000), "NOT_ENOUGH_REPLICAS")
		n.send(7, 5000)
		n.send(7, 5002)
		n.forgetBatches()
		n.slow(time.Second)
		p := n.m.Partition("a", 0)
		searches := &p.env.retrySearches
		for name, exhaust := range map[string]func(*retrySearch){
			"batches": func(s *retrySearch) { s.batchesRead = retrySearchBatches },
			"bytes":   func(s *retrySearch) { s.bytesRead = retrySearchBytes },
		} {
			s := searches.of(p, retriedBatch{partition: p.id, leaderEpoch: p.role.Load().leaderEpoch, producer: kafka.ProducerID(len(name))}, 2)
			exhaust(s)
			n.same(name, s.advance().Err.String(), "OUT_OF_ORDER_SEQUENCE_NUMBER")
		}
		for sequence := range int32(maxRetrySearches + 10) {
			n.same("a new search", n.send(7, sequence), "REQUEST_TIMED_OUT")
		}
		n.same("searches", fmt.Sprint(len(searches.byBatch)), fmt.Sprint(maxRetrySearches))
	})
}
