package controller

import (
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/controller/heartbeat"
	"barnabas/internal/protocol/kafka"
)

// Releases 0.1 and 0.2 register share.version and streams.version as supported, but serve
// neither kind of group. Their heartbeats tell them from later releases (decision 0011).

// oldHeartbeatClient starts the client id in the heartbeats of those releases.
const oldHeartbeatClient = "barnabas-node-"

// noteGroupSupport records whether the sender of a heartbeat serves what it has registered.
func (a *active) noteGroupSupport(ctx *Context, sender heartbeat.Session) {
	if !strings.HasPrefix(ctx.ClientID, oldHeartbeatClient) {
		a.servingGroups[sender.ID] = sender.Epoch
	}
}

// brokersLacking lists the brokers that are not known to serve a feature that they have registered.
// Fenced brokers count, because they can return without a new registration.
func (a *active) brokersLacking(feature string) []kafka.BrokerID {
	if feature != kafka.FeatureShare && feature != kafka.FeatureStreams {
		return nil
	}
	var lacking []kafka.BrokerID
	for id, b := range immut.All(a.image.Cluster.Brokers) {
		if epoch, ok := a.servingGroups[id]; !ok || epoch != b.Epoch {
			lacking = append(lacking, id)
		}
	}
	return lacking
}
