package runtime

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/testnode"
	"barnabas/kafkatest"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

func TestMissingOutputTopicsFailTheirFirstWriteUnlessTheBrokerCreatesThem(t *testing.T) {
	t.Parallel()
	for _, creates := range []bool{false, true} {
		r := newRig(t, testnode.Start(t, kafkatest.Config("auto.create.topics.enable", fmt.Sprint(creates))).Addr())
		r.config.DeadLetterTopic = "letters"
		sub := r.topology.Subtopologies[0]
		for _, name := range []string{"results", r.out.Topic, "results"} {
			sub.Sinks = append(sub.Sinks, &graph.Sink{Topic: task.Topic{Name: name}})
		}
		_, err := r.prepareTopics(t.Context())
		check(t, err)
		check(t, r.checkNeededSinks(t.Context()))
		for _, name := range r.sinkTopics() {
			r.missingSinks.need(name)
		}
		err = r.checkNeededSinks(t.Context())
		if creates {
			check(t, err)
		} else if err == nil || !isTransient(err) || !strings.Contains(err.Error(), "output topics do not exist: [letters results]") {
			t.Errorf("the write gives %v", err)
		}
		if created, err := r.describe(t.Context(), []string{"letters", "results"}); err != nil || len(created) > 0 {
			t.Errorf("the check has created %v (%v)", created, err)
		}
	}
}
