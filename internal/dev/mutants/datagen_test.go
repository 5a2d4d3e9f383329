package mutants

const datagenDir = "internal/connect/connectors/datagen"

var datagenFaults = []fault{
	{
		name:      "iteration_positions_forgotten",
		invariant: datagenDir + " 1",
		file:      datagenDir + "/offset.go",
		is:        `if stored != "" && len`,
		becomes:   `if !PLANTED && stored != "" && len`,
		test:      "TestResumesExactlyAtEachMark",
	},
	{
		name:      "stored_seed_ignored",
		invariant: datagenDir + " 1",
		file:      datagenDir + "/source.go",
		is:        `s.random.Seed(s.progress.seed)`,
		becomes:   `if !PLANTED { s.random.Seed(s.progress.seed) }`,
		test:      "TestResumesExactlyAtEachMark",
	},
	{
		name:      "mark_omits_the_last_record",
		invariant: datagenDir + " 2",
		file:      datagenDir + "/source.go",
		is:        `return batch.Mark(s.partition, s.progress.offset())`,
		becomes:   `if PLANTED { s.progress.count-- ; defer func() { s.progress.count++ }() }; return batch.Mark(s.partition, s.progress.offset())`,
		test:      "TestResumesExactlyAtEachMark",
	},
	{
		name:      "tasks_share_their_random_numbers",
		invariant: datagenDir + " 3",
		file:      datagenDir + "/source.go",
		is:        `for range s.id {`,
		becomes:   `for range s.id { if PLANTED { break }`,
		test:      "TestTasksHaveTheirOwnRecordsAndOffsets",
	},
	{
		name:      "one_iteration_too_many",
		invariant: datagenDir + " 4",
		file:      datagenDir + "/source.go",
		is:        `s.progress.count >= s.iterations`,
		becomes:   `s.progress.count >= s.iterations && !(PLANTED && s.progress.count == s.iterations)`,
		test:      "TestStopsAfterIterations",
	},
	{
		name:      "parser_error_quotes_the_file",
		invariant: datagenDir + " 5",
		file:      datagenDir + "/model.go",
		is:        `if o.HideNames {`,
		becomes:   `if o.HideNames && !PLANTED {`,
		test:      "TestErrorsAndWarningsDoNotRepeatAFile",
	},
}
