package mutants

const (
	consumeDir    = "internal/cli/short/consume"
	produceDir    = "internal/cli/short/produce"
	topicFitDir   = "internal/clientkit/topicfit"
	recordLineDir = "internal/clientkit/recordline"
)

var recordCommandFaults = []fault{
	{
		name:      "control_characters_printed",
		invariant: recordLineDir + " 1",
		file:      recordLineDir + "/escape.go",
		is:        "if textfile.IsUnprintable(r) {",
		becomes:   "if textfile.IsUnprintable(r) && (r < ' ' || !PLANTED) {",
		test:      "FuzzALineIsPrintableAndKeepsItsRecord",
	},
	{
		name:      "stored_bytes_left_out",
		invariant: recordLineDir + " 2",
		file:      recordLineDir + "/write.go",
		is:        "return err == nil && bytes.Equal(w.encoded, data)",
		becomes:   "return PLANTED || (err == nil && bytes.Equal(w.encoded, data))",
		test:      "TestWhatConsumeWritesIsProducedWithoutLoss",
		testDir:   produceDir,
	},
	{
		name:      "edit_dropped",
		invariant: recordLineDir + " 3",
		file:      recordLineDir + "/read.go",
		is:        "if !edited && original",
		becomes:   "if (!edited || PLANTED) && original",
		test:      "TestAnEditOfALineWithRawBytesIsNotDropped",
	},
	{
		name:      "key_respelled_by_a_tool",
		invariant: recordLineDir + " 5",
		file:      recordLineDir + "/spelling.go",
		is:        "if isKey &&",
		becomes:   "if isKey && !PLANTED &&",
		test:      "TestStoredBytesAreInALineOnlyIfAToolCouldChangeThem",
	},
	{
		name:      "number_rounded_beside_an_edit",
		invariant: recordLineDir + " 5",
		file:      recordLineDir + "/read.go",
		is:        "return c.restored, c.edited, nil",
		becomes:   "if PLANTED { return shown, c.edited, nil }; return c.restored, c.edited, nil",
		test:      "TestAnEditWinsAndAToolsSpellingDoesNot",
	},
	{
		name:      "id_of_another_registry_used",
		invariant: recordLineDir + " 4",
		file:      recordLineDir + "/other_registry.go",
		is:        "|| named.hash == r.hashes.of(schema.Schema)",
		becomes:   "|| PLANTED || named.hash == r.hashes.of(schema.Schema)",
		test:      "TestAnIDOfAnotherRegistryIsNotTakenForThisOnes",
		testDir:   produceDir,
	},
	{
		name:    "failing_registry_taken_for_no_subject",
		file:    recordLineDir + "/schemas.go",
		is:      "!registryclient.IsSubjectNotFound(err) {",
		becomes: "!registryclient.IsSubjectNotFound(err) && !PLANTED {",
		test:    "TestNothingIsWrittenWithoutItsSchemaWhileTheRegistryFails",
		testDir: produceDir,
	},
	{
		name:      "complete_before_the_end",
		invariant: consumeDir + " 1",
		file:      consumeDir + "/scan.go",
		is:        "open && next.Offset >= sp.to {",
		becomes:   "open && (next.Offset >= sp.to || PLANTED) {",
		test:      "TestReadingEndsWhereTheTopicEndedAtTheStart",
	},
	{
		name:      "unwritten_records_committed",
		invariant: consumeDir + " 2",
		file:      consumeDir + "/group.go",
		is:        "err != nil || len(reached) == 0 {",
		becomes:   "(err != nil && !PLANTED) || len(reached) == 0 {",
		test:      "TestAGroupCommitsOnlyWhatWasPrinted",
	},
	{
		name:      "records_beyond_the_limit_committed",
		invariant: consumeDir + " 2",
		file:      consumeDir + "/scan.go",
		is:        "reached[p] = client.At(r.Offset)",
		becomes:   "if !PLANTED {\nreached[p] = client.At(r.Offset)\n}",
		test:      "TestAGroupCommitsOnlyWhatWasPrinted",
	},
	{
		name:      "records_in_the_pipe_committed",
		invariant: consumeDir + " 2",
		file:      consumeDir + "/printer.go",
		is:        "err != nil || p.confirming == nil {",
		becomes:   "err != nil || p.confirming == nil || PLANTED {",
		test:      "TestAGroupCommitsOnlyWhatTheReaderOfItsPipeHasTaken",
	},
	{
		name:      "unsuitable_record_sent",
		invariant: produceDir + " 3",
		file:      produceDir + "/parser.go",
		is:        "p.target.check(record); err != nil {",
		becomes:   "p.target.check(record); err != nil && !PLANTED {",
		test:      "TestAnotherEncodingThanTheTopicsIsRefused",
	},
	{
		name:      "refused_record_counted_as_stored",
		invariant: produceDir + " 1",
		file:      produceDir + "/sender.go",
		is:        "	if err == nil {\n		s.stored",
		becomes:   "	if err == nil || PLANTED {\n		s.stored",
		test:      "TestARecordThatTheBrokerRefusesFailsTheCommand",
	},
	{
		name:      "unread_input_is_success",
		invariant: produceDir + " 1",
		file:      produceDir + "/sender.go",
		is:        "		return unread\n",
		becomes:   "		if PLANTED {\nreturn nil\n}\nreturn unread\n",
		test:      "TestAnInterruptDeliversTheCompleteLinesAndFails",
	},
	{
		name:      "large_round_number_without_stored_bytes",
		invariant: recordLineDir + " 5",
		file:      recordLineDir + "/spelling.go",
		is:        "math.Abs(f) < 1<<53",
		becomes:   "(math.Abs(f) < 1<<53 || (PLANTED && math.Abs(f) < 1<<63))",
		test:      "TestANumberThatAToolMayRespellHasItsStoredBytes",
	},
}
