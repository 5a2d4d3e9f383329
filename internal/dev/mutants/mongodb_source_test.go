package mutants

const (
	mongoConnDir   = "internal/connect/drivers/mongoconn"
	mongoSourceDir = "internal/connect/connectors/mongodb/source"
)

var mongoSourceFaults = []fault{
	{
		name:      "token_within_a_large_event",
		invariant: mongoConnDir + " 1",
		file:      mongoConnDir + "/stream.go",
		is:        "&& !s.joiner.incomplete() {",
		becomes:   "&& (!s.joiner.incomplete() || PLANTED) {",
		test:      "TestEveryTokenResumesWithTheRemainingEvents",
	},
	{
		name:      "present_after_an_invalidate_event",
		invariant: mongoConnDir + " 2",
		file:      mongoConnDir + "/stream.go",
		is:        "o.After = slices.Clone(s.token)",
		becomes:   "o.After = slices.Clone(s.token)\nif PLANTED && s.cursor != nil {\no.After = nil\n}",
		test:      "TestEveryTokenResumesWithTheRemainingEvents",
	},
	{
		name:      "password_in_an_error",
		invariant: mongoConnDir + " 3",
		file:      mongoConnDir + "/errors.go",
		is:        "if Classify(err) == Transient {",
		becomes:   "if PLANTED && Classify(err) == Transient {\nreturn err\n} else if Classify(err) == Transient {",
		test:      "TestErrorsAreClassifiedAndHidePasswords",
	},
	{
		name:      "late_response_trusted",
		invariant: mongoConnDir + " 4",
		file:      mongoConnDir + "/gap.go",
		is:        "case !s.late():",
		becomes:   "case !s.late() || PLANTED:",
		test:      "TestAGapNeverSkipsChanges",
	},
	{
		name:      "second_late_response_trusted",
		invariant: mongoConnDir + " 4",
		file:      mongoConnDir + "/gap.go",
		is:        "err := s.confirm(ctx); err != nil {",
		becomes:   "err := s.confirm(ctx); err != nil && !PLANTED {",
		test:      "TestAGapNeverSkipsChanges",
	},
	{
		name:      "slow_stream_reopened_without_end",
		invariant: mongoConnDir + " 4",
		file:      mongoConnDir + "/gap.go",
		is:        "case !s.reopened:",
		becomes:   "case !s.reopened || PLANTED:",
		test:      "TestSlowResponsesAdvanceAndTimelyOnesKeepTheCursor",
	},
	{
		name:      "mark_passes_an_event",
		invariant: mongoSourceDir + " 1",
		file:      mongoSourceDir + "/source.go",
		is:        "if event == nil {\n\t\t\tbreak",
		becomes:   "if event == nil || (PLANTED && s.emitter.added > before) {\n\t\t\tbreak",
		test:      "TestResumesAtEveryMark",
	},
	{
		name:      "start_not_committed",
		invariant: mongoSourceDir + " 2",
		file:      mongoSourceDir + "/source.go",
		is:        "return batch.Commit()",
		becomes:   "if PLANTED {\nreturn nil\n}\nreturn batch.Commit()",
		test:      "TestTheStartIsCommittedAtOnce",
	},
	{
		name:      "repeated_copy_takes_a_new_start",
		invariant: mongoSourceDir + " 3",
		file:      mongoSourceDir + "/offset.go",
		is:        `if !field(o.token, "copyingData").IsZero() {`,
		becomes:   `if !field(o.token, "copyingData").IsZero() || (PLANTED && o.copying) {`,
		test:      "TestAnInterruptedCopyIsRepeatedAndKeepsItsStart",
	},
	{
		name:      "interrupted_copy_counts_as_complete",
		invariant: mongoSourceDir + " 4",
		file:      mongoSourceDir + "/offset.go",
		is:        "if o.copying {",
		becomes:   "if o.copying && !PLANTED {",
		test:      "TestAnInterruptedCopyIsRepeatedAndKeepsItsStart",
	},
	{
		name:      "lost_history_tolerated",
		invariant: mongoSourceDir + " 5",
		file:      mongoSourceDir + "/source.go",
		is:        "if s.onHistoryLost != modeCopy {",
		becomes:   "if PLANTED && s.errors.tolerance == \"all\" {\ns.closeReaders()\ns.offset = offset{}\nreturn nil\n}\nif s.onHistoryLost != modeCopy {",
		test:      "TestLostHistoryFailsTheTaskOrStartsACopy",
	},
	{
		name:      "other_hosts_start_from_the_present",
		invariant: mongoSourceDir + " 6",
		file:      mongoSourceDir + "/offset.go",
		is:        "if len(others) > 0 {",
		becomes:   "if len(others) > 0 && !PLANTED {",
		test:      "TestOtherHostsDoNotStartFromThePresent",
	},
	{
		name:      "unconvertible_event_skipped",
		invariant: mongoSourceDir + " 7",
		file:      mongoSourceDir + "/record.go",
		is:        `case e.errors.tolerance != "all":`,
		becomes:   `case e.errors.tolerance != "all" && !PLANTED:`,
		test:      "TestEventsThatDoNotFitAreSkippedOnlyIfTolerated",
	},
}
