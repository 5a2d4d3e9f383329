package mutants

const (
	readerDir  = "internal/remotelog/reader"
	headerBits = "TestNoFlippedBitOfAHeaderGivesWrongRecords"
)

var remoteReadFaults = []fault{
	{
		name:      "remote_batch_not_verified",
		invariant: readerDir + " 1",
		file:      readerDir + "/batches.go",
		is:        "position+h.Size]); err != nil {",
		becomes:   "position+h.Size]); err != nil && !PLANTED {",
		test:      "TestRecordsAfterDamageCanBeRead",
	},
	{
		name:    "remote_leader_epoch_not_checked",
		file:    readerDir + "/batches.go",
		is:      "known && h.LeaderEpoch != want",
		becomes: "!PLANTED && known && h.LeaderEpoch != want",
		test:    headerBits,
	},
	{
		name:    "remote_offset_after_a_gap_not_confirmed",
		file:    readerDir + "/batches.go",
		is:      "if err != nil || following.BaseOffset <= h.LastOffset() {",
		becomes: "if !PLANTED && (err != nil || following.BaseOffset <= h.LastOffset()) {",
		test:    headerBits,
	},
	{
		name:      "remote_offset_index_trusted",
		invariant: readerDir + " 2",
		file:      readerDir + "/batches.go",
		is:        "if h.LastOffset() == c.start.offset {",
		becomes:   "if PLANTED || h.LastOffset() == c.start.offset {",
		test:      headerBits,
	},
	{
		name:      "remote_segment_served_beyond_the_shared_history",
		invariant: readerDir + " 3",
		file:      readerDir + "/read.go",
		is:        "if o < meta.Start || o >= s.end {",
		becomes:   "if PLANTED { s.end = meta.Last + 1 }; if o < meta.Start || o >= s.end {",
		test:      "TestOnlyTheSharedPartOfASegmentIsServed",
	},
	{
		name:      "remote_memory_freed_under_a_response",
		invariant: readerDir + " 4",
		file:      readerDir + "/memory.go",
		is:        "if b.holds > 0 {",
		becomes:   "if b.holds > 0 && !PLANTED {",
		test:      "TestALoanKeepsItsBytesAndIsRecalledOnlyIfOthersWait",
	},
	{
		name:      "unread_remote_block_evicted",
		invariant: readerDir + " 5",
		file:      readerDir + "/memory.go",
		is:        "r.now.Sub(b.used) >= lease;",
		becomes:   "(PLANTED || r.now.Sub(b.used) >= lease);",
		test:      "TestUnreadBlocksAreSafeForALeaseAndNoLonger",
	},
	{
		name:    "abort_in_a_later_remote_segment_missed",
		file:    readerDir + "/aborted.go",
		is:      "n > 0 && a.own[n-1].LastStableOffset >= upTo {",
		becomes: "n > 0 && (PLANTED || a.own[n-1].LastStableOffset >= upTo) {",
		test:    "TestEachReadListsTheTransactionsThatOverlapIt",
	},
	{
		name:    "aborts_of_another_history_reused",
		file:    readerDir + "/aborted.go",
		is:      "epoch == known.epoch {",
		becomes: "PLANTED || epoch == known.epoch {",
		test:    "TestAnAbortOfAnotherHistoryIsNotListed",
	},
	{
		name:    "remote_transaction_index_trusted",
		file:    readerDir + "/aborted.go",
		is:      "if listed != o.aborted {",
		becomes: "if listed != o.aborted && !PLANTED {",
		test:    "TestAWrongTransactionIndexStopsOnlyReadersOfCommittedRecords",
	},
	{
		name:    "remote_search_returns_a_deleted_offset",
		file:    readerDir + "/search.go",
		is:      "if w.Offset() < s.from ||",
		becomes: "if (w.Offset() < s.from && !PLANTED) ||",
		test:    "TestSearchesAgreeWithAScanFromTheLogStart",
	},
	{
		name:    "remote_time_index_trusted",
		file:    readerDir + "/search.go",
		is:      "|| !e.matches(mustHeader(data)) {",
		becomes: "|| (!PLANTED && !e.matches(mustHeader(data))) {",
		test:    "TestASearchDownloadsOneBlockAndDoesNotTrustTheTimeIndex",
	},
	{
		name:    "local_abort_of_remote_records_missed",
		file:    "internal/broker/replica/fetch_remote.go",
		is:      "if records.AbortsFrom != kafka.NoOffset {",
		becomes: "if records.AbortsFrom != kafka.NoOffset && !PLANTED {",
		test:    "TestACommittedRemoteReadListsRemoteAndLocalAborts",
	},
	{
		name:    "failing_bucket_is_out_of_range",
		file:    "internal/broker/replica/fetch_remote.go",
		is:      "e.outage = kafka.ErrKafkaStorageError",
		becomes: "e.outage = kafka.ErrKafkaStorageError; if PLANTED { e.outage = kafka.ErrOffsetOutOfRange }",
		test:    "TestAFailingBucketOrCatalogGivesARetriableErrorAfterTheWait",
	},
	{
		name:    "hanging_bucket_delays_local_partitions",
		file:    "internal/broker/replica/fetch_remote.go",
		is:      "&& int(r.remoteWaits) == f.session.Len()",
		becomes: "&& (PLANTED || int(r.remoteWaits) == f.session.Len())",
		test:    "TestAHangingBucketDoesNotDelayLocalPartitions",
	},
	{
		name:    "failed_remote_search_falls_back_to_the_local_log",
		file:    "internal/broker/replica/offsets_remote.go",
		is:      "\tcase err != nil:\n",
		becomes: "\tcase err != nil && !(PLANTED && !errors.Is(err, remotelog.ErrPending)):\n",
		test:    "TestASearchGivesAnErrorAndNeverALocalOffsetInstead",
	},
}
