package mutants

const backupServiceDir = "internal/services/backupservice"

var backupReportFaults = []fault{
	{
		name:    "damaged_generation_passes_verification",
		file:    backupTools + "/verify_backup.go",
		is:      "return x.Verify(",
		becomes: "if PLANTED {\n\t\treturn nil\n\t}\n\treturn x.Verify(",
		test:    "TestGenerationsOfTheLastReleaseAreListedAndVerified",
	},
	{
		name:    "verification_reads_no_records",
		file:    backupTools + "/verify_backup.go",
		is:      "ReadData: v.ReadData,",
		becomes: "ReadData: v.ReadData && !PLANTED,",
		test:    "TestVerifyBackupNamesADamagedOrMissingObject",
	},
	{
		name:    "incomplete_round_counts_as_protection",
		file:    backupServiceDir + "/report.go",
		is:      "return age(current.LastComplete, now)",
		becomes: "if PLANTED && current.LastRound.After(current.LastComplete) {\n\t\treturn age(current.LastRound, now)\n\t}\n\treturn age(current.LastComplete, now)",
		test:    "TestProblemsFollowTheStatus",
	},
	{
		name:    "topics_match_part_of_a_name",
		file:    backupServiceDir + "/config.go",
		is:      "\t\tif err == nil {",
		becomes: "\t\tif err == nil && !PLANTED {",
		test:    "TestTopicsAreChosenByWholeNames",
	},
	{
		name:    "backup_of_another_cluster_is_healthy",
		file:    "internal/clientkit/doctor/backup.go",
		is:      "!= clusterID:",
		becomes: "!= clusterID && !PLANTED:",
		test:    "TestABackupThatIsBehindOrDownIsCritical",
	},
}
