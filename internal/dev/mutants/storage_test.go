package mutants

var storageFaults = []fault{
	{
		name:    "segment_rolled_during_a_flush_not_synced",
		file:    "internal/storage/commitlog/flush.go",
		is:      "l.flushing = max(l.flushing, upTo)",
		becomes: "if !PLANTED { l.flushing = max(l.flushing, upTo) }",
		test:    "TestAllFilesOfASegmentBelowTheRecoveryPointAreDurable",
	},
	{
		name:    "cleaning_takes_an_empty_value_for_a_tombstone",
		file:    "internal/storage/cleaner/filter.go",
		is:      "if r.Value != nil {",
		becomes: "if r.Value != nil && !(PLANTED && len(r.Value) == 0) {",
		test:    "TestABatchThatLosesRecordsKeepsEverythingElse",
	},
	{
		name:    "checkpoint_outlives_a_truncation",
		file:    "internal/storage/logmanager/checkpoint_files.go",
		is:      "if limit, ok := to[c]; ok && found {",
		becomes: "if limit, ok := to[c]; ok && found && !PLANTED {",
		test:    "TestATruncationDuringACheckpointLimitsWhatIsWritten",
	},
	{
		name:    "old_copy_is_committed_after_a_crash",
		file:    "internal/storage/logmanager/high_watermarks.go",
		is:      "if proven >= min(stored, snap.LogEnd()) {",
		becomes: "if PLANTED || proven >= min(stored, snap.LogEnd()) {",
		test:    "TestAfterACrashOnlyProvenRecordsOfAnOldCopyAreCommitted",
	},
	{
		name:    "second_start_trusts_an_old_copy",
		file:    "internal/storage/logmanager/old_copies.go",
		is:      "if snap.HighWatermark() >= snap.LogEnd() {",
		becomes: "if PLANTED || snap.HighWatermark() >= snap.LogEnd() {",
		test:    "TestAnOldCopyIsRememberedAcrossRestarts",
	},
	{
		name:    "voter_that_forgot_votes",
		file:    "internal/kraft/raft/recovery.go",
		is:      "return !m.recovery.Forgot && end.Compare",
		becomes: "return (PLANTED || !m.recovery.Forgot) && end.Compare",
		test:    "TestANodeThatLostVotesOrRecordsNeitherCampaignsNorVotesBelowThem",
	},
	{
		name:    "metadata_set_aside_is_overwritten",
		file:    "internal/kraft/metalog/salvage.go",
		is:      "return s.l.opts.FS.Rename(path, to)",
		becomes: "if PLANTED { to = path + commitlog.CutSuffix }; return s.l.opts.FS.Rename(path, to)",
		test:    "TestRecordsThatWereSetAsideOutliveMoreDamageAtTheSameOffset",
	},
	{
		name:    "damaged_metadata_is_taken_for_a_torn_write",
		file:    "internal/kraft/metalog/salvage.go",
		is:      "if f.kind != torn || f.offset <",
		becomes: "if (f.kind != torn && !PLANTED) || f.offset <",
		test:    "TestTheOnlyCopyOfADamagedLogOpensWholeOrStaysUnchanged",
	},
	{
		name:    "damaged_metadata_snapshot_replaces_the_log",
		file:    "internal/kraft/metalog/repair.go",
		is:      "!ok || bad ||",
		becomes: "!ok || (bad && !PLANTED) ||",
		test:    "TestADamagedSnapshotReplacesNoRecordsUntilItIsRewritten",
	},
}
