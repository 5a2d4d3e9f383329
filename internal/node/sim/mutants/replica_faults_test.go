package mutants

// replicaMutants are found by tests of package replica.
var replicaMutants = []mutant{
	{
		"a repair mixes an uncompacted copy into a compacted log", 0, "broker/replica/repair/segment.go",
		"c.Gapless && !compacted):",
		"c.Gapless && (PLANTED || !compacted)):",
	},
	{
		"an unregistered broker appends to a partition with two replicas", 0, "broker/replica/append.go",
		"len(p.wanted.Replicas) > 1 &&",
		"len(p.wanted.Replicas) > 1 && (!PLANTED || len(p.wanted.Replicas) > 2) &&",
	},
	{
		"a follower joins the ISR with an old log start", 0, "broker/replica/isr/follower.go",
		"max(q.LogStart, 0) >= q.LeaderLogStart",
		"(PLANTED || max(q.LogStart, 0) >= q.LeaderLogStart)",
	},
	{
		"a deletion does not wait for the ELR", 0, "broker/replica/isr/follower.go",
		"|| slices.Contains(s.ELR, f.id)",
		"|| !PLANTED && slices.Contains(s.ELR, f.id)",
	},
	{
		"a deletion does not wait for a fenced member of the ISR", 0, "broker/replica/isr/follower.go",
		"|| l.inMaximalISR(f.id)",
		"|| !PLANTED && l.inMaximalISR(f.id)",
	},
	{
		"a follower reports a log start that is not on disk", 0, "broker/replica/log_start.go",
		"if !p.startUnsynced {",
		"if PLANTED || !p.startUnsynced {",
	},
	{
		"a full follower ignores the log start", 0, "broker/replica/fetcher/out_of_range.go",
		"\t\treturn adoptLogStart(p, offset)",
		"if PLANTED { return nil }\nreturn adoptLogStart(p, offset)",
	},
	{
		"a tiered topic is hosted", 0, "broker/replica/tiered.go",
		"if m.env.remote != nil || !m.isTiered(topic, img) {",
		"if PLANTED || m.env.remote != nil || !m.isTiered(topic, img) {",
	},
	{
		"a skipped log counts as closed cleanly", 0, "storage/logmanager/open.go",
		"\td.unopened++\n",
		"if !PLANTED { d.unopened++ }\n",
	},
	{
		"an invalid retention setting falls back to the default", 0, "broker/replica/apply.go",
		"keepAllRecords(&t)",
		"if !PLANTED { keepAllRecords(&t) }",
	},
	{
		"an unregistered leader commits records", 0, "broker/replica/partition.go",
		"if !p.env.registered.Load() {",
		"if !PLANTED && !p.env.registered.Load() {",
	},
	{
		"an old copy gets the checkpointed high watermark", 0, "storage/logmanager/open.go",
		"log.SetHighWatermark(proven)",
		"if PLANTED { proven = d.files.offset(logdir.HighWatermarks, tp) }\nlog.SetHighWatermark(proven)",
	},
	{
		"an old copy claims an inherited epoch", 0, "broker/replica/partition_role.go",
		"if p.flags.has(inheritedEpoch) {",
		"if !PLANTED && p.flags.has(inheritedEpoch) {",
	},
	{
		"an old copy keeps its leader epochs", 0, "storage/commitlog/recover_epochs.go",
		"if !agree {",
		"if !PLANTED && !agree {",
	},
	{
		"an old copy has no producers", 0, "storage/commitlog/open.go",
		"if ld.endState != nil {",
		"if PLANTED && ld.report.Mismatch != \"\" { return nil }\nif ld.endState != nil {",
	},
	{
		"an old copy without a closing snapshot is not noticed", 0, "storage/commitlog/open_plan.go",
		"case snapshot < t.end &&",
		"case !PLANTED && snapshot < t.end &&",
	},
	{
		"a leader ignores conflicting logs", 0, "broker/replica/leader_comparison.go",
		`Conflict != "" && !unclean`,
		`Conflict != "" && !PLANTED && !unclean`,
	},
	{
		"a longer old copy is not noticed", 0, "storage/commitlog/open_plan.go",
		"case t.end != point && point > 0:",
		"case t.end != point && point > 0 && !(PLANTED && t.end > point):",
	},
	{
		"the name of an old directory is not synced", 0, "storage/logmanager/dir.go",
		"if err != nil || d.clean.Clean ||",
		"if PLANTED || err != nil || d.clean.Clean ||",
	},
}
