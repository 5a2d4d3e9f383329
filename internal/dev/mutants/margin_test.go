package mutants

const (
	marginTestDir = "internal/cli/tools/backups"
	fillersFile   = "internal/broker/replica/fetchserver/fillers.go"
)

var marginFaults = []fault{
	{
		name:      "unseen_offsets_are_issued_again",
		invariant: backupDir + "/restore 13",
		file:      backupDir + "/restore/margin.go",
		is:        "t.Margin = int64(margin)",
		becomes:   "if !PLANTED {\nt.Margin = int64(margin)\n}",
		test:      "TestAReaderWithItsOwnOffsetSkipsNoNewRecord",
		testDir:   marginTestDir,
	},
	{
		name:    "margin_ignores_the_rate",
		file:    backupDir + "/restore/rate.go",
		is:      "if before.Number == last.Number {",
		becomes: "if before.Number == last.Number || PLANTED {",
		test:    "TestTheMarginFollowsTheRateAndTheUnseenTime",
		testDir: marginTestDir,
	},
	{
		name:    "pending_margin_is_lost_by_a_backup",
		file:    backupDir + "/restore/margin.go",
		is:      "return offsetgap.Decode(kafka.UUID(id),",
		becomes: "if PLANTED {\nreturn nil\n}\nreturn offsetgap.Decode(kafka.UUID(id),",
		test:    "TestAPendingMarginSurvivesTheNextRestoreAndAPlannedMove",
		testDir: marginTestDir,
	},
	{
		name:    "margin_hides_stale_state_of_streams",
		file:    backupDir + "/restore/margin.go",
		is:      "&& !isInternal(named)",
		becomes: "&& (!isInternal(named) || PLANTED)",
		test:    "TestSomeTopicsGetNoMargin",
		testDir: marginTestDir,
	},
	{
		name:    "kafka_go_gets_a_lone_filler",
		file:    fillersFile,
		is:      "|| f.Request.Version <= lastVersionWithoutLoneFillers",
		becomes: "|| (!PLANTED && f.Request.Version <= lastVersionWithoutLoneFillers)",
		test:    "TestOldConsumersWaitAtAFillerThatEndsTheLog",
	},
	{
		name:    "follower_does_not_get_fillers",
		file:    fillersFile,
		is:      "return !f.fromFollower() && !f.comparing() &&",
		becomes: "return (PLANTED || !f.fromFollower()) && !f.comparing() &&",
		test:    "TestOldConsumersWaitAtAFillerThatEndsTheLog",
	},
	{
		name:    "remote_filler_is_not_skipped",
		file:    fillersFile,
		is:      "hasOtherSize := slice.FirstSize != 0 &&",
		becomes: "hasOtherSize := (PLANTED || slice.FirstSize != 0) &&",
		test:    "TestAnOldConsumerGetsPastAMarginInRemoteStorage",
		testDir: marginTestDir,
	},
}
