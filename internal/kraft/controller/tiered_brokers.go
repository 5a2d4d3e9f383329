package controller

import (
	"slices"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/controller/heartbeat"
	"barnabas/internal/kraft/controller/placement"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
)

// A broker without tiered storage keeps its replicas of tiered topics offline, so this file gives it
// none (invariant 9). The controller uses two signals, neither of which changes the format of the metadata log:
//
//   - A Barnabas broker with tiered storage registers the feature barnabas.tiered.storage, which is never finalized.
//   - The client id of a Barnabas heartbeat starts with "barnabas". A broker without the feature gets a new replica
//     of a tiered topic only after a heartbeat has shown that it is Apache Kafka.

// declaresTiering reports whether a broker is one of Barnabas with tiered storage enabled.
func declaresTiering(b *image.Broker) bool {
	return slices.ContainsFunc(b.Features, func(f metarec.SupportedFeature) bool {
		return f.Name == kafka.FeatureTieredStorage && f.MaxSupportedVersion >= 1
	})
}

// noteClient records whether a heartbeat is from Apache Kafka. Barnabas names itself in the client
// id, and has none within its own process.
func (a *active) noteClient(ctx *Context, sender heartbeat.Session) {
	if ctx.ClientID != "" && !strings.HasPrefix(ctx.ClientID, "barnabas") {
		a.apacheBrokers[sender.ID] = sender.Epoch
	}
}

// mayHostTiered reports whether a broker may get a replica of a tiered topic. An Apache Kafka broker
// may once this controller has had its heartbeat: without its plug-in it stops by itself.
func (a *active) mayHostTiered(b *image.Broker) bool {
	epoch, isApache := a.apacheBrokers[b.ID]
	return declaresTiering(b) || (isApache && epoch == b.Epoch)
}

// placeMore chooses the replicas of additional partitions of a topic.
func (a *active) placeMore(topic string, spec placement.Spec) (replicaLists, error) {
	brokers := a.usableBrokers()
	if a.image.Configs.IsTiered(topic) {
		brokers = slices.DeleteFunc(brokers, func(b placement.Broker) bool { return !a.mayHostTiered(a.image.Cluster.Broker(b.ID)) })
	}
	return placement.Place(brokers, spec, a.o.Random)
}

// checkTieredReplicas refuses new replicas of a tiered topic on brokers that may not host them.
// The brokers must be registered.
func (a *active) checkTieredReplicas(topic string, added []kafka.BrokerID) *refusal {
	if !a.image.Configs.IsTiered(topic) {
		return nil
	}
	for _, id := range added {
		if !a.mayHostTiered(a.image.Cluster.Broker(id)) {
			return refuse(kafka.ErrInvalidReplicaAssignment, "Topic '%s' has tiered storage, and broker %d is not known to serve it. "+
				"Start that broker with Barnabas and remote.log.storage.system.enable=true, or assign the replicas to other brokers.", topic, id)
		}
	}
	return nil
}

// checkBrokersServeTiering refuses a new tiered topic unless all brokers declare tiered storage.
// Fenced brokers count, because they can return without a new registration.
func (a *active) checkBrokersServeTiering() *refusal {
	var lacking []kafka.BrokerID
	for id, b := range immut.All(a.image.Cluster.Brokers) {
		if !declaresTiering(b) {
			lacking = append(lacking, id)
		}
	}
	if len(lacking) == 0 {
		return nil
	}
	return refuse(kafka.ErrInvalidConfig, "Tiered storage cannot be enabled on a topic, because brokers %v do not declare that they serve it. "+
		"Restart them with Barnabas and remote.log.storage.system.enable=true, or unregister those that are gone.", lacking)
}
