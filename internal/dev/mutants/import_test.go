package mutants

const (
	importerDir = "internal/backup/importer"
	importFile  = "internal/broker/replica/import.go"

	importAtTheEnd   = "TestImportAppendsOnlyAtTheEndOfALogInRestore"
	importCommitted  = "TestEveryEndThatAnImportReportsIsCommitted"
	importNoClients  = "TestTopicInRestoreServesNoClientAndTakesNoMarker"
	importWithFaults = "TestEveryRecordArrivesOnceThroughFaultsAndRestarts"
)

var importFaults = []fault{
	{
		name:    "import_beside_the_log_end",
		file:    "internal/storage/commitlog/append_import.go",
		is:      "!= l.end {",
		becomes: "!= l.end && !PLANTED {",
		test:    importAtTheEnd,
		testDir: "internal/broker/replica",
	},
	{
		name:    "large_batch_left_out",
		file:    "internal/storage/commitlog/append_import.go",
		is:      "if len(b) > limit {",
		becomes: "if len(b) > limit && !PLANTED {",
		test:    importAtTheEnd,
		testDir: "internal/broker/replica",
	},
	{
		name:    "import_into_a_released_topic",
		file:    importFile,
		is:      "case !r.restoreInProgress():",
		becomes: "case !r.restoreInProgress() && !PLANTED:",
		test:    importAtTheEnd,
	},
	{
		name:    "import_into_a_namesake",
		file:    importFile,
		is:      "case p.id.ID != a.TopicID:",
		becomes: "case p.id.ID != a.TopicID && !PLANTED:",
		test:    importAtTheEnd,
	},
	{
		name:      "uncommitted_end_reported",
		invariant: "internal/broker/replica 12",
		file:      importFile,
		is:        "a.awaitHigh = true",
		becomes:   "a.awaitHigh = code == kafka.ErrNone || !PLANTED",
		test:      importCommitted,
	},
	{
		name:    "held_records_expire",
		file:    importFile,
		is:      "	keepAllRecords(t)",
		becomes: "	if !PLANTED { keepAllRecords(t) }",
		test:    "TestRetentionAndCompactionWaitForTheRelease",
	},
	{
		name:    "held_topic_takes_a_producer",
		file:    "internal/broker/replica/produce.go",
		is:      "if r.restoreInProgress() {",
		becomes: "if r.restoreInProgress() && !PLANTED {",
		test:    importNoClients,
	},
	{
		name:    "held_topic_takes_a_marker",
		file:    "internal/broker/replica/marker.go",
		is:      "if r.restoreInProgress() {",
		becomes: "if r.restoreInProgress() && !PLANTED {",
		test:    importNoClients,
	},
	{
		name:    "held_topic_reports_an_end",
		file:    "internal/broker/replica/offsets.go",
		is:      "if !q.whole && r.withholdsOffsets(p.id.Topic) {",
		becomes: "if !q.whole && r.withholdsOffsets(p.id.Topic) && !PLANTED {",
		test:    importNoClients,
	},
	{
		name:    "search_ends_at_a_filler",
		file:    "internal/storage/commitlog/lookup.go",
		is:      "if err != nil || hasRecords {",
		becomes: "if err != nil || hasRecords || PLANTED {",
		test:    "TestLogsWithHugeGapsAreReplicatedRecoveredAndSearched",
		testDir: "internal/broker/replica",
	},
	{
		name:    "fillers_delivered_to_share_groups",
		file:    "internal/broker/share/read.go",
		is:      "case h.IsFiller():",
		becomes: "case !PLANTED && h.IsFiller():",
		test:    "TestOffsetsOfFillersAreNotDelivered",
	},
	{
		name:    "import_without_alter",
		file:    "internal/node/api/import.go",
		is:      "case !c.mayCluster(kmsg.ACLOperationAlter):",
		becomes: "case !c.mayCluster(kmsg.ACLOperationAlter) && !PLANTED:",
		test:    "TestImportIsAuthorizedAndAudited",
	},
	{
		name:    "hole_between_imported_batches",
		file:    "internal/protocol/record/imported.go",
		is:      "if err == nil && len(batches) > 0 &&",
		becomes: "if err == nil && !PLANTED && len(batches) > 0 &&",
		test:    "TestImportRefusesMalformedBatches",
	},
	{
		name:      "first_chunk_not_trimmed",
		invariant: importerDir + " 1",
		file:      importerDir + "/queue.go",
		is:        ".BaseOffset() == q.committed {",
		becomes:   ".BaseOffset() == q.committed || PLANTED {",
		test:      "TestTheRestOfAChunkFollowsAChangeOfTheLeader",
	},
	{
		name:      "refused_batches_dropped",
		invariant: importerDir + " 2",
		file:      importerDir + "/send.go",
		is:        "return e.queue.commit(offset)",
		becomes:   "if PLANTED { offset = max(offset, e.to) }; return e.queue.commit(offset)",
		test:      importWithFaults,
	},
	{
		name:      "lost_records_accepted",
		invariant: importerDir + " 3",
		file:      importerDir + "/queue.go",
		is:        "if end < q.committed {",
		becomes:   "if end < q.committed && !PLANTED {",
		test:      "TestLostRecordsAreNotFilled",
	},
	{
		name:    "damage_gets_a_new_checksum",
		file:    importerDir + "/sequence.go",
		is:      "record.Verify(entry); err != nil {",
		becomes: "record.Verify(entry); err != nil && !PLANTED {",
		test:    "TestDamagedBatchesGetNoNewChecksum",
	},
}
