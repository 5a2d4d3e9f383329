package mutants

var readableFaults = []fault{
	{
		name:      "part_of_a_load_is_readable",
		invariant: "internal/backup/standby 10",
		file:      "internal/backup/standby/readable.go",
		is:        "return !p.wasLoaded }",
		becomes:   "return !p.wasLoaded && !PLANTED }",
		test:      "TestATopicIsReadableOnlyAfterItsLoad",
	},
	{
		name:      "topic_is_readable_without_its_acls",
		invariant: "internal/backup/standby 10",
		file:      "internal/backup/standby/readable.go",
		is:        "if unprotected[t] {",
		becomes:   "if unprotected[t] && !PLANTED {",
		test:      "TestATopicIsReadableOnlyWithItsACLs",
	},
	{
		name:    "changelog_is_readable",
		file:    "internal/backup/standby/readable.go",
		is:      "|| isInternal(saved) ||",
		becomes: "|| (isInternal(saved) && !PLANTED) ||",
		test:    "TestInternalAndUncopiedTopicsStayClosed",
	},
	{
		name:    "reset_leaves_a_topic_readable",
		file:    "internal/kraft/controller/topics_reset.go",
		is:      "; readable {",
		becomes: "; readable && !PLANTED {",
		test:    "TestFirstEpochChangesOnlyWithTheLeaderEpoch",
	},
	{
		name:    "client_deletes_from_a_followed_topic",
		file:    "internal/node/api/deleterecords.go",
		is:      "return !c.isFromImporter()",
		becomes: "return !c.isFromImporter() && !PLANTED",
		test:    "TestOnlyAnImporterDeletesRecordsOfAFollowedTopic",
	},
}
