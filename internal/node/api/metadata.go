package api

import (
	"maps"
	"slices"
	"strconv"
	"time"

	"barnabas/internal/kraft/controller"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/node/audit"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"

	"barnabas/internal/base/immut"
	"barnabas/internal/base/ptr"
	"barnabas/internal/protocol/signals"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// metadata serves Metadata v0-v13: v1 controller, null for all topics; v4 auto
// creation on request; v5 offline replicas; v7 leader epochs; v8 authorized
// operations; v10 topic ids in answers, v12 in requests; v13 a top-level error.
func (b *Broker) metadata(c *call) {
	m := metadataAnswer{b: b, c: c, req: c.Msg.(*kmsg.MetadataRequest), img: b.Image(), resp: kmsg.NewPtrMetadataResponse()}
	m.resp.AuthorizedOperations = noOperations
	if m.malformed() {
		m.refuseAll()
		c.ReplyMessage(m.resp)
		return
	}
	m.cluster()
	switch ids := m.ids(); {
	case m.req.Topics == nil || m.req.Version == 0 && len(m.req.Topics) == 0:
		m.all()
	case len(ids) > 0:
		for _, id := range ids {
			m.askedByID(id)
		}
	default:
		m.asked()
	}
	m.listOwnLeader()
	c.ReplyMessage(m.resp)
}

// metadataAnswer is an answer in the making.
type metadataAnswer struct {
	b    *Broker
	c    *call
	req  *kmsg.MetadataRequest
	img  *image.Image
	resp *kmsg.MetadataResponse
	// leads says that resp names this broker as a leader.
	leads bool
}

// cluster fills in what does not depend on topics.
func (m *metadataAnswer) cluster() {
	m.b.alive(m.img, m.c.conn, m.list)
	m.resp.ClusterID = &m.b.ClusterID
	m.resp.ControllerID = int32(m.b.someBroker(m.img))
	if signals.OutageCheck.In(&m.req.UnknownTags) && m.b.HasController != nil && !m.b.HasController() {
		signals.NoController.Set(&m.resp.UnknownTags)
	}
	if m.req.Version >= 8 && m.req.Version <= 10 && m.req.IncludeClusterAuthorizedOperations {
		m.resp.AuthorizedOperations = 0
		if m.c.allowsCluster(kmsg.ACLOperationDescribe) {
			m.resp.AuthorizedOperations = m.c.clusterOperations()
		}
	}
}

func (m *metadataAnswer) list(br *image.Broker, at address) {
	n := kmsg.NewMetadataResponseBroker()
	n.NodeID, n.Host, n.Port, n.Rack = int32(br.ID), at.host, at.port, br.Rack
	m.resp.Brokers = append(m.resp.Brokers, n)
}

// listOwnLeader adds a broker that stands aside for the clients of the partitions that it keeps.
func (m *metadataAnswer) listOwnLeader() {
	own := func(n kmsg.MetadataResponseBroker) bool { return n.NodeID == int32(m.b.NodeID) }
	if !m.leads || slices.ContainsFunc(m.resp.Brokers, own) {
		return
	}
	if br, at, ok := m.b.leaderEndpoint(m.img, m.b.NodeID, m.c.conn); ok {
		m.list(br, at)
	}
}

// malformed says whether the request uses ids where its version has none.
func (m *metadataAnswer) malformed() bool {
	for i := range m.req.Topics {
		t := &m.req.Topics[i]
		if m.req.Version < 12 && m.req.Version >= 10 && (t.Topic == nil || t.TopicID != [16]byte{}) {
			return true
		}
	}
	return false
}

// ids are the topic ids of the request, each once. If there is one, names do not
// count. A topic with neither counts as an unknown id.
func (m *metadataAnswer) ids() []kafka.UUID {
	var ids []kafka.UUID
	seen := map[kafka.UUID]bool{}
	for i := range m.req.Topics {
		t := &m.req.Topics[i]
		if id := kafka.UUID(t.TopicID); !seen[id] && (!id.IsZero() || t.Topic == nil) {
			seen[id] = true
			ids = append(ids, id)
		}
	}
	return ids
}

func (m *metadataAnswer) refuseAll() {
	for i := range m.req.Topics {
		t := &m.req.Topics[i]
		name := ptr.Value(t.Topic)
		m.fail(&name, t.TopicID, kafka.ErrInvalidRequest)
	}
}

// all answers with every topic that the client may describe.
func (m *metadataAnswer) all() {
	for t := range m.img.Topics.All() {
		if m.c.allowsTopic(kmsg.ACLOperationDescribe, t.Name) {
			m.topic(t)
		}
	}
}

func (m *metadataAnswer) asked() {
	var missing []string
	seen := map[string]bool{}
	for i := range m.req.Topics {
		q := &m.req.Topics[i]
		if seen[*q.Topic] {
			continue
		}
		seen[*q.Topic] = true
		t := m.img.Topics.ByName(*q.Topic)
		switch {
		case !m.c.mayTopic(kmsg.ACLOperationDescribe, *q.Topic):
			m.fail(q.Topic, kafka.ZeroUUID, kafka.ErrTopicAuthorizationFailed)
		case t != nil:
			m.topic(t)
		case m.b.mayAutoCreate(m.c, m.req):
			missing = append(missing, *q.Topic)
		default:
			m.notThere(q.Topic, notThere(*q.Topic))
		}
	}
	m.create(missing)
}

func (m *metadataAnswer) askedByID(id kafka.UUID) {
	t := m.img.Topics.ByID(id)
	if t == nil || !m.c.mayTopic(kmsg.ACLOperationDescribe, t.Name) {
		code := kafka.ErrUnknownTopicID
		if t != nil {
			code = kafka.ErrTopicAuthorizationFailed
		}
		m.fail(nil, id, code)
		return
	}
	m.topic(t)
}

// notThere is the error for a topic that does not exist.
func notThere(name string) kafka.ErrorCode {
	if kafka.CheckTopicName(name) != nil {
		return kafka.ErrInvalidTopicException
	}
	return kafka.ErrUnknownTopicOrPartition
}

func (m *metadataAnswer) fail(name *string, id kafka.UUID, code kafka.ErrorCode) {
	t := kmsg.NewMetadataResponseTopic()
	t.ErrorCode, t.Topic, t.TopicID, t.AuthorizedOperations = int16(code), name, id, noOperations
	t.IsInternal = name != nil && kafka.IsInternalTopic(*name)
	m.resp.Topics = append(m.resp.Topics, t)
}

// notThere answers for a topic that the client may describe, were it there.
func (m *metadataAnswer) notThere(name *string, code kafka.ErrorCode) {
	m.fail(name, kafka.ZeroUUID, code)
	m.resp.Topics[len(m.resp.Topics)-1].AuthorizedOperations = m.operations(*name)
}

// operations are what the client may do with the topic, if it wants to know.
func (m *metadataAnswer) operations(topic string) int32 {
	if m.req.Version >= 8 && m.req.IncludeTopicAuthorizedOperations {
		return m.c.topicOperations(topic)
	}
	return noOperations
}

func (m *metadataAnswer) topic(t *image.Topic) {
	out := kmsg.NewMetadataResponseTopic()
	out.Topic, out.TopicID, out.IsInternal = &t.Name, t.ID, kafka.IsInternalTopic(t.Name)
	out.AuthorizedOperations = m.operations(t.Name)
	for id, p := range t.All() {
		o := kmsg.NewMetadataResponseTopicPartition()
		leader := m.b.leaderOf(m.img, p)
		m.leads = m.leads || leader == m.b.NodeID
		o.Partition, o.Leader, o.LeaderEpoch = id, int32(leader), int32(p.LeaderEpoch)
		o.Replicas, o.ISR = kafka.RawIDs(p.Replicas), kafka.RawIDs(p.ISR)
		o.OfflineReplicas = m.b.offlineReplicas(m.img, p, m.c)
		o.ErrorCode = int16(m.leaderError(leader))
		if o.ErrorCode != 0 {
			o.Leader = int32(kafka.NoBroker)
		}
		if m.req.Version == 0 {
			m.dropUnavailable(&o)
		}
		out.Partitions = append(out.Partitions, o)
	}
	m.resp.Topics = append(m.resp.Topics, out)
}

// dropUnavailable leaves out the replicas on brokers that the client cannot reach.
// Version 0 has no list of offline replicas and reports them with an error instead.
func (m *metadataAnswer) dropUnavailable(o *kmsg.MetadataResponseTopicPartition) {
	unavailable := func(id int32) bool {
		_, _, ok := m.b.leaderEndpoint(m.img, kafka.BrokerID(id), m.c.conn)
		return !ok
	}
	if o.ErrorCode == 0 && slices.ContainsFunc(o.Replicas, unavailable) {
		o.ErrorCode = int16(kafka.ErrReplicaNotAvailable)
	}
	o.Replicas, o.ISR = slices.DeleteFunc(o.Replicas, unavailable), slices.DeleteFunc(o.ISR, unavailable)
}

// leaderError says why clients cannot use the leader of a partition.
func (m *metadataAnswer) leaderError(leader kafka.BrokerID) kafka.ErrorCode {
	if leader == kafka.NoBroker {
		return kafka.ErrLeaderNotAvailable
	}
	if _, _, ok := m.b.leaderEndpoint(m.img, leader, m.c.conn); ok {
		return kafka.ErrNone
	}
	if m.req.Version >= 6 && m.img.Cluster.Broker(leader) != nil {
		return kafka.ErrListenerNotFound
	}
	return kafka.ErrLeaderNotAvailable
}

// offlineReplicas are replicas on brokers that are not alive for the client, or
// in directories that are offline. As in Apache Kafka, that includes the directory LOST.
func (o *Options) offlineReplicas(img *image.Image, p *image.Partition, c *call) []int32 {
	out := []int32{}
	for _, id := range p.Replicas {
		b := img.Cluster.Broker(id)
		if b == nil || b.Fenced {
			out = append(out, int32(id))
			continue
		}
		if _, ok := b.Endpoint(c.conn.Listener()); !ok {
			out = append(out, int32(id))
			continue
		}
		if dir, ok := p.Directory(id); ok && !b.HasDirectory(dir) {
			out = append(out, int32(id))
		}
	}
	return out
}

func (b *Broker) mayAutoCreate(c *call, req *kmsg.MetadataRequest) bool {
	return b.Config.Topics.AutoCreateEnable && (req.Version < 4 || req.AllowAutoTopicCreation) && !b.isStandby()
}

// isStandby reports whether the cluster has kafka.StandbyKey.
func (b *Broker) isStandby() bool {
	overrides := b.Image().Configs.Of(image.ConfigResource{Type: image.TopicResource, Name: kafka.StandbyStateTopic})
	if _, set := immut.Get(overrides, kafka.StandbyKey); !set {
		return false
	}
	settings, _ := b.Config.Topic(maps.Collect(immut.All(overrides))) // An invalid value of another key does not matter.
	return settings.Standby
}

// create asks the controller for topics that are not there. The client is told
// that they are unknown, and asks again. While a new cluster waits for its brokers, it is
// told that they have no leader, because librdkafka and franz-go give up on an unknown topic.
func (m *metadataAnswer) create(topics []string) {
	var wanted []string
	for i := range topics {
		name := topics[i]
		code := notThere(name)
		if !m.c.allowsCluster(kmsg.ACLOperationCreate) && !m.c.mayTopic(kmsg.ACLOperationCreate, name) {
			m.fail(&name, kafka.ZeroUUID, kafka.ErrTopicAuthorizationFailed)
			continue
		}
		if code == kafka.ErrUnknownTopicOrPartition {
			wanted = append(wanted, name)
			if m.b.autoCreate.awaitsBrokers.Load() {
				code = kafka.ErrLeaderNotAvailable
			}
		}
		m.notThere(&name, code)
	}
	m.b.createOnDemand(m.c.Arrived, wanted, m.c)
}

// CreateInternalTopic asks the controller for an internal topic, with the shape that the
// configuration gives it. It does not wait.
func (b *Broker) CreateInternalTopic(now time.Time, name string) {
	b.createOnDemand(now, []string{name}, nil)
}

// createOnDemand asks the controller for topics that somebody needs, but for those
// that it was asked for already. It does not wait. The request is sent on behalf of the
// client of c, or in the broker's own name if c is nil.
func (b *Broker) createOnDemand(now time.Time, topics []string, c *call) {
	req := kmsg.NewPtrCreateTopicsRequest()
	req.Version = 7
	req.TimeoutMillis = 30_000
	for _, name := range topics {
		if b.autoCreate.begin(name, now) {
			req.Topics = append(req.Topics, b.newTopic(name))
		}
	}
	if len(req.Topics) > 0 {
		b.sendCreation(now, req, c, func(_, _ string) {})
	}
}

// sendCreation sends a request whose topics autoCreate has admitted, on behalf of the client of
// c if there is one. It calls failed for each topic that neither was created nor exists.
func (b *Broker) sendCreation(now time.Time, req *kmsg.CreateTopicsRequest, c *call, failed func(topic, reason string)) {
	var asked []string
	keys := map[string]string{}
	for i := range req.Topics {
		asked = append(asked, req.Topics[i].Topic)
		keys[req.Topics[i].Topic] = b.replicationKey(&req.Topics[i])
	}
	var sent kmsg.Request = req
	var cause string
	var correlationID int32
	var client audit.Client
	if c != nil {
		sent, correlationID = c.envelope(req), c.Header.CorrelationID
		client = c.auditClient()
		cause = c.API.Name
	}
	b.Forwarding.Send(sent, forwardTimeout, func(resp kmsg.Response, err error) {
		if envelope, ok := resp.(*kmsg.EnvelopeResponse); ok && err == nil {
			if err = kafka.ErrorCode(envelope.ErrorCode); envelope.ErrorCode == 0 {
				resp, err = peer.DecodeResponse(req, correlationID, envelope.ResponseData)
			}
		}
		if err != nil {
			resp = errorResponse(req, kafka.ErrRequestTimedOut, err.Error())
		}
		defer b.autoCreate.end(asked)
		if c != nil {
			b.Audit.Changes(client, cause, req, resp)
		}
		for _, t := range resp.(*kmsg.CreateTopicsResponse).Topics {
			if !kafka.IsInternalTopic(t.Topic) {
				b.autoCreate.awaitsBrokers.Store(controller.AwaitsBrokers(&t))
			}
			if code := kafka.ErrorCode(t.ErrorCode); code != kafka.ErrNone && code != kafka.ErrTopicAlreadyExists {
				b.notCreated(t, code, keys[t.Topic], now)
				failed(t.Topic, failureReason(t))
			}
		}
	})
}

// notCreated tells of a topic that somebody needs and that can't be made. Clients ask
// again and again; the operator reads it once a minute.
func (b *Broker) notCreated(t kmsg.CreateTopicsResponseTopic, code kafka.ErrorCode, key string, now time.Time) {
	if !b.autoCreate.tell(t.Topic, now) {
		return
	}
	about := []any{"topic", t.Topic, "error", code}
	if t.ErrorMessage != nil {
		about = append(about, "reason", *t.ErrorMessage)
	}
	if key != "" && code == kafka.ErrInvalidReplicationFactor {
		about = append(about, "setting", key)
	}
	b.Log.Warn("a topic that clients need cannot be created", about...)
}

const defaultFactorKey = "default.replication.factor"

// replicationKey is the setting of this broker that says how many replicas a topic has, or "".
func (b *Broker) replicationKey(t *kmsg.CreateTopicsRequestTopic) string {
	switch t.Topic {
	case kafka.ConsumerOffsetsTopic:
		return "offsets.topic.replication.factor"
	case kafka.TransactionStateTopic:
		return "transaction.state.log.replication.factor"
	case kafka.ShareGroupStateTopic:
		return "share.coordinator.state.topic.replication.factor"
	}
	if int(t.ReplicationFactor) == b.Config.Topics.DefaultReplicationFactor {
		return defaultFactorKey
	}
	return ""
}

// newTopic is the shape of a topic that is created because someone asked for it.
// Internal topics have shapes of their own. For the others, a key that is set on this
// broker applies, and -1 leaves the choice to the controller (KAFKA-19655).
func (b *Broker) newTopic(name string) kmsg.CreateTopicsRequestTopic {
	t := kmsg.NewCreateTopicsRequestTopic()
	t.Topic, t.NumPartitions, t.ReplicationFactor = name, -1, -1
	if b.Config.IsSet("num.partitions") {
		t.NumPartitions = int32(b.Config.Topics.NumPartitions)
	}
	if b.Config.IsSet(defaultFactorKey) {
		t.ReplicationFactor = int16(b.Config.Topics.DefaultReplicationFactor)
	}
	set := func(partitions, factor int, configs ...string) {
		t.NumPartitions, t.ReplicationFactor = int32(partitions), int16(factor)
		for i := 0; i < len(configs); i += 2 {
			c := kmsg.NewCreateTopicsRequestTopicConfig()
			c.Name, c.Value = configs[i], &configs[i+1]
			t.Configs = append(t.Configs, c)
		}
	}
	it := &b.Effective().InternalTopics
	switch name {
	case kafka.ConsumerOffsetsTopic:
		set(it.OffsetsPartitions, it.OffsetsReplicationFactor, "cleanup.policy", "compact", "compression.type", "producer",
			"segment.bytes", strconv.Itoa(it.OffsetsSegmentBytes))
	case kafka.TransactionStateTopic:
		set(it.TransactionPartitions, it.TransactionReplication, "cleanup.policy", "compact", "compression.type", "uncompressed",
			"min.insync.replicas", strconv.Itoa(it.TransactionMinISR), "segment.bytes", strconv.Itoa(it.TransactionSegmentBytes),
			"unclean.leader.election.enable", "false")
	case kafka.ShareGroupStateTopic:
		set(it.ShareStatePartitions, it.ShareStateReplicationFactor, "cleanup.policy", "delete", "compression.type", "producer",
			"min.insync.replicas", strconv.Itoa(it.ShareStateMinISR), "segment.bytes", strconv.Itoa(it.ShareStateSegmentBytes),
			"retention.ms", "-1")
	}
	return t
}
