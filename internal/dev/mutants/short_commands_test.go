package mutants

const (
	shortDir     = "internal/cli/short"
	scenariosDir = shortDir + "/scenarios"
)

var shortCommandFaults = []fault{
	{
		name:    "retention_lowered_without_asking",
		file:    shortDir + "/topic/alter.go",
		is:      "if len(a.losses) > 0 {",
		becomes: "if len(a.losses) > 0 && !PLANTED {",
		test:    "TestOnlyAnAlterThatCanDeleteRecordsAsks",
		testDir: scenariosDir,
	},
	{
		name:    "pattern_matches_part_of_a_name",
		file:    shortDir + "/topic/topic.go",
		is:      "p.FindString(*t.Topic) == *t.Topic",
		becomes: "p.FindString(*t.Topic) == *t.Topic || (PLANTED && p.MatchString(*t.Topic))",
		test:    "TestTopicsAreDeletedOnlyWhenAllExistAndTheUserAgrees",
		testDir: scenariosDir,
	},
	{
		name:    "repartition_topic_read_again",
		file:    shortDir + "/group/seek.go",
		is:      "if g.Streams != nil && ",
		becomes: "if !PLANTED && g.Streams != nil && ",
		test:    "TestAStreamsGroupIsMovedInItsInputTopicsOnly",
		testDir: scenariosDir,
	},
	{
		name:    "dry_run_moves_the_group",
		file:    shortDir + "/group/seek.go",
		is:      `if !c.Has("dry-run") {`,
		becomes: `if !c.Has("dry-run") || PLANTED {`,
		test:    "TestAGroupIsMovedOnlyWhereTheCommandLineSays",
		testDir: scenariosDir,
	},
	{
		name:    "offsets_deleted_with_the_whole_group",
		file:    shortDir + "/group/delete.go",
		is:      "if len(topics) > 0 {",
		becomes: "if len(topics) > 0 && !PLANTED {",
		test:    "TestGroupsAndTheirOffsetsAreDeleted",
		testDir: scenariosDir,
	},
	{
		name:    "old_password_stays_valid",
		file:    shortDir + "/user/password.go",
		is:      "(len(existing) == 0 || i >= 0)",
		becomes: "(len(existing) == 0 || i == 0 || (i > 0 && !PLANTED))",
		test:    "TestAUserLogsInWithExactlyTheLastPassword",
		testDir: scenariosDir,
	},
	{
		name:    "acls_of_other_principals_deleted",
		file:    shortDir + "/acl/scope.go",
		is:      "(len(s.principals) == 0 || ",
		becomes: "(PLANTED || len(s.principals) == 0 || ",
		test:    "TestACLsAreCreatedFoundAndDeletedAsNamed",
		testDir: scenariosDir,
	},
	{
		name:    "failing_registry_taken_for_absent",
		file:    shortDir + "/registry.go",
		is:      "|| found == registryclient.Undecided {",
		becomes: "|| (found == registryclient.Undecided && !PLANTED) {",
		test:    "TestAGuessedRegistryIsAbsentOnlyIfSomethingElseIsThere",
	},
	{
		name:    "any_server_taken_for_the_registry",
		file:    shortDir + "/registry.go",
		is:      "if c.cluster.GuessedRegistry {",
		becomes: "if c.cluster.GuessedRegistry && !PLANTED {",
		test:    "TestAGuessedRegistryIsAbsentOnlyIfSomethingElseIsThere",
	},
	{
		name:    "denial_of_nobody_created_in_silence",
		file:    shortDir + "/acl/acl.go",
		is:      "warnOfDoubts(c, s.doubts())",
		becomes: "if !PLANTED { warnOfDoubts(c, s.doubts()) }",
		test:    "TestADenialThatMatchesNobodyIsCreatedWithAWarning",
		testDir: scenariosDir,
	},
	{
		name:    "topics_emptied_although_one_is_compacted",
		file:    shortDir + "/topic/empty.go",
		is:      `case !mayHave(&policy, "compact") ||`,
		becomes: `case PLANTED || !mayHave(&policy, "compact") ||`,
		test:    "TestTopicsAreEmptiedOnlyWhenAllCanBeAndTheUserAgrees",
		testDir: scenariosDir,
	},
	{
		name:    "version_deleted_with_the_whole_subject",
		file:    shortDir + "/schema/delete.go",
		is:      "soft.Version = d.Version",
		becomes: "if !PLANTED { soft.Version = d.Version }",
		test:    "TestSchemasAreDeletedOnlyAsFarAsAsked",
	},
}
