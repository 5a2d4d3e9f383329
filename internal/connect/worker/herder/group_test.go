package herder

import (
	"context"
	"encoding/base64"
	"fmt"
	"net/http"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/testnode"
)

func TestOnlyTheTasksThatMoveAreRestarted(t *testing.T) {
	for protocol, starts := range map[string]int{"sessioned": 6 + 3 + 2 + 2, "compatible": 6 + 3 + 2 + 2, "eager": 4 * 6} {
		t.Run(protocol, func(t *testing.T) {
			c := newCluster(t)
			c.group.Protocol = protocol
			c.add(1)
			c.put("a", 6)
			c.awaitSpread("a", 6)
			c.add(1)
			c.awaitSpread("a", 3, 3)
			c.add(1)
			c.awaitSpread("a", 2, 2, 2)
			c.remove(c.nodes[1])
			c.awaitSpread("a", 3, 3)
			if got := c.totalStarts(); got != starts {
				t.Errorf("tasks were started %d times, want %d", got, starts)
			}
		})
	}
}

func TestTasksWaitForAWorkerThatHasLeft(t *testing.T) {
	c := newCluster(t)
	c.group.MaxRebalanceDelay = time.Hour
	c.add(1)
	c.group.SessionTimeout = 2 * time.Second
	c.add(1)
	c.put("a", 2)
	c.awaitSpread("a", 1, 1)
	c.kill(c.nodes[1])
	testwait.Until(c.t, "an unassigned task", func() bool { // The leader corrects the status.
		status, _ := c.nodes[0].Status(c.ctx, "a")
		return slices.ContainsFunc(status.Tasks, func(s TaskStatus) bool { return s.State == Unassigned })
	})
	if got := c.totalStarts(); got != 2 {
		t.Errorf("tasks were started %d times during the delay", got)
	}
	c.group.SessionTimeout = testwait.Limit
	c.add(1)
	c.awaitSpread("a", 1, 1)
}

func TestTasksMoveWhenTheDelayEnds(t *testing.T) {
	c := newCluster(t)
	c.group.MaxRebalanceDelay = 200 * time.Millisecond
	c.add(3)
	c.put("a", 6)
	c.awaitSpread("a", 2, 2, 2)
	c.remove(c.nodes[2])
	c.awaitSpread("a", 3, 3)
}

func TestGroupOutlivesItsLeader(t *testing.T) {
	c := newCluster(t)
	c.group.ExactlyOnce = "enabled"
	c.group.SessionTimeout = 2 * time.Second
	c.add(1)
	c.group.SessionTimeout = testwait.Limit
	c.add(2)
	c.put("a", 6)
	c.awaitSpread("a", 2, 2, 2)
	c.kill(c.nodes[0])
	c.awaitSpread("a", 3, 3)
	c.put("b", 2)
	c.awaitSpread("b", 1, 1)
}

func TestWorkerRidesOutABrokerOutage(t *testing.T) {
	c := newCluster(t)
	c.group.ExactlyOnce = "enabled"
	c.group.SessionTimeout = 2 * time.Second
	c.add(1)
	c.put("a", 2)
	c.awaitSpread("a", 2)
	c.must(c.broker.Stop())
	// Others may own the tasks once the session has expired.
	testwait.Until(c.t, "the worker to stop its tasks", func() bool {
		task, _ := c.task("a", 0)
		return task == nil && c.nodes[0].Health() != nil
	})
	if _, err := c.nodes[0].Connector(c.ctx, "a"); err != nil {
		t.Errorf("a query during the outage: %v", err)
	}
	c.must(c.broker.Restart())
	c.put("b", 1)
	c.awaitStates("b", Running, Running)
	c.awaitStates("a", Running, Running, Running)
	c.must(c.nodes[0].Health())
}

func TestTasksKeepRunningWhileBrokersRestart(t *testing.T) {
	c := withoutBrokers(t)
	brokers := testnode.StartCluster(t, 3)
	c.seeds = strings.Join(brokers.Addrs(), ",")
	c.group = testGroup()
	c.group.ExactlyOnce = "enabled"
	c.group.ConfigTopic.ReplicationFactor = 3
	c.group.StatusTopic.ReplicationFactor = 3
	c.add(2)
	c.put("a", 2)
	c.awaitSpread("a", 1, 1)
	for id := 1; id <= 3; id++ {
		c.must(brokers.Node(id).Stop())
		name := fmt.Sprint("without-", id)
		c.put(name, 2)
		c.awaitSpread(name, 1, 1)
		c.must(brokers.Node(id).Restart())
	}
	c.awaitStarts("a", 1, 1)
}

