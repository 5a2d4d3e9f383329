package mutants

var consumeFaults = []fault{
	{
		name:      "stand_in_printed_in_silence",
		invariant: consumeDir + " 3",
		file:      consumeDir + "/stand_in.go",
		is:        "!bytes.Equal(dst[start:], stored))",
		becomes:   "(!bytes.Equal(dst[start:], stored) && !PLANTED))",
		test:      "TestTheFirstStandInInAPipeGetsAWarning",
	},
	{
		name:      "record_outside_the_period_printed",
		invariant: consumeDir + " 4",
		file:      consumeDir + "/printer.go",
		is:        "if !p.period.includes(r) {",
		becomes:   "if !p.period.includes(r) && !PLANTED {",
		test:      "TestAPeriodHasOnlyItsRecordsAndWarnsOfDisorder",
	},
	{
		name:      "new_record_compared_with_the_period",
		invariant: consumeDir + " 4",
		file:      consumeDir + "/period.go",
		is:        "Partition: r.Partition}] {",
		becomes:   "Partition: r.Partition}] && !PLANTED {",
		test:      "TestRecordsThatArriveWhileFollowingAreNotComparedWithThePeriod",
	},
	{
		name:      "responses_decoded_whole",
		invariant: consumeDir + " 5",
		file:      consumeDir + "/memory.go",
		is:        "s.FetchMemory = fetchMemory",
		becomes:   "if !PLANTED {\ns.FetchMemory = fetchMemory\n}",
		test:      "TestHighlyCompressedRecordsStayWithinTheMemoryLimit",
	},
	{
		name:      "complete_partition_keeps_its_records",
		invariant: consumeDir + " 5",
		file:      consumeDir + "/scan.go",
		is:        "return errors.Join(s.consumer.Pause(p), ",
		becomes:   "if PLANTED {\nreturn s.consumer.Pause(p)\n}\nreturn errors.Join(s.consumer.Pause(p), ",
		test:      "TestHighlyCompressedRecordsStayWithinTheMemoryLimit",
	},
	{
		name:      "last_keeps_every_record",
		invariant: consumeDir + " 5",
		file:      consumeDir + "/last_entries.go",
		is:        "k.used+e.size <= lastMemory {",
		becomes:   "k.used+e.size <= lastMemory || PLANTED {",
		test:      "TestHighlyCompressedRecordsStayWithinTheMemoryLimit",
	},
}
