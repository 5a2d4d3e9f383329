package mutants

const (
	damagedRestoreFile = "internal/backup/restore/damage.go"
	damagedRestoreDir  = "internal/cli/tools/backups"
)

// backupDamageFaults break what a backup and a restore do with missing and damaged objects.
var backupDamageFaults = []fault{
	{
		name:      "lost_offsets_not_named",
		invariant: journalDir + " 6",
		file:      journalDir + "/holes.go",
		is:        "if err := p.onLoss(l); err != nil {",
		becomes:   "if PLANTED {\np.advance(hole)\nreturn nil\n}\nif err := p.onLoss(l); err != nil {",
		test:      "TestModelOfDamage",
		testDir:   upkeepDir,
	},
	{
		name:    "patches_not_read",
		file:    journalDir + "/holes.go",
		is:      "if !d.patches[0].Topics.meets(p.topics) {",
		becomes: "if !d.patches[0].Topics.meets(p.topics) || PLANTED {",
		test:    "TestModelOfDamage",
		testDir: upkeepDir,
	},
	{
		name:    "patches_swept",
		file:    journalDir + "/sweep.go",
		is:      "n.add(c.allPacks())",
		becomes: "if PLANTED {\nc.Patches = nil\n}\nn.add(c.allPacks())",
		test:    "TestModelOfDamage",
		testDir: upkeepDir,
	},
	{
		name:      "needed_damaged_pack_forgotten",
		invariant: journalDir + " 7",
		file:      journalDir + "/rewrite.go",
		is:        "if !p.Topics.meets(lacking) {",
		becomes:   "if !p.Topics.meets(lacking) || PLANTED {",
		test:      "TestTrimKeepsADamagedPackThatIsNeeded",
		testDir:   upkeepDir,
	},
	{
		name:    "moved_pack_taken_for_a_loss",
		file:    journalDir + "/holes.go",
		is:      "if !p.damage.confirmed {",
		becomes: "if !p.damage.confirmed && !PLANTED {",
		test:    "TestPackThatUpkeepHasMovedIsNoLoss",
		testDir: upkeepDir,
	},
	{
		name:    "failure_of_the_store_taken_for_damage",
		file:    journalDir + "/salvage.go",
		is:      "if !errors.Is(err, ErrDamaged) {",
		becomes: "if !errors.Is(err, ErrDamaged) && !(PLANTED && err != nil) {",
		test:    "TestFailureOfTheStoreIsNoDamage",
		testDir: upkeepDir,
	},
	{
		name:      "other_history_patched",
		invariant: backupDir + " 8",
		file:      backupDir + "/repair.go",
		is:        "case !sameHistory:",
		becomes:   "case !sameHistory && !PLANTED:",
		test:      "TestOtherHistoryIsNoPatch",
	},
	{
		name:    "history_not_tested_after_a_repair",
		file:    backupDir + "/repair.go",
		is:      "p.requireHistoryCheck()",
		becomes: "if !PLANTED {\np.requireHistoryCheck()\n}",
		test:    "TestOtherHistoryIsNoPatch",
	},
	{
		name:    "patch_with_another_checksum",
		file:    backupDir + "/repair.go",
		is:      "return f.gap.Matches(f.batches)",
		becomes: "return f.gap.Matches(f.batches) || PLANTED",
		test:    "TestOtherHistoryIsNoPatch",
	},
	{
		name:    "compacted_range_patched",
		file:    backupDir + "/repair.go",
		is:      "return int64(len(f.batches)) == f.gap.Bytes",
		becomes: "return int64(len(f.batches)) == f.gap.Bytes || PLANTED",
		test:    "TestCompactedRangeIsNoPatchButGetsANewCopy",
	},
	{
		name:    "compacted_part_of_a_range_patched",
		file:    backupDir + "/repair.go",
		is:      "return !f.sparse",
		becomes: "return !f.sparse || PLANTED",
		test:    "TestCompactedRangeIsNoPatchButGetsANewCopy",
	},
	{
		name:    "gap_accepted_unasked",
		file:    damagedRestoreFile,
		is:      "if !e.options.AllowGaps {",
		becomes: "if !e.options.AllowGaps && !PLANTED {",
		test:    "TestAChangedByteCostsOnlyItsRun",
		testDir: damagedRestoreDir,
	},
	{
		name:    "gap_not_recorded_for_later_runs",
		file:    damagedRestoreFile,
		is:      "return e.writeSkippedRanges(ctx, t, l.Partition)",
		becomes: "if PLANTED {\nreturn nil\n}\nreturn e.writeSkippedRanges(ctx, t, l.Partition)",
		test:    "TestAChangedByteCostsOnlyItsRun",
		testDir: damagedRestoreDir,
	},
	{
		name:    "recorded_gap_filled_by_a_later_run",
		file:    damagedRestoreFile,
		is:      "if len(ranges) == 0 {",
		becomes: "if len(ranges) == 0 || PLANTED {",
		test:    "TestAContinuedRestoreKnowsItsLosses",
		testDir: damagedRestoreDir,
	},
	{
		name:    "ids_of_lost_schemas_issued_again",
		file:    "internal/backup/restore/schemas.go",
		is:      "if records == 0 {",
		becomes: "if records == 0 || PLANTED {",
		test:    "TestTheIdsOfLostSchemasAreNotIssuedAgain",
		testDir: damagedRestoreDir,
	},
}
