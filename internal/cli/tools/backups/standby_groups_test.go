package backups

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/protocol/kafka"
)

func TestAConsumerOfAClosedGroupGoesOnAfterThePromotion(t *testing.T) {
	t.Parallel()
	source, target := startFollowedPair(t)
	consumer := must(client.NewConsumer(client.Properties{"bootstrap.servers": target.node.Addr(), "group.id": "billing", "auto.offset.reset": "earliest"}))
	defer func() { check(t, consumer.Close()) }()
	check(t, consumer.Subscribe([]string{"orders"}, client.RebalanceListener{}))
	first := make(chan int64, 1)
	go func() {
		defer close(first)
		for ctx := testwait.Context(t); ; {
			records, err := consumer.Poll(ctx)
			if err != nil {
				return
			}
			for r := range records.All() {
				first <- r.Offset
				return
			}
		}
	}()
	source.write("orders", "c")
	source.commit("billing", "orders", 2)
	source.copyAll()
	target.follow(source)
	target.wantCommits("billing", "orders-0:2")
	target.promote(source, "--source-lost --execute --confirm-cluster "+must(target.Brokers(t.Context())).ClusterID, 0)
	if offset := <-first; offset != 2 {
		t.Errorf("the consumer has begun at offset %d", offset)
	}
}

func TestABackupDoesNotCopyTheMarksOfGroups(t *testing.T) {
	t.Parallel()
	s := startPlainSite(t)
	check(t, s.Admin.AlterConfigs(t.Context(), client.ConfigChanges{
		client.GroupConfigs("billing"): {client.Set(kafka.StandbyGroupKey, kafka.GroupPromoted), client.Set("share.auto.offset.reset", "latest")},
	}))
	s.createKnown("orders", 1) // The broker has the group's configuration before it has the topic.
	if configs := s.copyAll().Groups["billing"].Configs; len(configs) != 1 || configs["share.auto.offset.reset"] != "latest" {
		t.Errorf("the backup has %v", configs)
	}
}
