package mirror

import (
	"testing"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/kafkatest"
)

// newCopierOfOtherTopic returns a connector that has run, with some keys, before the topic t was created. That topic has
// since lost the two records before z.
func newCopierOfOtherTopic(t *testing.T, keys ...string) *copier {
	t.Parallel()
	c := &copier{site: newSite(t, kafkatest.Topic("other", 1))}
	must(t, c.run(func() bool { return true }, keys...))
	must(t, c.admin.CreateTopics(t.Context(), client.NewTopic{Name: "t", Partitions: 1}))
	c.write("t", 0, "x", "y", "z")
	c.deleteBefore(2)
	return c
}

func (c *copier) setOtherOffset() {
	c.worker.SetOffset(connect.Position{"cluster": "A", "topic": "other", "partition": 0}, connect.Position{"offset": 0})
}

func TestTaskStopsAtDeletedRecordsOfALaterTopic(t *testing.T) {
	c := newCopierOfOtherTopic(t)
	c.setOtherOffset()
	c.expectStop("offsets 0 to 1 of t-0 were deleted")
	c.expectStop("offsets 0 to 1 of t-0 were deleted")
	c.expect("z", acceptGaps, "earliest")
}

func TestTopicThatIsAddedToTheListBeginsAtItsStart(t *testing.T) {
	c := newCopierOfOtherTopic(t, "topics", "other")
	c.setOtherOffset()
	c.expect("z", "topics", "other,t")
}

func TestConnectorWithoutAnyOffsetBeginsAtTheStart(t *testing.T) {
	newCopierOfOtherTopic(t).expect("z")
}
