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
	{
		name:      "batch_gets_an_offset_of_the_margin",
		invariant: replicaDir + " 18",
		file:      "internal/storage/commitlog/append.go",
		is:        "if l.end < l.nextOffset() {",
		becomes:   "if l.end < l.nextOffset() && !PLANTED {",
		test:      "TestGapIsFilledByTheFirstAcceptedBatch",
		testDir:   replicaDir,
	},
	{
		name:    "marker_gets_an_offset_of_the_margin",
		file:    "internal/storage/commitlog/append_marker.go",
		is:      "if l.end < l.nextOffset() {",
		becomes: "if l.end < l.nextOffset() && !PLANTED {",
		test:    "TestGapIsFilledByAMarker",
		testDir: replicaDir,
	},
	{
		name:    "follower_joins_two_gaps_in_a_segment",
		file:    "internal/storage/commitlog/append_gap.go",
		is:      "&& h.IsFiller()",
		becomes: "&& h.IsFiller() && !PLANTED",
		test:    "TestGapBeginsASegmentOnEveryReplica",
		testDir: replicaDir,
	},
	{
		name:    "older_epoch_ends_at_the_log_start",
		file:    "internal/storage/commitlog/snapshot.go",
		is:      "&& epoch < s.epochs[0].Epoch {",
		becomes: "&& epoch < s.epochs[0].Epoch && !PLANTED {",
		test:    "TestOlderEpochsEndWithTheImportForConsumers",
		testDir: replicaDir,
	},
}
