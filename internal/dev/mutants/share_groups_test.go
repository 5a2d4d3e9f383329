package mutants

const (
	groupCoreDir    = "internal/broker/coordinator/group"
	shareGroupDir   = "internal/broker/coordinator/sharegroup"
	shareOffsetsDir = "internal/broker/coordinator/shareoffsets"
)

var shareGroupFaults = []fault{
	{
		name:      "record_changes_a_member_in_place",
		invariant: shareGroupDir + " 1",
		file:      shareGroupDir + "/apply.go",
		is:        "	m := *old\n",
		becomes:   "	if PLANTED {\n return old\n }\n m := *old\n",
		test:      "TestShareGroupAfterRandomHistories",
		testDir:   groupCoreDir,
	},
	{
		name:      "initializing_partitions_are_assigned",
		invariant: shareGroupDir + " 2",
		file:      shareGroupDir + "/target.go",
		is:        "	var list []Topic\n",
		becomes:   "	var list []Topic\n if PLANTED {\n return g.Partitions.All()\n }\n",
		test:      "TestSharePartitionIsAssignedOnlyOnceInitialized",
		testDir:   groupCoreDir,
	},
	{
		name:      "initialized_partitions_start_no_epoch",
		invariant: shareGroupDir + " 2",
		file:      groupCoreDir + "/share.go",
		is:        "d.HasUnassigned(op.topics):",
		becomes:   "d.HasUnassigned(op.topics) && !PLANTED:",
		test:      "TestShareGroupAfterRandomHistories",
	},
	{
		name:      "member_gets_a_partition_twice",
		invariant: shareGroupDir + " 2",
		file:      shareGroupDir + "/simple.go",
		is:        "return sharing == 1 ||",
		becomes:   "return sharing == 1 || PLANTED ||",
		test:      "TestEqualSubscriptionsAreBalancedAndStay",
	},
	{
		name:      "assignment_before_its_member_is_dropped",
		invariant: shareGroupDir + " 3",
		file:      shareGroupDir + "/apply.go",
		is:        "if v == nil && old == nil {",
		becomes:   "if (v == nil || PLANTED) && old == nil {",
		test:      "TestShareGroupAfterRandomHistories",
		testDir:   groupCoreDir,
	},
	{
		name:    "member_stays_forever_after_a_refused_removal",
		file:    groupCoreDir + "/share_session.go",
		is:      "case exists && (s == nil || !s.timeout.armed):",
		becomes: "case exists && (s == nil || !s.timeout.armed) && !PLANTED:",
		test:    "TestShareSessionsExpire",
	},
	{
		name:    "late_end_revives_deleted_state",
		file:    groupCoreDir + "/share_partitions.go",
		is:      "len(awaited) > 0 {",
		becomes: "len(awaited) > 0 || PLANTED {\n if PLANTED {\n awaited = stored\n }",
		test:    "TestLateEndOfInitializationDoesNotReviveDeletedState",
	},
	{
		name:      "changes_of_a_group_overlap",
		invariant: shareOffsetsDir + " 1",
		file:      shareOffsetsDir + "/coordinator.go",
		is:        "if !active {",
		becomes:   "if !active || PLANTED {",
		test:      "TestMemberThatJoinsDuringADeletionGetsNewState",
	},
	{
		name:      "group_is_deleted_with_state",
		invariant: shareOffsetsDir + " 2",
		file:      groupCoreDir + "/share_partitions.go",
		is:        "len(g.Partitions.Gone(c.topics())):",
		becomes:   "len(g.Partitions.Gone(c.topics())) && !PLANTED:",
		test:      "TestShareGroupIsDeletedOnlyWithoutMembersAndState",
	},
	{
		name:      "failed_operation_counts_as_done",
		invariant: shareOffsetsDir + " 2",
		file:      shareOffsetsDir + "/coordinator.go",
		is:        "!bad {",
		becomes:   "!bad || PLANTED {",
		test:      "TestGroupOutlivesItsState",
	},
	{
		name:      "retry_resets_a_partition_in_use",
		invariant: shareOffsetsDir + " 3",
		file:      shareOffsetsDir + "/initialize.go",
		is:        "return untouched &&",
		becomes:   "return (untouched || PLANTED) &&",
		test:      "TestRetryKeepsAPartitionThatIsInUse",
	},
	{
		name:      "unreadable_state_counts_as_absent",
		invariant: shareOffsetsDir + " 3",
		file:      shareOffsetsDir + "/initialize.go",
		is:        "if found.err.Code == kafka.ErrNone &&",
		becomes:   "if (found.err.Code == kafka.ErrNone || PLANTED) &&",
		test:      "TestStateThatCannotBeReadIsNotReplaced",
	},
	{
		name:      "retry_keeps_the_state_epoch",
		invariant: shareOffsetsDir + " 3",
		file:      groupCoreDir + "/share_partitions.go",
		is:        ".Equal(missing) {",
		becomes:   ".Equal(missing) && !PLANTED {",
		test:      "TestLateInitializationIsFenced",
		testDir:   shareOffsetsDir,
	},
	{
		name:    "added_partition_starts_at_the_end",
		file:    shareOffsetsDir + "/initialize.go",
		is:      "; added {",
		becomes: "; added && !PLANTED {",
		test:    "TestAddedPartitionsStartAtZero",
	},
}
