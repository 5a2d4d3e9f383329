package mutants

const (
	consumeDir    = "internal/cli/short/consume"
	produceDir    = "internal/cli/short/produce"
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
		is:        "!isSameJSON(again, d.shown) {",
		becomes:   "!isSameJSON(again, d.shown) && !PLANTED {",
		test:      "TestAnEditOfALineWithRawBytesIsNotDropped",
	},
	{
		name:      "id_of_another_registry_used",
		invariant: recordLineDir + " 4",
		file:      recordLineDir + "/schemas.go",
		is:        "d.schemaHash != r.hashes.of(codec.Schema)",
		becomes:   "d.schemaHash != r.hashes.of(codec.Schema) && !PLANTED",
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
}
