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
}
