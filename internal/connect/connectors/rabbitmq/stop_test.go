package rabbitmq

import (
	"testing"
	"time"

	"barnabas/connect"
)

type abandonedTask struct {
	connect.SourceTask
	abandoned chan struct{}
}

func (a abandonedTask) Abandoned() <-chan struct{} { return a.abandoned }

func TestAbandonedSourceClosesWithoutWaitingForKafka(t *testing.T) {
	r := openSource(t)
	broker := new(fakeBroker).start(t)
	task := abandonedTask{SourceTask: r.source.task, abandoned: make(chan struct{})}
	opened, err := newSourceConnector(t, "rabbitmq.host="+broker.address).OpenSource(t.Context(), task)
	must(t, err)
	p := <-broker.peers
	p.deliver(<-p.consumers, 1, "not in Kafka")
	must(t, r.PollUntil(t.Context(), opened, func() bool { return len(r.Records) == 1 }))
	close(task.abandoned)
	began := time.Now()
	must(t, opened.Close())
	equal(t, "waited for Kafka", time.Since(began) >= closeWait, false)
	equal(t, "acknowledgement", <-p.acks, 0)
}
