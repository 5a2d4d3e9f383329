package task

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

func TestGroupWithoutOffsetsDoesNotKeepAName(t *testing.T) {
	w := newOwnedWorld(t)
	w.kafka.AddACLs(t, "worker ALLOW ALL GROUP *", "worker ALLOW ALL TOPIC dogs", "owners DENY ALL TOPIC dogs")
	deleted := ofShop(sinkConfig("topics=", "topics.regex=zz.*"))
	name := deleted["name"]
	group := "connect-" + name
	expect := func(want bool, when string) {
		t.Helper()
		used, err := w.runner.IsNameUsed(t.Context(), sinkConfig("barnabas.owner=pay"))
		if err != nil || used != want {
			t.Errorf("%s: got %v, %v", when, used, err)
		}
	}
	awaitMembers := func(count int) {
		testwait.Until(t, "the members of the group", func() bool {
			described, err := w.kafka.Admin.DescribeConsumerGroups(t.Context(), group)
			return err == nil && len(described[group].Members) == count
		})
	}
	task := w.start(deleted)
	awaitMembers(1)
	must(t, w.runner.NoteDeleted(t.Context(), deleted))
	expect(true, "with a member")
	task.Stop()
	awaitMembers(0)
	expect(false, "without offsets")

	must(t, w.runner.ForgetHistory(t.Context(), name))
	expect(true, "without a deleted connector")
	for when, config := range map[string]map[string]string{
		"after a sink with its own login": sinkConfig("consumer.override.sasl.jaas.config=" + w.kafka.Login("shop")[jaasKey]),
		"after a sink with its own key":   sinkConfig("consumer.override.ssl.key.password=secret"),
		"after a sink with another group": sinkConfig("consumer.override.group.id=other"),
		"after a source":                  sourceConfig("name=" + name),
	} {
		must(t, w.runner.NoteDeleted(t.Context(), config))
		expect(true, when)
	}
	must(t, w.runner.NoteDeleted(t.Context(), deleted))
	for _, topic := range []string{"data", "dogs"} { // Each is shown to one of the worker's logins.
		must(t, w.kafka.Admin.AlterConsumerGroupOffsets(t.Context(), group, client.Offsets{{Topic: topic}: client.At(0)}))
		expect(true, "with an offset of "+topic)
		must(t, w.kafka.Admin.DeleteConsumerGroupOffsets(t.Context(), group, client.TopicPartition{Topic: topic}))
	}
}
