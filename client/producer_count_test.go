package client_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
)

func TestPartitionCountNeedsNoBrokerOnceTheTopicIsKnown(t *testing.T) {
	t.Parallel()
	p := newTap(t, startWithRecords(t))
	producer := p.producer()
	count := func() {
		n, err := producer.PartitionCount(testwait.Context(t), "a")
		noFailure(t, err)
		expectEqual(t, "the partitions", n, int32(2))
	}
	count()
	before := len(sent[*kmsg.MetadataRequest](p))
	const calls = 20
	for range calls {
		count()
	}
	// franz-go also refreshes its metadata by itself.
	expectEqual(t, "each call sends a request", len(sent[*kmsg.MetadataRequest](p))-before >= calls, false)
}
