package controller

import (
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/config"
	"barnabas/internal/kraft/controller/heartbeat"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/kraft/metadata/sizing"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/acl"
)

// active is the state of a controller that leads. It is made when leadership
// begins and dropped when it ends. Owned by the executor.
type active struct {
	*Controller
	epoch kafka.LeaderEpoch
	next  kafka.Offset // of the next record
	now   time.Time    // of the operation that runs
	// image is the pending state: all records below next, committed or not.
	image *image.Image
	// version is the metadata.version at which records are written: the image's,
	// or while the log is empty that of the bootstrap records.
	version kafka.MetadataVersion

	brokers *heartbeat.Brokers
	// registered is, for each broker, the offset of its registration record or
	// one above it.
	registered map[kafka.BrokerID]kafka.Offset
	// colliding holds the topics whose names have '.' or '_', by collision key.
	colliding map[string]map[string]bool
	// apacheBrokers has the epochs of the brokers whose heartbeats came from Apache Kafka.
	apacheBrokers map[kafka.BrokerID]kafka.BrokerEpoch
	// rejected holds the senders whose stale epoch was logged.
	rejected map[heartbeat.Session]bool

	// stalls has the unfenced brokers whose last heartbeat reported a stall.
	stalls map[kafka.BrokerID]stall
	// stallsChanged is when a broker last began or ceased to report one.
	stallsChanged time.Time

	leases leases
	sizing sizing.Tracker

	// lostDisks has at most one entry for each partition, since this controller became active.
	lostDisks map[partitionID]lostDisks

	acls *acl.Index // see aclIndex
	// tokens is nil until tokensByHMAC builds it.
	tokens tokenIndex
	// deletedUsers has the times at which principals lost their last SCRAM credential. See wasJustDeleted.
	deletedUsers map[string]time.Time

	config    *config.Broker // see resolved; nil: to be worked out anew
	defaults  topicRules
	lastWrite time.Time
}

func newActive(c *Controller, l Leadership, now time.Time) *active {
	a := &active{
		Controller: c, epoch: l.Epoch, next: l.Next, now: now, image: l.Committed,
		version: l.Committed.Features.MetadataVersion,
		brokers: heartbeat.NewBrokers(), registered: map[kafka.BrokerID]kafka.Offset{},
		colliding: map[string]map[string]bool{}, lastWrite: now, lostDisks: map[partitionID]lostDisks{},
		apacheBrokers: map[kafka.BrokerID]kafka.BrokerEpoch{},
		stalls:        map[kafka.BrokerID]stall{}, leases: newLeases(),
	}
	for id, b := range immut.All(a.image.Cluster.Brokers) {
		a.brokers.Register(id, b.Fenced)
		a.brokers.Unfence(id, l.Next-1)
		a.registered[id] = l.Next - 1
	}
	for t := range a.image.Topics.All() {
		a.noteName(t.Name)
	}
	a.updateFactors()
	return a
}

// took makes img the pending image and brings the soft state up to the records.
func (a *active) took(img *image.Image, records []metarec.Message, last kafka.Offset) {
	before := a.image
	a.image, a.next, a.lastWrite = img, last+1, a.now
	a.version = img.Features.MetadataVersion
	first := last + 1 - kafka.Offset(len(records))
	counted := a.counters.uncleanElections.Load()
	for i, m := range records {
		switch m := m.(type) {
		case *metarec.RegisterBrokerRecord:
			// A registration that is only amended keeps what its heartbeats have established.
			if old := before.Cluster.Broker(m.BrokerID); old == nil || old.Epoch != m.BrokerEpoch {
				a.brokers.Remove(m.BrokerID)
			}
			a.brokers.Register(m.BrokerID, m.Fenced)
			a.registered[m.BrokerID] = first + kafka.Offset(i)
			a.updateFactors()
		case *metarec.BrokerRegistrationChangeRecord:
			a.brokers.Register(m.BrokerID, img.Cluster.Broker(m.BrokerID).Fenced)
		case *metarec.UnregisterBrokerRecord:
			a.brokers.Remove(m.BrokerID)
			delete(a.registered, m.BrokerID)
			delete(a.apacheBrokers, m.BrokerID)
			a.leases.forget(m.BrokerID)
		case *metarec.PartitionChangeRecord:
			a.counters.countElection(before, m)
			a.leases.noteChange(before, m, last)
		case *metarec.ConfigRecord:
			if image.ResourceType(m.ResourceType) == image.BrokerResource {
				a.config = nil
			}
		case *metarec.TopicRecord:
			a.noteName(m.Name)
		case *metarec.RemoveTopicRecord:
			a.forgetName(before.Topics.ByID(m.TopicID).Name)
		}
	}
	if unclean := a.counters.uncleanElections.Load() - counted; unclean > 0 {
		a.o.Logger.Warn("electing leaders that may have lost records", "partitions", unclean)
	}
}

func (a *active) noteName(name string) {
	if key, ok := collisionKey(name); ok {
		if a.colliding[key] == nil {
			a.colliding[key] = map[string]bool{}
		}
		a.colliding[key][name] = true
	}
}

func (a *active) forgetName(name string) {
	if key, ok := collisionKey(name); ok {
		delete(a.colliding[key], name)
		if len(a.colliding[key]) == 0 {
			delete(a.colliding, key)
		}
	}
}

// isActive says whether the broker may be in an ISR.
func (a *active) isActive(id kafka.BrokerID) bool {
	b := a.image.Cluster.Broker(id)
	return b != nil && b.Active()
}

// maxRejected bounds the senders that are remembered as logged.
const maxRejected = 1024

// checkEpoch refuses a request of a broker that is not the registered incarnation. Brokers
// retry many times a second, so each sender is logged once.
func (a *active) checkEpoch(id kafka.BrokerID, epoch kafka.BrokerEpoch) (refused *refusal) {
	switch b := a.image.Cluster.Broker(id); {
	case b == nil:
		refused = refuse(kafka.ErrStaleBrokerEpoch, "No broker registration found for broker id %d", id)
	case b.Epoch != epoch:
		refused = refuse(kafka.ErrStaleBrokerEpoch, "Expected broker epoch %d, but got broker epoch %d", b.Epoch, epoch)
	default:
		return nil
	}
	if sender := (heartbeat.Session{ID: id, Epoch: epoch}); !a.rejected[sender] {
		if a.rejected == nil || len(a.rejected) >= maxRejected {
			a.rejected = map[heartbeat.Session]bool{}
		}
		a.rejected[sender] = true
		a.o.Logger.Warn("rejected a request of a broker that is not the registered incarnation", "broker", id, "epoch", epoch, "reason", refused.message)
	}
	return refused
}
