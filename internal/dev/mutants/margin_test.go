package mutants

const (
	marginTestDir = "internal/cli/tools/backups"
	fillersFile   = "internal/broker/replica/fetchserver/fillers.go"
)

var marginFaults = []fault{
	{
		name:      "unseen_offsets_are_issued_again",
		invariant: backupDir + "/restore 13",
		file:      backupDir + "/restore/copied.go",
		is:        "extent.End += t.margins[number]",
		becomes:   "if !PLANTED {\nextent.End += t.margins[number]\n}",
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
		name:    "continued_restore_adds_a_second_gap",
		file:    backupDir + "/restore/margin.go",
		is:      "endsWithGap && end >= t.issued[number]",
		becomes: "!PLANTED && endsWithGap && end >= t.issued[number]",
		test:    "TestAContinuedRestoreKeepsItsMargin",
		testDir: marginTestDir,
	},
	{
		name:      "group_with_unread_records_is_placed_at_the_end",
		invariant: backupDir + "/restore 8",
		file:      backupDir + "/restore/offsets.go",
		is:        "kafka.Offset(offset) >= lastEnd {",
		becomes:   "(PLANTED || kafka.Offset(offset) >= lastEnd) {",
		test:      "TestAGroupWithOnlyMarkersLeftIsPlacedAtTheEnd",
		testDir:   marginTestDir,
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
		is:      "isConsumer := !f.fromFollower() &&",
		becomes: "isConsumer := (PLANTED || !f.fromFollower()) &&",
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
