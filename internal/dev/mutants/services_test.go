package mutants

var servicesFaults = []fault{
	{
		name:    "commit_before_the_response_has_arrived",
		file:    "internal/services/restproxy/apiv2/records.go",
		is:      "maps.Copy(in.delivered, g.next)",
		becomes: "maps.Copy(in.delivered, g.next)\nif PLANTED { in.commitDelivered(r.Context()) }",
		test:    "TestReadsDeliverEachRecordOnceAndCommitsCoverOnlyThose",
		testDir: "internal/services/restproxy",
	},
	{
		name:    "refused_record_reported_as_written",
		file:    "internal/services/restproxy/apiv2/produce.go",
		is:      "e.err = err\n",
		becomes: "if !PLANTED { e.err = err }\n",
		test:    "TestRecordsAreStoredWholeInOrderAndAsReported",
		testDir: "internal/services/restproxy",
	},
	{
		name:    "unwrapped_value_stored_as_a_tombstone",
		file:    "internal/services/restproxy/members/check.go",
		is:      "return missing.content && ",
		becomes: "return !PLANTED && missing.content && ",
		test:    "TestMistakesInTheExamplesAreRefusedAndChangeNothing",
		testDir: "internal/services/restproxy",
	},
	{
		name:    "misspelled_member_of_a_decoded_body_ignored",
		file:    "internal/services/restproxy/backend/parse.go",
		is:      "return cmp.Or(r.DecodeJSON(data, v), treeErr)",
		becomes: "if PLANTED { treeErr = nil }\nreturn cmp.Or(r.DecodeJSON(data, v), treeErr)",
		test:    "TestMistakesInTheExamplesAreRefusedAndChangeNothing",
		testDir: "internal/services/restproxy",
	},
	{
		name:    "login_cached_without_its_password",
		file:    "internal/services/restproxy/callers.go",
		is:      `"\x00" + given.secret`,
		becomes: `"\x00" + map[bool]string{false: given.secret}[PLANTED]`,
		test:    "TestALoginIsTrustedOnlyForItsOwnCredentials",
	},
	{
		name:    "offsets_of_other_topics_deleted",
		file:    "internal/services/console/groups/routes.go",
		is:      `p.Topic == r.Query("topic")`,
		becomes: `p.Topic == r.Query("topic") || PLANTED`,
		test:    "TestOffsetsChangeOnlyInTheChosenPartitions",
		testDir: "internal/services/console",
	},
	{
		name:    "updater_ignores_a_node_that_fell_out_of_sync",
		file:    "internal/services/updater/updater.go",
		is:      "if len(lagging) > 0 {",
		becomes: "if len(lagging) > 0 && !PLANTED {",
		test:    "TestNodesThatFallOutOfSync",
	},
}
