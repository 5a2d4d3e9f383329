package mutants

var clientsFaults = []fault{
	{
		name:    "commit_repeated_after_a_release",
		file:    "client/consumer_commit.go",
		is:      "m.releases == commit.releases && ctx.Err()",
		becomes: "(PLANTED || m.releases == commit.releases) && ctx.Err()",
		test:    "TestARejectedCommitIsRepeatedOnlyIfTheMemberKeptItsPartitions",
	},
	{
		name:    "unreached_records_committed_by_close",
		file:    "client/consumer_loop.go",
		is:      "!c.loop.unfinished.Load()",
		becomes: "PLANTED || !c.loop.unfinished.Load()",
		test:    "TestLastCommitCoversOnlyWhatTheLoopHasHandled",
	},
	{
		name:    "records_of_an_abandoned_read_skipped",
		file:    "internal/services/restproxy/apiv2/records.go",
		is:      "return nil, errors.Join(gone, g.rewind(g.first))",
		becomes: "if PLANTED { return nil, gone }\nreturn nil, errors.Join(gone, g.rewind(g.first))",
		test:    "TestRecordsOfAnAbandonedReadAreDeliveredAgain",
		testDir: "internal/services/restproxy",
	},
	{
		name:    "password_sent_without_TLS",
		file:    "internal/services/console/backend/session.go",
		is:      "if s.AdminTLS != nil {",
		becomes: "if s.AdminTLS != nil || PLANTED {",
		test:    "TestAUsersPasswordGoesToAdminListenersOnlyOverTLS",
	},
	{
		name:    "failed_offset_lookup_resets_the_position",
		file:    "client/consumer_position.go",
		is:      `case failures[p.TopicPartition] != nil:`,
		becomes: `case !PLANTED && failures[p.TopicPartition] != nil:`,
		test:    "TestAFailedLookUpIsNeverTakenForAMissingOffset",
	},
	{
		name:    "follower_resets_a_position",
		file:    "client/consumer_fetch.go",
		is:      `(broker != p.leader ||`,
		becomes: `((!PLANTED && broker != p.leader) ||`,
		test:    "TestOnlyTheCurrentLeaderResetsAPosition",
	},
	{
		name:    "aborted_offsets_committed",
		file:    "client/transaction_offsets.go",
		is:      `bool(how)`,
		becomes: `PLANTED || bool(how)`,
		test:    "TestRecordsAndOffsetsOfATransactionShareItsOutcome",
	},
	{
		name:    "offsets_reset_without_execute",
		file:    "internal/cli/tools/groups/consumer_groups_reset.go",
		is:      `!t.set.Has("execute")`,
		becomes: `(!PLANTED && !t.set.Has("execute"))`,
		test:    "TestAResetChangesOnlyTheNamedOffsetsAndOnlyWithExecute",
	},
}
