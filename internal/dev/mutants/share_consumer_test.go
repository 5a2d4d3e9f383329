package mutants

var shareConsumerFaults = []fault{
	{
		name:    "undecoded_records_archived_as_a_gap",
		file:    "client/share_fetch.go",
		is:      "addUnseen := func(",
		becomes: "if PLANTED { intactEnd = 1 << 40 }\naddUnseen := func(",
		test:    "TestOnlyOffsetsWithoutARecordAreAcknowledgedAsGaps",
	},
	{
		name:    "record_of_another_member_returned",
		file:    "client/share_fetch.go",
		is:      "records[0].Offset <= acquired.LastOffset;",
		becomes: "(PLANTED || records[0].Offset <= acquired.LastOffset);",
		test:    "TestOnlyOffsetsWithoutARecordAreAcknowledgedAsGaps",
	},
	{
		name:    "release_sent_as_the_accept_before_it",
		file:    "client/share_session.go",
		is:      "all[i-1].kind == a.kind",
		becomes: "(PLANTED || all[i-1].kind == a.kind)",
		test:    "TestShareConsumer",
	},
	{
		name:    "missing_result_taken_for_a_confirmation",
		file:    "client/share_session.go",
		is:      "if !found {",
		becomes: "if !found && !PLANTED {",
		test:    "TestShareConsumer",
	},
	{
		name:    "late_acknowledgement_applied_to_the_next_delivery",
		file:    "client/share_record.go",
		is:      "case now.After(r.expires):",
		becomes: "case !PLANTED && now.After(r.expires):",
		test:    "TestShareConsumer",
	},
	{
		name:    "acknowledgement_sent_in_a_later_session",
		file:    "client/share_record.go",
		is:      "case r.generation != r.session.generation:",
		becomes: "case !PLANTED && r.generation != r.session.generation:",
		test:    "TestShareConsumer",
	},
}
