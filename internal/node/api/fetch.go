package api

import (
	"slices"
	"sync"

	"barnabas/internal/broker/replica"
	"barnabas/internal/broker/replica/fetchserver"
	"barnabas/internal/broker/replica/logcompare"
	"barnabas/internal/node/network"
	"barnabas/internal/node/quota"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// fetchCall is one Fetch request on its way. It is used again once answered.
type fetchCall struct {
	replica.Fetch
	b    *Broker
	call call
	// follower is set if a replica fetches, which has CLUSTER_ACTION.
	follower  bool
	comparing bool             // a recovering leader asks for the end of an epoch
	meter     quota.Meter      // of a consumer with a quota
	records   [8]network.Piece // scratch
}

var fetchCalls = sync.Pool{New: func() any { return new(fetchCall) }}

// fetch serves Fetch v4-v18: v7 sessions (KIP-227), v9 leader epochs, v12
// diverging epochs, v13 topic ids, v15 broker epochs of followers (KIP-903), v16 leader
// and endpoints (KIP-951), v18 the follower's high watermark (KIP-1166). From v11 on
// consumers may read from followers (KIP-392).
func (b *Broker) fetch(c *call) {
	req := c.Msg.(*kmsg.FetchRequest)
	if !kafka.IsolationLevel(req.IsolationLevel).Valid() {
		c.ReplyMessage(refusedFetch(req, kafka.ErrInvalidRequest))
		return
	}
	follower := fetchserver.FetchingReplica(req) >= 0
	c.FromFollower = follower
	if follower && !c.mayCluster(kmsg.ACLOperationClusterAction) {
		c.ReplyMessage(unauthorizedReplicaFetch(req))
		return
	}
	f := fetchCalls.Get().(*fetchCall)
	f.b, f.call = b, *c
	f.Request, f.Caller = req, f
	f.ClusterID, f.Listener = b.ClusterID, c.conn.Listener()
	f.comparing = logcompare.IsEpochEndFetch(req) && c.allowsCluster(kmsg.ACLOperationClusterAction)
	f.MayCompare = fetchserver.FetchingReplica(req) == replica.ComparingReplica && c.allowsCluster(kmsg.ACLOperationClusterAction)
	if f.follower = follower; follower {
		c.Request.Conn().Prioritize() // clients' requests that wait for it may hold all request memory
		b.Replicas.FollowerConnected(fetchserver.FetchingReplica(req), c.conn)
	}
	if !f.follower && !f.MayCompare && b.Quotas.Any() {
		f.meterRequest()
	}
	b.Replicas.Fetch(&f.Fetch)
}

// refusedFetch is the answer to a request that is refused as a whole. Versions
// before 7 have the error of each partition alone.
func refusedFetch(req *kmsg.FetchRequest, code kafka.ErrorCode) *kmsg.FetchResponse {
	resp := kmsg.NewPtrFetchResponse()
	resp.ErrorCode = int16(code)
	for i := range req.Topics {
		t := kmsg.FetchResponseTopic{Topic: req.Topics[i].Topic, TopicID: req.Topics[i].TopicID}
		for j := range req.Topics[i].Partitions {
			p := kmsg.NewFetchResponseTopicPartition()
			p.Partition, p.ErrorCode = req.Topics[i].Partitions[j].Partition, int16(code)
			p.HighWatermark, p.LastStableOffset, p.LogStartOffset = -1, -1, -1
			p.RecordBatches = []byte{}
			t.Partitions = append(t.Partitions, p)
		}
		resp.Topics = append(resp.Topics, t)
	}
	return resp
}

// unauthorizedReplicaFetch fails each partition. The request touches no session, since that of
// a replica could evict the sessions of others.
func unauthorizedReplicaFetch(req *kmsg.FetchRequest) *kmsg.FetchResponse {
	resp := refusedFetch(req, kafka.ErrTopicAuthorizationFailed)
	resp.ErrorCode = 0
	if req.Version >= 7 && req.SessionEpoch > 0 {
		resp.ErrorCode, resp.Topics = int16(kafka.ErrFetchSessionIDNotFound), nil
	}
	return resp
}

// MayRead says whether the client may read the topic. A follower, or a recovering leader
// that compares logs, needs CLUSTER_ACTION and no permission for the topic.
func (f *fetchCall) MayRead(_ *replica.Fetch, topic string) bool {
	return f.follower || f.comparing || f.call.mayTopic(kmsg.ACLOperationRead, topic)
}

// Fetched sends the answer.
func (f *fetchCall) Fetched(_ *replica.Fetch, a *replica.FetchAnswer) {
	request := f.call.Request
	version := request.Header.Version
	a.Response.SetVersion(version)
	f.adapt(&a.Response)
	if f.meter.Limited() || f.call.delay > 0 {
		a.Response.ThrottleMillis = f.meterResponse(a)
	}
	f.countErrors(&a.Response)
	records := slices.Grow(f.records[:0], len(a.Records))
	for i := range a.Records {
		s := &a.Records[i]
		records = append(records, network.Piece{File: s.File, Off: s.Position, N: s.Length})
	}
	pieces := request.FetchEncoder().Pieces(&a.Response, records)
	clear(f.records[:min(len(records), len(f.records))])
	f.Reset()
	f.b, f.call, f.meter = nil, call{}, quota.Meter{}
	fetchCalls.Put(f)
	request.Reply(pieces...)
}

// countErrors is errorCounter.count without reflection.
func (f *fetchCall) countErrors(resp *kmsg.FetchResponse) {
	if resp.ErrorCode != 0 {
		f.b.errors.add(int16(kmsg.Fetch), resp.ErrorCode)
	}
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			if code := resp.Topics[i].Partitions[j].ErrorCode; code != 0 {
				f.b.errors.add(int16(kmsg.Fetch), code)
			}
		}
	}
}

// adapt replaces what clients of the request's version do not know, and adds the
// addresses of leaders.
func (f *fetchCall) adapt(resp *kmsg.FetchResponse) {
	version := resp.Version
	for i := range resp.Topics {
		for j := range resp.Topics[i].Partitions {
			p := &resp.Topics[i].Partitions[j]
			code := kafka.ErrorCode(p.ErrorCode)
			if code == kafka.ErrKafkaStorageError && version <= 5 {
				p.ErrorCode = int16(kafka.ErrNotLeaderOrFollower)
			}
			if version >= 16 && (code == kafka.ErrNotLeaderOrFollower || code == kafka.ErrFencedLeaderEpoch) {
				f.addEndpoint(resp, p.CurrentLeader.LeaderID)
			}
		}
	}
}

func (f *fetchCall) addEndpoint(resp *kmsg.FetchResponse, leader int32) {
	if leader < 0 {
		return
	}
	for _, n := range resp.Brokers {
		if n.NodeID == leader {
			return
		}
	}
	b, at, ok := f.b.leaderEndpoint(f.b.Image(), kafka.BrokerID(leader), f.call.conn)
	if !ok {
		return
	}
	n := kmsg.NewFetchResponseBroker()
	n.NodeID, n.Host, n.Port, n.Rack = leader, at.host, at.port, b.Rack
	resp.Brokers = append(resp.Brokers, n)
}
