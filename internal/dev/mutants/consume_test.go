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
}
