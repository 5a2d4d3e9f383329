package groupplan

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/restore/restoretest"
	logsource "barnabas/internal/backup/source"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/testwait"
	"barnabas/internal/clientopt"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
)

// newClusterWithOrders starts a node that has three records in the topic orders.
func newClusterWithOrders(t *testing.T) *inspect.Cluster {
	var conn *adminconn.Conn
	properties := client.Properties{"bootstrap.servers": testnode.Start(t).Addr()}
	admin, err := client.NewAdmin(properties, client.EngineOption(clientopt.With(func(s *clientopt.Settings) { s.OnAdminConn = func(c *adminconn.Conn) { conn = c } })))
	check(t, err)
	t.Cleanup(func() { check(t, admin.Close()) })
	b, orders, _ := restoretest.ThreePoints(t)
	b.ChangeTopic(orders, func(topic *state.Topic) { topic.Configs = map[string]string{"retention.ms": "-1"} })
	b.Commit(130)
	cluster := inspect.NewCluster(admin, conn, properties)
	p, err := restore.NewPlan(t.Context(), restore.Options{Cluster: cluster, Source: b.Bucket(), Generation: b.Last, Exclude: []string{"users"}, NewOffsets: true,
		Parallelism: 1, Progress: func(string, ...any) {}})
	check(t, err)
	_, err = p.Execute(t.Context())
	check(t, err)
	return cluster
}

func TestARestoredGroupSkipsNoRecordOfALogThatWasTruncated(t *testing.T) {
	t.Parallel()
	c := newClusterWithOrders(t)
	orders, err := c.Topic(t.Context(), "orders")
	check(t, err)
	id := state.ID(orders.ID)
	firstEpoch := []state.Epoch{{}}
	p := &Plan{options: Options{Cluster: c}, logs: logsource.New(c)}
	check(t, p.readTarget(t.Context()))
	last := state.Progress{LastSize: 1000}
	lastRecord := []logsource.Range{{Partition: state.PartitionID{Topic: id}, From: 2, Until: 3, Bytes: last.LastSize}}
	_, err = p.logs.Fetch(t.Context(), lastRecord, testwait.Limit, func(_ int, piece logsource.Piece) (bool, error) {
		last.Last = state.Batch(piece.Last.Identity())
		return false, nil
	})
	check(t, err)
	for name, row := range map[string]struct {
		atPoint state.Partition
		saved   kafka.Offset
		want    int64
	}{
		"an intact log":               {atPoint: state.Partition{Wanted: 3, Epochs: firstEpoch}, saved: 2, want: 2},
		"its epoch has ended earlier": {atPoint: state.Partition{Wanted: 9, Epochs: firstEpoch}, saved: 9, want: 3},
		"it has not had the epoch":    {atPoint: state.Partition{Wanted: 3, Epochs: []state.Epoch{{Epoch: 4}}}, saved: 2},
		"it has the last batch":       {atPoint: state.Partition{Wanted: 3, Progress: last}, saved: 2, want: 2},
		"it has another last batch":   {atPoint: state.Partition{Wanted: 3, Progress: state.Progress{Last: state.Batch{Base: 2, End: 3, CRC: 1}, LastSize: 1000}}, saved: 2},
		"no epoch, and it is as long": {atPoint: state.Partition{Wanted: 3}, saved: 2, want: 2},
		"no epoch, and it is shorter": {atPoint: state.Partition{Wanted: 9}, saved: 2},
	} {
		g := &Group{ID: "billing", point: archive.NoPoint()}
		g.point.Topics[id] = state.Topic{Name: "orders", Partitions: 1}
		g.point.Partitions[state.PartitionID{Topic: id}] = row.atPoint
		g.point.Positions[state.PositionKey{Group: g.ID, Topic: id}] = state.Position{Offset: row.saved}
		check(t, p.planTopic(t.Context(), g, orders))
		if got := g.Offsets[0].Restored; got != row.want {
			t.Errorf("%s: the group gets %d, want %d", name, got, row.want)
		}
	}
}
