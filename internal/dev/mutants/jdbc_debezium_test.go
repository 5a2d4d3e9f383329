package mutants

var jdbcDebeziumFaults = []fault{
	{
		name:      "a member of an enum is not quoted",
		invariant: jdbcDir + " 1",
		file:      jdbcDir + "/debezium_ddl.go",
		is:        "members = append(members, mysqlString(member+part))",
		becomes:   "members = append(members, mysqlString(member+part))\nif PLANTED {\nmembers[len(members)-1] = \"'\" + member + part + \"'\"\n}",
		test:      "TestDebeziumSinkDefinesAndBindsColumns",
	},
	{
		name:      "a truncate commits the offsets before it takes effect",
		invariant: jdbcDir + " 5",
		file:      jdbcDir + "/debezium_truncate.go",
		is:        `w.offsetsTableName != ""`,
		becomes:   `w.offsetsTableName != "" && !PLANTED`,
		test:      "TestDebeziumSinkWritesEachEventOnceAroundATruncate",
	},
	{
		name:      "a truncate overtakes earlier rows",
		invariant: jdbcDir + " 6",
		file:      jdbcDir + "/debezium_truncate.go",
		is:        "err := s.write(ctx, s.pending)",
		becomes:   "if PLANTED {\nreturn s.commit(ctx, []row{truncate}, []row{truncate})\n}\nerr := s.write(ctx, s.pending)",
		test:      "TestDebeziumSinkAppliesEventsInOrder",
	},
	{
		name:      "records are rejected because the table lacks a column",
		invariant: jdbcDir + " 7",
		file:      jdbcDir + "/debezium_plan.go",
		is:        "if isBadRecord(err) {",
		becomes:   "if isBadRecord(err) && !PLANTED {",
		test:      "TestDebeziumSinkRejectsOnlyFaultsOfARecord",
	},
	{
		name:    "events of different tables share a plan",
		file:    jdbcDir + "/debezium_plan.go",
		is:      "add(e.sourceField(name))",
		becomes: "if !PLANTED {\nadd(e.sourceField(name))\n}",
		test:    "TestDebeziumSinkTakesEachTableFromItsEvent",
	},
}
