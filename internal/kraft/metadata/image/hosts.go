package image

import (
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// FailingWithQuorum returns the nodes that one failure can take from a leader together with the quorum's majority.
// Those are the essential voters (kafka.EssentialVoters), and the brokers that advertise the host of one. The
// leader's own host does not count, because the leader would fail too.
func (c *Cluster) FailingWithQuorum(voters []kafka.BrokerID, leader kafka.BrokerID) []kafka.BrokerID {
	essential := kafka.EssentialVoters(voters)
	own := c.Broker(leader)
	ids := slices.Clone(essential)
	for _, voter := range essential {
		controller, registered := immut.Get(c.Controllers, voter)
		if !registered || own == nil || shareHost(own.Endpoints, controller.EndPoints) {
			continue
		}
		for id, b := range immut.All(c.Brokers) {
			if shareHost(b.Endpoints, controller.EndPoints) && !slices.Contains(ids, id) {
				ids = append(ids, id)
			}
		}
	}
	return ids
}

func shareHost(a, b []metarec.BrokerEndpoint) bool {
	return slices.ContainsFunc(a, func(x metarec.BrokerEndpoint) bool {
		return slices.ContainsFunc(b, func(y metarec.BrokerEndpoint) bool { return x.Host == y.Host })
	})
}