func TestEarlierTasksAreFencedBeforeNewOnesProduce(t *testing.T) {
	c := newCluster(t)
	c.group.ExactlyOnce = "enabled"
	c.add(3)
	expect := func(want ...string) {
		t.Helper()
		var got []string
		testwait.Equal(c.t, "the events", fmt.Sprint(want), func() string {
			got = append(got, c.takeEvents()...)
			return fmt.Sprint(got)
		})
	}
	c.put("a", 3)
	expect("produce", "produce", "produce")
	c.put("a", 1)
	expect("fence 3", "produce")
	old, _ := c.task("a", 0)
	c.put("a", 1, "color", "red")
	expect("produce")
	if old.Fence(c.ctx) == nil || old.Current(c.ctx) == nil {
		t.Error("a task of an earlier generation may produce")
	}
	c.must(c.call(func(h Herder) error { return h.Delete(c.ctx, "a") }))
	c.put("a", 2)
	expect("fence 1", "produce", "produce")
	c.setState("a", Stopped)
	c.must(c.call(func(h Herder) error {
		_, err := h.AlterOffsets(c.ctx, "a", nil)
		return err
	}))
	expect("fence 2", "modify offsets")
}

func TestFencedLeaderWritesNothingUntilItHasJoinedAgain(t *testing.T) {
	c := newCluster(t)
	c.group.ExactlyOnce = "preparing"
	c.add(1)
	c.put("a", 1)
	c.awaitStates("a", Running, Running)
	admin, err := client.NewAdmin(c.connection())
	c.must(err)
	c.must(admin.FenceProducers(c.ctx, "connect-cluster-workers"))
	c.must(admin.Close())
	if _, err := c.nodes[0].Create(c.ctx, "b", configOf("b", 1), ""); statusOf(err) != http.StatusConflict {
		t.Errorf("Create by a fenced leader: %v", err)
	}
	_, err = c.nodes[0].Create(c.ctx, "b", configOf("b", 1), "")
	c.must(err)
}

func TestInternalRequestsNeedTheCurrentSessionKey(t *testing.T) {
	c := newCluster(t)
	c.add(1)
	c.put("a", 1)
	c.awaitStarts("a", 1)
	key := func() []byte { return c.nodes[0].configs.Snapshot().SessionKey.Key }
	testwait.Equal(c.t, "the length of the session key", "32", func() string { return fmt.Sprint(len(key())) })
	body := []byte(`[{"part":"0","tables":""}]`)
	send := func(algorithm string, key, body []byte) error {
		header := http.Header{}
		if key != nil {
			header.Set(algorithmHeader, algorithm)
			header.Set(signatureHeader, base64.StdEncoding.EncodeToString(sign(algorithm, key, body)))
		}
		return c.nodes[0].PutTaskConfigs(c.ctx, "a", SignedRequest{Header: header, Body: body})
	}
	first := key()
	c.must(send("HmacSHA256", first, body))
	got := []int{statusOf(send("", nil, body)), statusOf(send("HmacSHA1", first, body)), statusOf(send("HmacSHA256", []byte("other"), body)),
		statusOf(send("HmacSHA256", first, []byte(`{}`))), statusOf(c.nodes[0].FenceZombies(c.ctx, "a", SignedRequest{Header: http.Header{}}))}
	if want := []int{400, 400, 403, 400, 400}; !slices.Equal(got, want) {
		t.Errorf("statuses %v, want %v", got, want)
	}

	c.remove(c.nodes[0])
	c.group.KeyTTL = 100 * time.Millisecond
	c.add(1)
	testwait.Equal(c.t, "the status for the old key", "403", func() string { return fmt.Sprint(statusOf(send("HmacSHA256", first, body))) })
}

