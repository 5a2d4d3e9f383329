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
}
