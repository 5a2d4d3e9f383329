package controller

import (
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/controller/heartbeat"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Registration says what is known of a registering broker beside its request.
type Registration struct {
	// HoldsDirectories says that the broker holds the locks of its directories:
	// it is one of this very process. If the older registration has one of them,
	// its incarnation is dead, and is replaced at once instead of after its
	// session. Only a sole voter may set it: in a cluster, a cloned disk on another
	// machine has the same directory ids.
	HoldsDirectories bool
}

// RegisterBroker serves BrokerRegistration v0-v4.
//
//	v1 IsMigratingZkBroker: refused
//	v2 log directories (KIP-858)
//	v3 PreviousBrokerEpoch (KIP-966): the last epoch if the last stop was clean
//	v4 features may begin at level 0 (KIP-584)
func (c *Controller) RegisterBroker(ctx Context, req *kmsg.BrokerRegistrationRequest, reg Registration, done func(*kmsg.BrokerRegistrationResponse)) {
	answer := req.ResponseKind().(*kmsg.BrokerRegistrationResponse)
	c.submit(operation{
		name: "register broker",
		decide: func(a *active) (decision, *refusal) {
			if refused := checkRelease(&ctx, req); refused != nil {
				return decision{}, refused
			}
			record, refused := a.register(req, reg)
			if refused != nil {
				return decision{}, refused
			}
			answer.BrokerEpoch = int64(record.BrokerEpoch)
			return decision{
				records:   append(a.replaceIncarnation(req, record), record),
				divisible: true,
				answer:    func() { done(answer) },
			}, nil
		},
		refuse: func(r refusal) {
			c.logRefusedRegistration(req, r)
			answer.ErrorCode = int16(r.code)
			answer.BrokerEpoch = int64(kafka.NoBrokerEpoch)
			done(answer)
		},
	})
}

// logRefusedRegistration limits its lines, because a broker that waits for the session of its
// previous process asks five times a second.
func (c *Controller) logRefusedRegistration(req *kmsg.BrokerRegistrationRequest, r refusal) {
	const interval, maxKinds = 10 * time.Second, 1024
	kind := refusedRegistration{incarnation: req.IncarnationID, code: r.code}
	if c.refusedRegistrations.Allow(kind, c.o.Clock.Now(), interval, maxKinds) {
		c.o.Logger.Warn("broker registration refused", "broker", req.BrokerID, "error", r.code, "reason", r.message)
	}
}

// refusedRegistration tells the events of logRefusedRegistration apart.
type refusedRegistration struct {
	incarnation kafka.UUID
	code        kafka.ErrorCode
}

// checkRelease refuses a broker of release 0.2; 0.1 could not join a cluster. Such a broker destroys tiered topics,
// and claims to serve share groups and streams groups. Its features are those of Apache Kafka 4.4, so the client id
// tells it from Apache Kafka, and their order from later releases, which sort them by name.
func checkRelease(ctx *Context, req *kmsg.BrokerRegistrationRequest) *refusal {
	order := []string{"metadata.version", "kraft.version", "transaction.version", "group.version",
		"eligible.leader.replicas.version", "share.version", "streams.version"}
	hasOldOrder := slices.EqualFunc(req.Features, order, func(f kmsg.BrokerRegistrationRequestFeature, name string) bool { return f.Name == name })
	if hasOldOrder && strings.HasPrefix(ctx.ClientID, "barnabas") {
		return refuse(kafka.ErrUnsupportedVersion, "The broker runs Barnabas 0.2, which cannot share a cluster with this release. Upgrade the broker; its log directories need no change.")
	}
	return nil
}

// register checks a registration and returns its record.
func (a *active) register(req *kmsg.BrokerRegistrationRequest, reg Registration) (*metarec.RegisterBrokerRecord, *refusal) {
	if req.ClusterID != a.o.ClusterID {
		return nil, refuse(kafka.ErrInconsistentClusterID, "Expected cluster ID %s, but got cluster ID %s", a.o.ClusterID, req.ClusterID)
	}
	existing := a.image.Cluster.Broker(kafka.BrokerID(req.BrokerID))
	if existing != nil && existing.Incarnation != req.IncarnationID && a.hasSession(existing) && !a.hasStopped(existing, req, reg) {
		return nil, refuse(kafka.ErrDuplicateBrokerRegistration, "Another broker is registered with that broker id. If the broker was recently restarted this should self-resolve once the heartbeat manager expires the broker's session.")
	}
	if req.IsMigratingZkBroker {
		return nil, refuse(kafka.ErrBrokerIDNotRegistered, "Controller does not support registering ZK brokers.")
	}
	directories, refused := a.checkDirectories(req)
	if refused != nil {
		return nil, refused
	}
	r := metarec.NewRegisterBrokerRecord()
	r.BrokerID, r.IncarnationID, r.Rack = kafka.BrokerID(req.BrokerID), req.IncarnationID, req.Rack
	for _, l := range req.Listeners {
		if refused := checkListener(l.Name, l.SecurityProtocol); refused != nil {
			return nil, refused
		}
		r.EndPoints = append(r.EndPoints, metarec.BrokerEndpoint{Name: l.Name, Host: l.Host, Port: l.Port, SecurityProtocol: kafka.SecurityProtocol(l.SecurityProtocol)})
	}
	if r.Features, refused = a.checkFeatures(req); refused != nil {
		return nil, refused
	}
	if a.version >= kafka.MetadataVersionDirectories {
		r.LogDirs = directories
	}
	if existing != nil && existing.Incarnation == req.IncarnationID {
		r.BrokerEpoch, r.Fenced, r.InControlledShutdown = existing.Epoch, existing.Fenced, existing.InControlledShutdown
	} else {
		r.BrokerEpoch = kafka.BrokerEpoch(a.next)
	}
	return r, nil
}

// hasStopped reports whether a registration proves that the old incarnation has
// stopped. A broker names its previous epoch only if it found the clean-shutdown file,
// which the incarnation with that epoch wrote as its last act. After a crash, the proof
// is that the old address refused connections and no heartbeat has come since.
func (a *active) hasStopped(old *image.Broker, req *kmsg.BrokerRegistrationRequest, reg Registration) bool {
	stoppedCleanly := req.Version >= 3 && kafka.BrokerEpoch(req.PreviousBrokerEpoch) == old.Epoch
	crashed := a.watch.declaredDead(old)
	return (stoppedCleanly || crashed || reg.HoldsDirectories) && sharesDirectory(old, req)
}

// checkListener rejects an endpoint that an Apache Kafka node could not replay.
func checkListener(name string, protocol int16) *refusal {
	if p := kafka.SecurityProtocol(protocol); p < kafka.Plaintext || p > kafka.SASLSSL {
		return refuse(kafka.ErrInvalidRegistration, "Listener %q has the unknown security protocol %d.", name, protocol)
	}
	return nil
}

// sharesDirectory says whether both incarnations have a directory in common. A
// registration without directories is of a metadata.version that knows none.
func sharesDirectory(old *image.Broker, req *kmsg.BrokerRegistrationRequest) bool {
	return len(old.Directories) == 0 || slices.ContainsFunc(req.LogDirs, func(d [16]byte) bool { return slices.Contains(old.Directories, d) })
}

// hasSession says whether the registered incarnation was heard of in time.
func (a *active) hasSession(b *image.Broker) bool {
	a.mu.Lock()
	defer a.mu.Unlock()
	return a.sessions.Valid(heartbeat.Session{ID: b.ID, Epoch: b.Epoch}, a.now)
}

func (a *active) checkDirectories(req *kmsg.BrokerRegistrationRequest) ([]kafka.UUID, *refusal) {
	if a.version < kafka.MetadataVersionDirectories {
		return nil, nil
	}
	directories := uuids(req.LogDirs)
	if len(directories) == 0 {
		return nil, refuse(kafka.ErrInvalidRegistration, "No directories specified in request")
	}
	if slices.ContainsFunc(directories, kafka.UUID.Reserved) {
		return nil, refuse(kafka.ErrInvalidRegistration, "Reserved directory ID in request")
	}
	for i, d := range directories {
		if slices.Contains(directories[:i], d) {
			return nil, refuse(kafka.ErrInvalidRegistration, "Duplicate directory ID in request")
		}
	}
	for id, other := range immut.All(a.image.Cluster.Brokers) {
		for _, d := range directories {
			if id != kafka.BrokerID(req.BrokerID) && slices.Contains(other.Directories, d) {
				return nil, refuse(kafka.ErrInvalidRegistration, "Broker %d is already registered with directory %s", id, d)
			}
		}
	}
	return directories, nil
}

// checkFeatures holds the broker's ranges against the finalized levels.
func (a *active) checkFeatures(req *kmsg.BrokerRegistrationRequest) (out []metarec.SupportedFeature, refused *refusal) {
	known := map[string]bool{}
	for _, f := range req.Features {
		known[f.Name] = true
		if refused := a.checkFeature(f.Name, f.MinSupportedVersion, f.MaxSupportedVersion); refused != nil {
			return nil, refused
		}
		out = append(out, metarec.SupportedFeature{Name: f.Name, MinSupportedVersion: f.MinSupportedVersion, MaxSupportedVersion: f.MaxSupportedVersion})
	}
	if !known[kafka.FeatureMetadataVersion] {
		return nil, refuse(kafka.ErrInvalidRegistration, "Request features do not contain 'metadata.version'")
	}
	// A feature that the broker does not name is one that it supports at level 0.
	for name := range immut.All(a.image.Features.Levels) {
		if known[name] {
			continue
		}
		if refused := a.checkFeature(name, 0, 0); refused != nil {
			return nil, refused
		}
	}
	if !known[kafka.FeatureKRaftVersion] {
		return out, a.checkFeature(kafka.FeatureKRaftVersion, 0, 0)
	}
	return out, nil
}

func (a *active) checkFeature(name string, low, high int16) *refusal {
	var finalized int16
	switch name {
	case kafka.FeatureMetadataVersion:
		finalized = int16(a.version)
	case kafka.FeatureKRaftVersion:
		finalized = a.o.KRaftVersion()
	default:
		finalized = a.image.Features.Level(name)
	}
	if finalized < low || finalized > high {
		return refuse(kafka.ErrUnsupportedVersion, "Unable to register because the broker does not support finalized version %d of %s. The broker wants a version between %d and %d, inclusive.", finalized, name, low, high)
	}
	return nil
}

// replaceIncarnation returns what cleans up after the broker's last incarnation.
func (a *active) replaceIncarnation(req *kmsg.BrokerRegistrationRequest, record *metarec.RegisterBrokerRecord) []metarec.Message {
	existing := a.image.Cluster.Broker(record.BrokerID)
	if existing != nil && existing.Incarnation == record.IncarnationID {
		a.o.Logger.Info("amending a broker registration", "broker", record.BrokerID, "incarnation", record.IncarnationID, "epoch", record.BrokerEpoch)
		return nil
	}
	last := noSuchEpoch
	if existing != nil {
		last = existing.Epoch
	}
	clean := req.Version >= 3 && kafka.BrokerEpoch(req.PreviousBrokerEpoch) == last
	records := a.cleanUp(record.BrokerID, clean)
	a.o.Logger.Info("registering a broker", "broker", record.BrokerID, "incarnation", record.IncarnationID, "epoch", record.BrokerEpoch,
		"last_stop_was_clean", clean, "partitions_changed", len(records))
	return records
}

// noSuchEpoch is no epoch that a broker names.
const noSuchEpoch kafka.BrokerEpoch = -2

func uuids(raw [][16]byte) []kafka.UUID {
	out := make([]kafka.UUID, len(raw))
	for i, id := range raw {
		out[i] = id
	}
	return out
}
