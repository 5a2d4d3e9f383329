package console_test

import (
	"context"
	"net/url"
	"slices"
	"strings"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/testwait"
	"barnabas/internal/services/console/groups"
	"barnabas/kafkatest"
)

// listedGroup waits until the list has one group of a topic, with this lag.
func (r rig) listedGroup(topic string, lag int64) groups.Row {
	r.t.Helper()
	var list groups.List
	r.Until("the group in the list", func() bool {
		r.Must("GET", "/api/groups?topic="+topic, nil, &list)
		return list.Total == 1 && ptr.Equal(list.Rows[0].Lag, &lag) && len(list.Unknown) == 0
	})
	return list.Rows[0]
}

func (r rig) awaitGroup(query, what string, holds func(groups.Group) bool) (g groups.Group) {
	r.t.Helper()
	r.Until(what, func() bool {
		g = groups.Group{}
		return r.Do("GET", "/api/groups/describe"+query, nil, &g) == 200 && holds(g)
	})
	return g
}

// startShareConsumer polls a topic until stop is called.
func (r rig) startShareConsumer(group, topic string) (polled <-chan *client.ShareRecord, stop func()) {
	consumer, err := client.NewShareConsumer(client.Properties{"bootstrap.servers": r.addr, "group.id": group, "client.id": "worker"})
	r.check(err)
	r.check(consumer.Subscribe([]string{topic}))
	ctx, cancel := context.WithCancel(r.t.Context())
	records := make(chan *client.ShareRecord, 16)
	var polling sync.WaitGroup
	polling.Go(func() {
		for ctx.Err() == nil {
			batch, _ := consumer.Poll(ctx)
			for _, record := range batch {
				records <- record
			}
		}
	})
	stop = sync.OnceFunc(func() {
		cancel()
		polling.Wait()
		_ = consumer.Close() // It may report the records that the test left locked.
	})
	r.t.Cleanup(stop)
	return records, stop
}

func TestAShareGroupShowsTheRecordThatComesBackAndIsReset(t *testing.T) {
	t.Parallel()
	r := startRig(t, kafkatest.Topic("t", 1), kafkatest.Config("share.coordinator.state.topic.num.partitions", "1"),
		kafkatest.Config("group.share.heartbeat.interval.ms", "50"), kafkatest.Config("group.share.min.heartbeat.interval.ms", "50"),
		kafkatest.Config("group.share.assignment.interval.ms", "0"), kafkatest.Config("barnabas.share.auto.offset.reset", "latest"),
		kafkatest.Config("group.share.max.release.backoff.ms", "0"), kafkatest.Config("group.share.delivery.count.limit", "5"))
	const id = "<b>/../workers"
	query := "?group=" + url.QueryEscape(id)
	engine := r.engine()
	r.write(engine, "t", 4, nil)
	polled, stop := r.startShareConsumer(id, "t")
	r.awaitGroup(query, "a start at the log end", func(g groups.Group) bool { return g.Lag != nil })
	r.write(engine, "t", 1, nil)
	r.check(testwait.Receive(t, "a record", polled).Release())
	testwait.Receive(t, "the second delivery", polled)

	g := r.awaitGroup(query, "the lag", func(g groups.Group) bool { return ptr.Value(g.Lag) == 1 })
	p := g.Partitions[0]
	if g.Type != "Share" || g.Members[0].ClientID != "worker" || len(g.Findings) != 0 || *p.Committed != 4 || *p.End != 5 || p.Consumers != 1 || p.Member != -1 {
		t.Errorf("%s", r.Body)
	}
	if row := r.listedGroup("t", 1); row.ID != id || row.Type != "Share" || row.State != "Stable" || ptr.Value(row.Members) != 1 {
		t.Errorf("%s", r.Body)
	}
	var why groups.Why
	r.Must("GET", "/api/groups/why"+query, nil, &why)
	if len(why.Shares) != 1 || len(why.Rebalances) == 0 {
		t.Fatalf("%s", r.Body)
	}
	share := why.Shares[0]
	if *share.InFlight != 1 || *share.Locked != 1 || *share.Redelivered != 1 || !slices.Contains(share.Findings, "Offset 4 came back: 2 of at most 5 deliveries are used.") {
		t.Errorf("%s", r.Body)
	}
	r.Must("POST", "/api/topics/__share_group_state/search", object{}, nil)
	if body := string(r.Body); !strings.Contains(body, `"format":"internal"`) || !strings.Contains(body, `deliveryCount\":1`) {
		t.Errorf("the share state is not decoded: %s", body)
	}

	var shown groups.Preview
	r.Must("POST", "/api/groups/reset-preview"+query, groups.Reset{To: "shift", Value: new(int64(-3))}, &shown)
	changes := shown.Changes
	r.refuses(409, "Stop its consumers", "PUT", "/api/groups/offsets"+query, changes)
	r.refuses(409, "Stop its consumers", "DELETE", "/api/groups/offsets"+query+"&topic=t", nil)
	r.refuses(409, "Stop its consumers", "DELETE", "/api/groups"+query, nil)
	stop()
	r.refuses(400, "would skip new records", "PUT", "/api/groups/offsets"+query, []groups.Change{{Topic: "t", Offset: new(int64(999))}})
	r.Must("PUT", "/api/groups/offsets"+query, changes, nil)
	g = r.awaitGroup(query, "the reset", func(g groups.Group) bool { return ptr.Value(g.Lag) == 4 })
	if *g.Partitions[0].Committed != 1 || g.Findings[0].Title != "No consumer is running" {
		t.Errorf("%s", r.Body)
	}
	r.Must("DELETE", "/api/groups/offsets"+query+"&topic=t", nil, nil)
	r.awaitGroup(query, "no partitions", func(g groups.Group) bool { return len(g.Partitions) == 0 })
	r.Must("DELETE", "/api/groups"+query, nil, nil)
	r.refuses(404, "There is no group", "GET", "/api/groups/describe"+query, nil)
}
