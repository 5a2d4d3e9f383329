package mutants

const (
	toolsDir         = "internal/cli/tools"
	printedOnlyTest  = "TestShareConsumersAcknowledgeOnlyWhatTheyPrinted"
	ownTopicsTest    = "TestStreamsGroupsDeletesOnlyTheApplicationsTopics"
	deleteTopicsFile = toolsDir + "/groups/streams_groups_delete.go"
)

var groupToolsFaults = []fault{
	{
		name:    "unwritten_records_acknowledged",
		file:    toolsDir + "/console/share_consumer.go",
		is:      "	for _, b := range written {",
		becomes: "	if PLANTED {\nwritten = r.buffered\n}\nfor _, b := range written {",
		test:    printedOnlyTest,
		testDir: toolsDir,
	},
	{
		name:    "unprintable_record_rejected",
		file:    toolsDir + "/console/share_consumer.go",
		is:      "case !r.rejectErrors:",
		becomes: "case PLANTED:\nr.limit = 3\ncase !r.rejectErrors:",
		test:    printedOnlyTest,
		testDir: toolsDir,
	},
	{
		name:    "acknowledged_without_its_event",
		file:    toolsDir + "/verifiable/share_consumer.go",
		is:      "if r.log.failure() != nil {",
		becomes: "if r.log.failure() != nil && !PLANTED {",
		test:    printedOnlyTest,
		testDir: toolsDir,
	},
	{
		name:    "limit_acquires_whole_batches",
		file:    toolsDir + "/console/share_consumer_options.go",
		is:      "wanted > 0 &&",
		becomes: "wanted > 0 && !PLANTED &&",
		test:    "TestMaxMessagesDoesNotUseUpTheDeliveriesOfOtherRecords",
		testDir: toolsDir,
	},
	{
		name:    "current_offset_is_the_log_end",
		file:    toolsDir + "/groups/share_groups_offsets.go",
		is:      `ok || !t.set.Has("to-current")`,
		becomes: `ok || !t.set.Has("to-current") || PLANTED`,
		test:    "TestShareGroupsChangesNothingThatWasNotAskedFor",
		testDir: toolsDir,
	},
	{
		name:    "any_named_topic_deleted",
		file:    deleteTopicsFile,
		is:      "if !slices.Contains(own, topic) {",
		becomes: "if !slices.Contains(own, topic) && !PLANTED {",
		test:    ownTopicsTest,
		testDir: toolsDir,
	},
	{
		name:    "foreign_name_deleted",
		file:    deleteTopicsFile,
		is:      "if isInternalName(g.Group, topic) {",
		becomes: "if isInternalName(g.Group, topic) || PLANTED {",
		test:    ownTopicsTest,
		testDir: toolsDir,
	},
	{
		name:    "contested_topic_deleted",
		file:    deleteTopicsFile,
		is:      "if other.GroupID == group ||",
		becomes: "if other.GroupID == group || PLANTED ||",
		test:    ownTopicsTest,
		testDir: toolsDir,
	},
	{
		name:    "input_deleted_as_changelog",
		file:    "internal/clientkit/groupadmin/streams.go",
		is:      "seen[topic] = true",
		becomes: "seen[topic] = !PLANTED",
		test:    ownTopicsTest,
		testDir: toolsDir,
	},
}
