package image

import (
	"slices"
	"testing"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

func TestBrokerOnTheHostOfASoleControllerFailsWithTheQuorum(t *testing.T) {
	on := func(host string) []metarec.BrokerEndpoint { return []metarec.BrokerEndpoint{{Name: "A", Host: host}} }
	cluster := Empty().Cluster
	owner := immut.NewOwner()
	immut.Set(&cluster.Controllers, owner, 9, &metarec.RegisterControllerRecord{ControllerID: 9, EndPoints: on("a")})
	for id, host := range map[kafka.BrokerID]string{1: "a", 2: "b", 3: "c", 4: "a"} {
		immut.Set(&cluster.Brokers, owner, id, &Broker{ID: id, Endpoints: on(host)})
	}
	for name, c := range map[string]struct {
		voters, want []kafka.BrokerID
		leader       kafka.BrokerID
	}{
		"a leader on another host": {voters: []kafka.BrokerID{9}, leader: 2, want: []kafka.BrokerID{9, 1, 4}},
		"a leader on that host":    {voters: []kafka.BrokerID{9}, leader: 1, want: []kafka.BrokerID{9}},
		"three voters":             {voters: []kafka.BrokerID{7, 8, 9}, leader: 2},
	} {
		if got := cluster.FailingWithQuorum(c.voters, c.leader); !slices.Equal(got, c.want) {
			t.Errorf("%s: got %v, want %v", name, got, c.want)
		}
	}
}
