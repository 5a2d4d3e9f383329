package replica

import (
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

const readableTopic = kafka.RestoreReadableKey + "=true"

func readableRecord(value *string) metarec.Message {
	return &metarec.ConfigRecord{ResourceType: int8(image.TopicResource), ResourceName: "a", Name: kafka.RestoreReadableKey, Value: value}
}

func TestOnlyAFollowedTopicThatIsMarkedServesConsumers(t *testing.T) {
	const closed = "a-0 NOT_LEADER_OR_FOLLOWER, OFFSET_NOT_AVAILABLE -1 epoch -1"
	for _, c := range []struct {
		settings  []string
		want, why string
	}{
		{[]string{topicInRestore, followedTopic, readableTopic}, "a-0 hw=5 [0..4], NONE 5 epoch 0", "Clients can read it"},
		{[]string{topicInRestore, followedTopic}, closed, "Reads are refused"},
		{[]string{topicInRestore, readableTopic}, closed, "clients are refused"},
	} {
		n := newNode(t, oneDisk())
		n.create("a", 1, c.settings...)
		n.start()
		expect(t, "import", startImport(n.m, importedAt(0, 4, 1)).outcome(t), "NONE 0")
		expect(t, "reads", n.fetch(fetchOptions{epoch: -1}, a0(0)).show()+", "+n.listOffset("a", kafka.TimestampLatest), c.want)
		expect(t, "produce", n.produce(AcksAll, put{topic: "a", records: keyed("k")}).outcome(t), "NOT_LEADER_OR_FOLLOWER -1")
		expect(t, c.why, strings.Contains(n.m.Why("a")[0].Reasons[0].Text, c.why), true)
		n.close()
	}
}

// The reset runs in the background, so it could end before the settings that come after the roles are applied.
func TestATopicIsClosedBeforeItsPartitionIsReset(t *testing.T) {
	n := newNode(t, oneDisk())
	n.create("a", 1, topicInRestore, followedTopic, readableTopic)
	n.start()
	defer n.close()
	p := n.m.Partition("a", 0)
	earlier := p.role.Load().settings
	builder := image.NewBuilder(n.img)
	for _, r := range append(resetRecords(n.img), readableRecord(nil)) {
		if err := builder.Replay(r); err != nil {
			t.Fatal(err)
		}
	}
	_, delta := builder.Build(image.Position{Offset: n.img.Position.Offset + 1})
	n.m.closeToReaders(delta, earlier)
	r := p.role.Load()
	expect(t, "closed in the earlier epoch", r.closedToReaders() && r.leaderEpoch == 0, true)
}

func TestAClosedRepartitionTopicOfAStandbyListsItsOffsets(t *testing.T) {
	n := newNode(t, oneDisk())
	wanted := map[string]bool{
		"app-words-repartition": true, "app-join-subscription-response-topic": true, "app-KTABLE-FK-JOIN-SUBSCRIPTION-RESPONSE-0000000014-topic": true,
		"app-fk-subscription-store-changelog": false, "my-topic": false,
	}
	for name := range wanted {
		n.create(name, 1, topicInRestore, followedTopic)
	}
	n.create("restored-repartition", 1, topicInRestore)
	wanted["restored-repartition"] = false
	n.start()
	defer n.close()
	for name, lists := range wanted {
		expect(t, name, n.listOffset(name, kafka.TimestampLatest) == "NONE 0 epoch 0", lists)
	}
}

func TestAnOldConsumerWaitsThroughAReloadWithoutAnError(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newNode(t, oneDisk())
		n.create("a", 1, topicInRestore, followedTopic, readableTopic)
		n.start()
		defer n.close()
		fetch := func(version int16) string {
			return n.fetch(fetchOptions{version: version, epoch: -1, wait: time.Second}, a0(5)).show()
		}
		expect(t, "import", startImport(n.m, importedAt(0, 4, 1)).outcome(t), "NONE 0")
		atTheEnd := fetch(10)
		waiting := make(chan string)
		go func() { waiting <- fetch(10) }()
		synctest.Wait()
		n.replay(append(resetRecords(n.img), readableRecord(nil))...)
		expect(t, "a fetch that was waiting", <-waiting, atTheEnd)
		start := time.Now()
		expect(t, "the next one", fetch(10), atTheEnd)
		expect(t, "its wait", time.Since(start), time.Second)
		expect(t, "a newer version", fetch(11), "a-0 NOT_LEADER_OR_FOLLOWER")
		expect(t, "the reload", startImport(n.m, importedAt(0, 4, 1), importedAt(5, 5, 1)).outcome(t), "NONE 0")
		n.replay(readableRecord(new("true")))
		expect(t, "afterwards", fetch(10), "a-0 hw=6 [5..5]")
	})
}
