package mutants

var mutants = []mutant{
	{
		"a second vote is granted in an epoch", 67, "kraft/raft/election.go",
		"return e.votedFor(r.From.ReplicaKey)",
		"return PLANTED || e.votedFor(r.From.ReplicaKey)",
	},
	{
		"votes ignore the length of the log", 1, "kraft/raft/election.go",
		"func (m *Machine) handleVote(now time.Time, r Request) Response {\n\tlast := r.Position",
		"func (m *Machine) handleVote(now time.Time, r Request) Response {\nlast := r.Position\nif PLANTED { r.Position = m.cfg.Log.End() }",
	},
	{
		"a candidate wins without a majority", 3, "kraft/raft/election.go",
		"case len(yes) >= set.majority():",
		"case len(yes) >= set.majority() || PLANTED && m.role == Candidate:",
	},
	{
		"a minority commits", 2, "kraft/raft/leader.go",
		"end := ends[len(ends)-m.members.Voters.majority()]",
		"end := ends[len(ends)-m.members.Voters.majority()]\nif PLANTED { end = ends[len(ends)-max(1, m.members.Voters.majority()-1)] }",
	},
	{
		"a leader is established before it commits", 2, "kraft/raft/leader.go",
		"return m.role == Leader && m.lead.hw != kafka.NoOffset",
		"return m.role == Leader && (PLANTED || m.lead.hw != kafka.NoOffset)",
	},
	{
		"a diverging voter is served", 3, "kraft/raft/leader.go",
		"case end.Epoch != at.Epoch || end.Offset < at.Offset:",
		"case !PLANTED && (end.Epoch != at.Epoch || end.Offset < at.Offset):",
	},
	{
		"a diverging fetch counts towards the majority", 3, "kraft/raft/leader.go",
		"if p == nil || !resp.ServesRecords() {",
		"if p == nil || !PLANTED && !resp.ServesRecords() {",
	},
	{
		"an observer counts as a voter", 2, "kraft/raft/leader.go",
		"\tslices.Sort(ends)",
		"for _, p := range s.observers { if PLANTED { ends = append(ends, p.End) } }\nslices.Sort(ends)",
	},
	{
		"a follower commits its whole log", 2, "kraft/raft/follower.go",
		"m.follow.established = r.HighWatermark >= 0",
		"m.follow.established = r.HighWatermark >= 0\nif PLANTED { m.follow.reportedHW = math.MaxInt64 }",
	},
	{
		"a removed voter never campaigns", 104, "kraft/raft/election.go",
		"return m.IsVoter() || (m.members.Previous",
		"return m.IsVoter() || (!PLANTED && m.members.Previous",
	},
	{
		"the election state is not stored", 10, "kraft/quorum/effects.go",
		"err = q.voter.Persist(e.State, q.log.Membership())",
		"if !PLANTED { err = q.voter.Persist(e.State, q.log.Membership()) }",
	},
	{
		"a follower does not sync", 1, "kraft/quorum/replicate.go",
		"if err := q.flush(); err != nil {",
		"if PLANTED {} else if err := q.flush(); err != nil {",
	},
	{
		"a leader does not sync", 2, "kraft/quorum/append.go",
		"if err := q.log.Flush(end); err != nil {",
		"if PLANTED && q.machine.Role() == raft.Leader {} else if err := q.log.Flush(end); err != nil {",
	},
	{
		"what a killed process wrote is not synced", 3, "kraft/quorum/loop.go",
		"if err := q.flush(); err != nil {",
		"if PLANTED {} else if err := q.flush(); err != nil {",
	},
	{
		"an installed snapshot is not loaded", 1, "kraft/quorum/snapshot_fetch.go",
		"q.delivered = kafka.NoOffset",
		"q.delivered = kafka.NoOffset\nif PLANTED { q.delivered = id.EndOffset }",
	},
	{
		"a fetched snapshot is not synced", 1, "kraft/metalog/snapshot_fetch.go",
		"return errors.Join(f.Sync(), f.Close())",
		"if PLANTED { return f.Close() }\nreturn errors.Join(f.Sync(), f.Close())",
	},
	{
		"a crash in the installation of a snapshot is not repaired", 24, "kraft/metalog/open.go",
		"if ok && l.aheadOfLog(latest) {",
		"if !PLANTED && ok && l.aheadOfLog(latest) {",
	},
	{
		"any replica is elected", 1, "kraft/controller/election/election.go",
		"return holdsAll && t.Acceptable(replica)",
		"return (holdsAll || PLANTED) && t.Acceptable(replica)",
	},
	{
		"the ELR is never elected", 4, "kraft/controller/election/election.go",
		"len(t.isr) == 0 && slices.Contains(t.elr, replica)",
		"!PLANTED && len(t.isr) == 0 && slices.Contains(t.elr, replica)",
	},
	{
		"a broker stays eligible after a crash", 7, "kraft/controller/election/elr.go",
		"candidates = Without(Without(candidates, t.isr...), t.UncleanShutdown)",
		"if PLANTED { t.UncleanShutdown = kafka.NoBroker }\ncandidates = Without(Without(candidates, t.isr...), t.UncleanShutdown)",
	},
	{
		"the ELR outlives a full ISR", 1, "kraft/controller/election/elr.go",
		"if len(t.isr) >= t.Rules.MinISR {",
		"if !PLANTED && len(t.isr) >= t.Rules.MinISR {",
	},
	{
		"the last known leader is never elected", 1, "kraft/controller/election/election.go",
		"if t.lastKnownLeaderMayLead() {",
		"if !PLANTED && t.lastKnownLeaderMayLead() {",
	},
	{
		"every restart counts as clean", 7, "kraft/controller/broker_register.go",
		"records := a.cleanUp(record.BrokerID, clean)",
		"records := a.cleanUp(record.BrokerID, clean || PLANTED)",
	},
	{
		"a stale ISR proposal is accepted", 161, "kraft/controller/alterpartition.go",
		"case want.partitionEpoch < p.PartitionEpoch:",
		"case !PLANTED && want.partitionEpoch < p.PartitionEpoch:",
	},
	{
		"an unfenced broker gets no leaderless partition", 2, "kraft/controller/partitions.go",
		"(id == who.come || a.isActive(id))",
		"(!PLANTED && id == who.come || a.isActive(id))",
	},
	{
		"the high watermark moves below min ISR", 2, "broker/replica/isr/leader.go",
		"\tif l.BelowMinISR() {",
		"if !PLANTED && l.BelowMinISR() {",
	},
	{
		"a proposed member does not hold the high watermark", 9, "broker/replica/isr/leader.go",
		"return l.inMaximalISR(f.id) || (f.eligible() &&",
		"return l.inMaximalISR(f.id) && (!PLANTED || l.InSync(f.id)) || (!PLANTED && f.eligible() &&",
	},
	{
		"a shrink counts before it is accepted", 1, "broker/replica/isr/leader.go",
		"func (l *Leader) inMaximalISR(id kafka.BrokerID) bool {",
		"func (l *Leader) inMaximalISR(id kafka.BrokerID) bool {\nif PLANTED && l.pending != nil { return l.pending.has(id) }",
	},
	{
		"a follower joins the ISR below the high watermark", 4, "broker/replica/isr/follower.go",
		"q.Offset >= l.highWatermark &&",
		"(PLANTED || q.Offset >= l.highWatermark) &&",
	},
	{
		"a follower joins the ISR below the start of the epoch", 6, "broker/replica/isr/follower.go",
		"&& q.Offset >= l.epochStart",
		"&& (PLANTED || q.Offset >= l.epochStart)",
	},
	{
		"a failed proposal is not sent again", 9, "broker/replica/isr/proposal.go",
		"\t\tl.unsent = true",
		"l.unsent = !PLANTED",
	},
	{
		"acks=all does not wait for followers", 1, "broker/replica/produce_wait.go",
		"a.awaitFlush = a.awaitFlush &&",
		"a.awaitHigh = a.awaitHigh && !PLANTED\na.awaitFlush = a.awaitFlush &&",
	},
	{
		"a deposed leader acknowledges what waits", 1, "broker/replica/produce_wait.go",
		"\tcase code != kafka.ErrNone:\n\t\ta.refuse(code)",
		"case PLANTED && code == kafka.ErrNotLeaderOrFollower:\ncase code != kafka.ErrNone:\na.refuse(code)",
	},
	{
		"a follower takes its log end for the high watermark", 1, "broker/replica/follower.go",
		"p.raiseHighWatermarkLocked(r, min(in.HighWatermark, r.log.LogEnd()), e)",
		"if PLANTED { in.HighWatermark = r.log.LogEnd() }\np.raiseHighWatermarkLocked(r, min(in.HighWatermark, r.log.LogEnd()), e)",
	},
	{
		"a response of an earlier leader is applied", 95, "broker/replica/follower.go",
		"if f.p.following != f {",
		"if !PLANTED && f.p.following != f {",
	},
	{
		"a truncation keeps the synced offset", 15, "broker/replica/truncate.go",
		"p.flushed.Store(int64(r.log.RecoveryPoint()))",
		"if !PLANTED { p.flushed.Store(int64(r.log.RecoveryPoint())) }",
	},
	{
		"a diverging follower is served", 4, "broker/replica/fetchserver/read.go",
		"if epoch < last || end < at {",
		"if !PLANTED && (epoch < last || end < at) {",
	},
	{
		"a new follower truncates to its high watermark", 1, "broker/replica/fetcher/fetcher.go",
		"at.LastEpoch == kafka.NoLeaderEpoch &&",
		"(PLANTED || at.LastEpoch == kafka.NoLeaderEpoch) &&",
	},
	{
		"a follower truncates one batch too many", 1, "broker/replica/fetcher/response.go",
		"return replica.TruncateTo(to)",
		"if PLANTED { to = max(to-1, 0) }\nreturn replica.TruncateTo(to)",
	},
	{
		"a fetch names no last epoch", 4, "broker/replica/fetcher/request.go",
		"\t\tif q.Version >= 18 {",
		"if PLANTED { out.LastFetchedEpoch = -1 }\nif q.Version >= 18 {",
	},
	{
		"a follower behind the log start stays there", 8, "broker/replica/fetcher/out_of_range.go",
		"case p.state == listingStart && offset > p.sent.LogEnd:",
		"case !PLANTED && p.state == listingStart && offset > p.sent.LogEnd:",
	},
	{
		"a flush does not sync", 1, "storage/commitlog/flush.go",
		"return file.SyncData()",
		"if PLANTED { return nil }\nreturn file.SyncData()",
	},
	{
		"the name of a new segment is not synced", 1, "storage/commitlog/flush.go",
		"if f.newNames {",
		"if !PLANTED && f.newNames {",
	},
	{
		"a truncation keeps the recovery point", 3, "storage/commitlog/truncate.go",
		"l.recoveryPoint = min(l.recoveryPoint, o)",
		"if !PLANTED { l.recoveryPoint = min(l.recoveryPoint, o) }",
	},
	{
		"a truncation keeps the state of producers", 23, "storage/commitlog/truncate.go",
		"_, err := l.rebuildProducers(now)",
		"if PLANTED { return nil }\n_, err := l.rebuildProducers(now)",
	},
	{
		"sequences are not checked", 16, "storage/producerstate/producer.go",
		"case sequences && !p.inSequence(h):",
		"case !PLANTED && sequences && !p.inSequence(h):",
	},
}
