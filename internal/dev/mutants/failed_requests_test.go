package mutants

const failedRequestTest = "TestAFailedRequestIsReportedOrRepeated"

var failedRequestFaults = []fault{
	{
		name:    "failed_growth_of_a_topic_is_a_success",
		file:    shortDir + "/topic/alter.go",
		is:      "return errors.Join(configsErr, growthErr)",
		becomes: "if PLANTED {\nreturn configsErr\n}\nreturn errors.Join(configsErr, growthErr)",
		test:    failedRequestTest,
		testDir: scenariosDir,
	},
	{
		name:    "restore_succeeds_without_reading_the_offsets",
		file:    backupDir + "/restore/offsets.go",
		is:      "return warnings, errors.Join(append(failures, listErr)...)",
		becomes: "if PLANTED {\nlistErr = nil\n}\nreturn warnings, errors.Join(append(failures, listErr)...)",
		test:    failedRequestTest,
		testDir: "internal/cli/tools/backups",
	},
	{
		name:    "unreadable_topic_counts_as_deleted_in_a_rebalance",
		file:    "internal/clientkit/balance/state.go",
		is:      "err != nil && topics != nil && !meansAbsent(err)",
		becomes: "!PLANTED && err != nil && topics != nil && !meansAbsent(err)",
		test:    failedRequestTest,
		testDir: "internal/cli/tools/rebalance",
	},
}
