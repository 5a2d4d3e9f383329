package streamsgroup

// Reconcile takes a member one step towards its target. owned is what the member reports
// to hold, or nil if it does not say. It reports whether the member has changed.
//
// A member first closes what it is to give up, and keeps its epoch until it has. Then it
// moves to the epoch of the target, and gets each task as soon as that is free.
func (d *Draft) Reconcile(m *Member, owned *Assignment) bool {
	switch {
	case m.State == Stable && m.Epoch == d.TargetEpoch:
		return false
	case m.Revoking.Len() > 0 && mayHold(owned, m.Revoking):
		return false
	}
	next := d.step(m, owned)
	if next.equal(&m.Progress) {
		return false
	}
	d.setProgress(m.ID, next)
	return true
}

// mayHold reports whether a member may still hold one of the tasks.
func mayHold(owned *Assignment, tasks Assignment) bool {
	return owned == nil || owned.overlaps(tasks)
}

func (g *Group) step(m *Member, owned *Assignment) Progress {
	target := g.Target(m.ID)
	kept, revoked := split(m.Assigned, target)
	if revoked.Len() > 0 && mayHold(owned, revoked) {
		next := Progress{Epoch: m.Epoch, PreviousEpoch: m.Epoch, State: Unrevoked, Assigned: kept, Revoking: revoked}
		if m.State == Unrevoked {
			next.Epoch++ // it has completed the revocation for an earlier target
		}
		return next
	}
	next := Progress{Epoch: g.TargetEpoch, PreviousEpoch: m.Epoch, State: Stable}
	for role, t := range target.All() {
		switch held, ok := kept[role].Find(t); {
		case ok:
			next.Assigned[role] = append(next.Assigned[role], held)
		case g.isFree(m, role, t):
			if role == Active {
				t.Epoch = g.TargetEpoch
			}
			next.Assigned[role] = append(next.Assigned[role], t)
		default:
			next.State = Unreleased
		}
	}
	// A replica that is to become active keeps following the changelog while it waits.
	for role, t := range kept.All() {
		if role != Active && target[Active].Has(t) && !next.Assigned[Active].Has(t) {
			next.Assigned[role] = append(next.Assigned[role], t)
		}
	}
	next.Assigned[Standby] = sorted(next.Assigned[Standby])
	next.Assigned[Warmup] = sorted(next.Assigned[Warmup])
	return next
}

// split divides what a member holds into what it keeps and what it has to close. A task
// that stays with the member as a replica takes its new role at once, so that the member
// keeps its state stores open. If it was active, it is also revoked in that role.
func split(held, target Assignment) (kept, revoked Assignment) {
	for role, t := range held.All() {
		replica := Task{Subtopology: t.Subtopology, Partition: t.Partition}
		switch {
		case target[role].Has(t), role != Active && target[Active].Has(t):
			kept[role] = append(kept[role], t)
			continue
		case target[Standby].Has(t):
			kept[Standby] = append(kept[Standby], replica)
		case target[Warmup].Has(t):
			kept[Warmup] = append(kept[Warmup], replica)
		}
		if role == Active || !target.has(t) {
			revoked[role] = append(revoked[role], t)
		}
	}
	kept[Standby] = sorted(kept[Standby])
	kept[Warmup] = sorted(kept[Warmup])
	return kept, revoked
}

// isFree reports whether a member may get a task in a role (invariants 2 and 3).
func (g *Group) isFree(m *Member, role Role, t Task) bool {
	if role == Active && g.index.isActive(t) {
		return false
	}
	return m.Assigned.has(t) || !g.index.isInProcess(t, m.Process)
}