func TestTasksOfJavaWorkersArePlannedAgain(t *testing.T) {
	c := newCluster(t)
	c.add(1)
	c.remove(c.nodes[0])
	producer, err := client.NewProducer(c.connection())
	c.must(err)
	for _, r := range [][2]string{
		{"connector-a", `{"properties":{"name":"a","tasks.max":"1"}}`},
		{"task-a-0", `{"properties":{"task.class":"org.example.Task"}}`},
		{"commit-a", `{"tasks":1}`},
		{"target-state-a", `{"state":"PAUSED","state.v2":"PAUSED"}`},
		{"logger-cluster-root", `{"level":"TRACE"}`},
	} {
		producer.Send(c.ctx, client.ProducerRecord{Topic: "configs", Key: []byte(r[0]), Value: []byte(r[1])}, nil)
	}
	c.must(producer.Flush(c.ctx))
	c.must(producer.Close())
	c.add(1)
	c.awaitStates("a", Paused, Paused)
	c.setState("a", Running)
	c.awaitStates("a", Running, Running)
	if task, starts := c.task("a", 0); starts != 1 || task.Config["task.class"] != "" {
		t.Errorf("the task was started %d times, last with %v", starts, task.Config)
	}
	if len(c.nodes[0].levels) > 0 {
		t.Error("a log level from before the start was applied")
	}
}

func TestWorkerDoesNotJoinJavaWorkers(t *testing.T) {
	c := newCluster(t)
	properties := c.connection()
	properties["group.id"] = c.group.ID
	java, err := groupmember.Start(groupmember.Config{Properties: properties, ProtocolType: "connect",
		Assign: func(context.Context, groupmember.Group) (map[string][]byte, error) { return nil, nil }})
	c.must(err)
	defer func() { _ = java.Close(c.ctx, groupmember.Leave) }()
	(<-java.Events()).(groupmember.Rebalance).Join(groupmember.Protocol{Name: "sessioned", Metadata: assign.Metadata{}.Encode(assign.V2)})
	<-java.Events()

	c.group.SessionTimeout = 200 * time.Millisecond
	if err := <-c.launch().result; err == nil || !strings.Contains(err.Error(), "not Barnabas workers") {
		t.Errorf("Run: %v", err)
	}
	c.group.SessionTimeout = testwait.Limit
	waiting := c.launch()
	testwait.Equal(c.t, "the refusal", "true", func() (refused string) {
		if v, _ := waiting.watch(); v.open {
			c.must(waiting.onLoop(func(l *loop) { refused = fmt.Sprint(!l.refusedSince.IsZero()) }))
		}
		return refused
	})
	c.must(java.Close(c.ctx, groupmember.Leave))
	testwait.NoError(c.t, "the worker's health", waiting.Health)
}

func TestUnsuitableInternalTopicsAreRefused(t *testing.T) {
	c := newCluster(t, testnode.AutoCreateTopics()) // A worker that may create no topic must not let the broker do it.
	admin, err := client.NewAdmin(c.connection())
	c.must(err)
	c.must(admin.CreateTopics(c.ctx, client.NewTopic{Name: "wide", Partitions: 2, Configs: map[string]string{"cleanup.policy": "compact"}}, client.NewTopic{Name: "deleting"}))
	c.must(admin.CreateTopics(c.ctx, client.NewTopic{Name: "both", Partitions: 1, Configs: map[string]string{"cleanup.policy": "compact,delete"}}))
	c.must(admin.Close())
	good := *c.group
	for want, spoil := range map[string]func(*Group){
		"must have one partition":                                  func(g *Group) { g.ConfigTopic.Name = "wide" },
		"cleanup.policy=delete":                                    func(g *Group) { g.OffsetTopic.Name = "deleting" },
		"(config.storage.topic) has cleanup.policy=compact,delete": func(g *Group) { g.ConfigTopic.Name = "both" },
		"(status.storage.topic) has cleanup.policy=compact,delete": func(g *Group) { g.StatusTopic.Name = "both" },
		"(offset.storage.topic) has cleanup.policy=compact,delete": func(g *Group) { g.OffsetTopic.Name = "both" },
		"creation.enable": func(g *Group) {
			g.NoTopicCreation = true
			g.ConfigTopic.Name = "absent"
		},
		"replication.factor": func(g *Group) { g.StatusTopic.ReplicationFactor = 3 },
	} {
		*c.group = good
		spoil(c.group)
		if err := <-c.launch().result; err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("Run: %v, want %q", err, want)
		}
	}
}
