package mutants

var brokerFaults = []fault{
	{
		name:    "coordinator_marker_acknowledged_before_its_commit",
		file:    "internal/broker/replica/led.go",
		is:      "case kafka.ErrNone:",
		becomes: "case kafka.ErrNone:\nif PLANTED { return out[0].Last + 1, out[0].Last + 1, kafka.ErrNone }",
		test:    "TestWriteIsAcknowledgedWhenTheWholeISRHasItsLastRecord",
	},
	{
		name:    "follower_drops_a_log_that_the_leader_can_continue",
		file:    "internal/broker/replica/fetcher/out_of_range.go",
		is:      "offset > p.sent.LogEnd:",
		becomes: "(offset > p.sent.LogEnd || (PLANTED && offset > p.sent.LogStart)):",
		test:    "TestOutOfRangeDropsOnlyWhatTheLeaderCannotContinue",
	},
	{
		name:    "former_owner_commits_an_offset",
		file:    "internal/broker/coordinator/group/consumer_offsets.go",
		is:      "if !has || req.Generation < epoch {",
		becomes: "if (!has && !PLANTED) || req.Generation < epoch {",
		test:    "TestOnlyTheOwnerCommits",
	},
	{
		name:    "aborted_offsets_are_loaded_as_committed",
		file:    "internal/broker/coordinator/runtime/load.go",
		is:      "h.ProducerEpoch, kind == record.ControlCommit)",
		becomes: "h.ProducerEpoch, PLANTED || kind == record.ControlCommit)",
		test:    "TestLoadTellsACoreWhatItsPredecessorWasTold",
	},
	{
		name:    "stalled_follower_is_removed_from_a_majority",
		file:    "internal/broker/replica/isr/stall.go",
		is:      "return max(l.minISR, l.majority()) }",
		becomes: "if PLANTED { return l.minISR }\nreturn max(l.minISR, l.majority()) }",
		test:    "TestEarlyRemovalLeavesMinISRAndAMajority",
	},
	{
		name:    "stalled_follower_is_removed_at_min_isr",
		file:    "internal/broker/replica/isr/stall.go",
		is:      "func (l *Leader) minISRAfterRemoval() int {",
		becomes: "func (l *Leader) minISRAfterRemoval() int {\nif PLANTED { return l.majority() }\n",
		test:    "TestEarlyRemovalLeavesMinISRAndAMajority",
	},
	{
		name:    "suspect_returns_during_its_probation",
		file:    "internal/broker/replica/isr/stall.go",
		is:      "&& len(l.isr) >= l.minISRAfterRemoval()",
		becomes: "&& len(l.isr) >= l.minISRAfterRemoval() && !PLANTED",
		test:    "TestBrokerOnProbationJoinsOnlyASmallISR",
	},
	{
		name:    "suspect_stays_out_of_a_small_isr",
		file:    "internal/broker/replica/isr/stall.go",
		is:      "return l.liveness.onProbation(f.id, f.broker.Epoch) &&",
		becomes: "if PLANTED { return l.liveness.onProbation(f.id, f.broker.Epoch) }\nreturn l.liveness.onProbation(f.id, f.broker.Epoch) &&",
		test:    "TestBrokerOnProbationJoinsOnlyASmallISR",
	},
	{
		name:    "follower_at_the_same_offset_counts_as_ahead",
		file:    "internal/broker/replica/isr/stall.go",
		is:      "other.logEnd > f.logEnd",
		becomes: "(other.logEnd > f.logEnd || (PLANTED && other.logEnd == f.logEnd))",
		test:    "TestWhichFollowerHasStalled",
	},
}
