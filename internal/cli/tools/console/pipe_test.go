package console

import (
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/tooltest"
	"barnabas/kafkatest"
)

func TestRecordsThatTheReaderOfAPipeHasNotTakenAreNotCommitted(t *testing.T) {
	t.Parallel()
	node := startNode(t)
	admin := openAdmin(t, node)
	mustProduce(t, node, "--topic t", numberedLines(100, 4))
	for _, test := range []struct {
		reader    string
		committed int64
	}{{reader: "head -1"}, {reader: "cat", committed: 100}} {
		pipe, _ := tooltest.PipeTo(t, test.reader)
		stderr, exit := run(t, Consumer, node, "--topic t --from-beginning --group g --max-messages 100 --command-property auto.commit.interval.ms=0", "", pipe)
		offsets, err := admin.ListConsumerGroupOffsets(t.Context(), "g")
		if got := offsets[client.TopicPartition{Topic: "t"}].Offset; err != nil || got != test.committed || exit != 0 {
			t.Errorf("%s: exit %d, committed %d, %v\n%s", test.reader, exit, got, err, stderr)
		}
	}
}

func TestAShareGroupLosesNoRecordToReadersThatLeave(t *testing.T) {
	t.Parallel()
	node := startNode(t, kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"))
	earliest := client.ConfigChanges{client.GroupConfigs("g"): {client.Set("share.auto.offset.reset", "earliest")}}
	if err := openAdmin(t, node).AlterConfigs(t.Context(), earliest); err != nil {
		t.Fatal(err)
	}
	mustProduce(t, node, "--topic t", "a\nb\nc\nd\n")
	for _, want := range []string{"a\n", "b\n"} {
		pipe, printed := tooltest.PipeTo(t, "head -1")
		stderr, exit := run(t, ShareConsumer, node, "--topic t --group g --max-messages 3 --timeout-ms 20000", "", pipe)
		if got := printed(); got != want || exit != 0 {
			t.Fatalf("exit %d, got %q, want %q\n%s", exit, got, want, stderr)
		}
	}
}

func TestTheShareWindowFollowsThePaceOfTheReader(t *testing.T) {
	var w shareWindow
	for i, step := range []struct {
		taken   int
		elapsed time.Duration
		size    int
	}{
		{taken: 1, size: 2},
		{taken: 2, size: 4},
		{taken: 1, size: 4},
		{taken: 400, size: 500},
		{taken: 500, elapsed: 10 * time.Second, size: 50},
		{taken: 2, elapsed: 20 * time.Second, size: 1},
	} {
		w.adjust(step.taken, step.elapsed)
		if w.size() != step.size {
			t.Errorf("step %d: %d", i, w.size())
		}
	}
}
