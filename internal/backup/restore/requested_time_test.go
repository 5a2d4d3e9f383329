package restore

import (
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/restore/restoretest"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// interrupted is a backup with a point in second 1,000, which has one record of orders. The next point is to come.
type interrupted struct {
	*restoretest.Backup
	orders state.ID
}

func newInterrupted(t *testing.T) interrupted {
	b := interrupted{Backup: restoretest.NewBackup(t)}
	b.orders = b.Create("orders")
	b.Write(b.orders, 999)
	return b
}

// catchUp takes the point in second 2,000, with two records of orders from before second 1,500 and one from after it.
func (b interrupted) catchUp() {
	b.Write(b.orders, 1100, 1400, 1600)
	b.Commit(2000)
}

// transact writes a transaction of version 2 with one record.
func (b interrupted) transact(id state.ID, n int) {
	at := restoretest.Second(n).UnixMilli()
	b.Append(id, record.BatchOptions{Transactional: true, Producer: &record.Producer{ID: 1}}, record.Record{Timestamp: at})
	marker := &record.Producer{ID: 1, Epoch: 1, BaseSequence: record.NoSequence}
	b.Append(id, record.BatchOptions{Transactional: true, Control: true, Producer: marker}, record.EndTxnMarker{Commit: true}.Record(at))
}

func (b interrupted) commitOffset(key state.PositionKey) {
	b.Positions[key] = state.Position{Offset: 1}
}

func TestARestoreToATimeHasTheRecordsUpToItOrALoss(t *testing.T) {
	const cut, noCut = "warning: no complete restore point between", state.LacksCut + " of orders"
	firstPoint := func(b interrupted) { b.Commit(1000) }
	for name, c := range map[string]struct {
		before, after func(interrupted)
		at            int
		end           kafka.Offset
		want          []string
	}{
		"within an outage":   {before: firstPoint, after: interrupted.catchUp, at: 1500, end: 3, want: []string{cut}},
		"before its records": {before: firstPoint, after: interrupted.catchUp, at: 1050, end: 1},
		"close to a point":   {before: firstPoint, at: 1010, end: 1, after: func(b interrupted) { b.writeAndCommit(1005, 2000) }},
		"close to a point that is no cut": {before: func(b interrupted) { b.Commit(1000, noCut) }, at: 1001, end: 2, want: []string{cut},
			after: func(b interrupted) { b.writeAndCommit(1000, 2000) }},
		"while the cluster was idle": {before: firstPoint, at: 1500, end: 1, after: func(b interrupted) {
			b.IdleUntil = restoretest.Second(1495)
			b.writeAndCommit(1499, 1502)
		}},
		"idle only after a point that is no cut": {before: firstPoint, at: 1500, end: 2, want: []string{cut}, after: func(b interrupted) {
			b.Write(b.orders, 1100)
			b.Commit(1600, noCut)
			b.IdleUntil = restoretest.Second(1900)
			b.Commit(2000)
		}},
		"before the backup has caught up": {before: firstPoint, at: 1500, end: 2, want: []string{"loss: has not caught up", cut}, after: func(b interrupted) {
			b.Write(b.orders, 1100)
			b.Commit(2000, noCut)
		}},
		"with a damaged object": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: has ended at a damaged object"}, after: func(b interrupted) {
			b.catchUp()
			b.LosePack(2)
		}},
		"with a replayed record": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: lacks 1 records that may be from before"},
			after: func(b interrupted) { b.writeAndCommit(10, 2000) }},
		"a topic that the backup could not read": {before: firstPoint, at: 1500, end: 3, want: []string{"loss: could not read it", cut}, after: func(b interrupted) {
			b.Write(b.orders, 1100, 1400)
			restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
			b.Commit(2000)
		}},
		"the same, by the time of a missing record": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: could not read it"}, after: func(b interrupted) {
			restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { p.Oldest = restoretest.Second(1200) })
			b.Commit(2000)
		}},
		"a topic that was copied again": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: lacks 2 offsets that were written between"}, after: func(b interrupted) {
			b.CreateWithID("orders", b.orders)
			b.catchUp()
		}},
		"a topic that became unprotected": {before: firstPoint, at: 1500, end: 1, after: func(b interrupted) {
			b.ChangeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Unprotected })
			restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { *p = state.Partition{Wanted: 5} })
			b.Commit(2000)
		}},
		"a topic that became tiered": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: lacks 4 offsets that were written between"}, after: func(b interrupted) {
			b.ChangeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Tiered })
			restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted = 5 })
			b.Commit(2000)
		}},
		"a topic that was deleted in the outage": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: was deleted after restore point 1"},
			after: func(b interrupted) { b.DeleteAll(2000, b.orders) }},
		"the same with 0.4, which may have been idle": {at: 1500, end: 1, want: []string{"warning: was deleted after restore point 1"},
			before: interrupted.commitAs04, after: func(b interrupted) { b.DeleteAll(2000, b.orders) }},
		"the same with 0.4, which was behind": {at: 1500, end: 1, want: []string{"loss: was deleted after restore point 1"},
			after: func(b interrupted) { b.DeleteAll(2000, b.orders) }, before: func(b interrupted) {
				restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
				b.commitAs04()
			}},
		"a topic that was deleted after it was copied": {before: firstPoint, at: 1500, end: 2, want: []string{cut}, after: func(b interrupted) {
			b.Write(b.orders, 1100)
			b.Commit(1900, noCut)
			b.DeleteAll(2000, b.orders)
		}},
		"a topic that was deleted while it was copied": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: was deleted after restore point 2"}, after: func(b interrupted) {
			restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
			b.Commit(1900, noCut)
			b.DeleteAll(2000, b.orders)
		}},
		"a topic that became copied": {at: 1500, end: 1, want: []string{"loss: lacks 3 offsets that were written between"}, before: func(b interrupted) {
			b.ChangeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Tiered })
			b.Commit(1000)
		}, after: func(b interrupted) {
			b.ChangeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Copied })
			b.catchUp()
		}},
		"the time that a slow point has ended": {at: 1100, end: 1, after: interrupted.catchUp, before: func(b interrupted) {
			_, _, err := b.Writer.Commit(b.T.Context(), state.Header{Began: restoretest.Second(1000), Ended: restoretest.Second(1100)}, b.State)
			check(b.T, err)
		}},
		"with a later point that is behind": {before: firstPoint, at: 1500, end: 3, want: []string{cut}, after: func(b interrupted) {
			b.catchUp()
			b.Commit(2010, noCut)
		}},
		"the offsets of Connect": {before: firstPoint, at: 1500, end: 1, after: func(b interrupted) {
			b.ChangeTopic(b.orders, func(topic *state.Topic) { topic.Role = state.ConnectOffsets })
			b.catchUp()
		}},
		"soon after the newest point": {before: firstPoint, after: func(interrupted) {}, at: 1030, end: 1, want: []string{"warning: Either nothing has changed"}},
		"long after the newest point": {before: firstPoint, after: func(interrupted) {}, at: 1500, end: 1, want: []string{"loss: The backup stopped after"}},
		"long after a point of 0.4":   {before: interrupted.commitAs04, after: func(interrupted) {}, at: 1500, end: 1, want: []string{"warning: Either nothing has changed"}},
		"between two runs of a backup that is not continuous": {after: interrupted.catchUp, at: 1500, end: 1, want: []string{"warning: older than the requested time"}, before: func(b interrupted) {
			b.Cluster.Chosen = false
			b.Commit(1000)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newInterrupted(t)
			c.before(b)
			c.after(b)
			p := choose(t, newPlan(b, Options{At: restoretest.Second(c.at)}))
			if end := p.Topics[0].extents[0].RecordsEnd; end != c.end || p.Until.IsZero() != (c.end == 1) {
				t.Errorf("the records end at %d, want %d; they are cut at %v", end, c.end, p.Until)
			}
			restoretest.WantReport(t, p.Findings, p.Notes, c.want...)
		})
	}
}

func (b interrupted) writeAndCommit(written, began int) {
	b.Write(b.orders, written)
	b.Commit(began)
}

// commitAs04 takes the first point as release 0.4 did, without the interval.
func (b interrupted) commitAs04() {
	b.Cluster.IntervalMs = 0
	b.Commit(1000)
}

func TestACutByTimeAddsTheTopicsThatHadRecordsThen(t *testing.T) {
	b := newInterrupted(t)
	gone := b.Create("gone")
	b.Commit(900)
	b.Delete(gone, 1000)
	b.Access.ACLs = []state.ACL{state.ACL(wildcardACL)}
	b.Commit(1000)
	early := b.Create("early")
	b.Write(early, 1200)
	b.Write(b.Create("late"), 1700)
	b.Write(b.Create("excluded"), 1200)
	b.commitOffset(state.PositionKey{Group: "billing", Topic: early})
	b.commitOffset(state.PositionKey{Group: "billing", Topic: b.orders})
	b.Access = state.Access{ACLsUnknown: true, ACLs: []state.ACL{state.ACL(wildcardACL), state.ACL(allowRead("PREFIXED", "ear")), state.ACL(prefixACL), state.ACL(copyACL)}}
	b.Commit(2000)

	p := choose(t, newPlan(b, Options{At: restoretest.Second(1500), Exclude: []string{"excluded"}}))
	if len(p.Topics) != 2 || p.Topics[0].Name != "early" || len(p.cuts) != 1 {
		t.Errorf("the topics are %v, with the cuts %v", p.point.Topics, p.cuts)
	}
	if want := []client.ACL{wildcardACL, allowRead("LITERAL", "early")}; !slices.Equal(p.accessPlanner().wantedACLs(), want) || !p.point.Access.ACLsUnknown {
		t.Errorf("the access is %+v", p.point.Access)
	}
	if got := p.point.Positions; len(got) != 1 || got[state.PositionKey{Group: "billing", Topic: early}].Offset != state.NoStart {
		t.Errorf("the positions are %v", got)
	}
	restoretest.WantReport(t, p.Findings, p.Notes, "warning: The topics get 1 more offsets", "note: Topic late is not restored")
}

func TestTheStateOfAnApplicationStaysWithItsPositions(t *testing.T) {
	for name, c := range map[string]struct {
		input   string
		options Options
		want    kafka.Offset
	}{
		"with its positions":       {input: "orders"},
		"with --skip-offsets":      {input: "orders", options: Options{SkipOffsets: true}, want: 1},
		"without its input":        {input: "orders", options: Options{Exclude: []string{"orders"}}, want: 1},
		"positions only in itself": {input: "app-counts-changelog", want: 1},
	} {
		b := newInterrupted(t)
		changelog := b.Create("app-counts-changelog")
		input, _, _ := b.TopicNamed(c.input)
		b.commitOffset(state.PositionKey{Group: "app", Topic: input})
		b.Commit(1000)
		b.Write(changelog, 1200)
		b.catchUp()
		c.options.At = restoretest.Second(1500)
		p := choose(t, newPlan(b, c.options))
		if got := p.Topics[0].extents[0].RecordsEnd; got != c.want || (len(p.Notes) > 0) != (c.want == 0) {
			t.Errorf("%s: the changelog ends at %d, with the notes %q", name, got, p.Notes)
		}
		if got := p.point.Positions[state.PositionKey{Group: "app", Topic: input}].Offset; got != 1 {
			t.Errorf("%s: the position is %d", name, got)
		}
	}
}

func TestTransactionsWithoutTheirPositionsAreALoss(t *testing.T) {
	const cut, repeats = "warning: no complete restore point between", "loss: it repeats its output: "
	moved := func(b interrupted) { b.commitOffset(state.PositionKey{Group: "billing", Topic: b.orders}) }
	topicOf := func(role state.Role, seconds ...int) func(interrupted) {
		return func(b interrupted) {
			id := b.Create("other")
			b.ChangeTopic(id, func(topic *state.Topic) { topic.Role = role })
			b.Write(id, seconds...)
			b.commitOffset(state.PositionKey{Group: "billing", Topic: id, Share: role != ""})
		}
	}
	other := Options{Exclude: []string{"other"}}
	for name, c := range map[string]struct {
		change  func(interrupted)
		options Options
		want    []string
	}{
		"no position has moved":      {change: func(interrupted) {}, want: []string{cut}},
		"a group's has":              {change: moved, want: []string{repeats + "group billing", cut}},
		"with --skip-offsets":        {change: moved, options: Options{SkipOffsets: true}, want: []string{cut}},
		"in an excluded topic":       {change: topicOf("", 1200), options: other, want: []string{cut}},
		"those of Connect":           {change: topicOf(state.ConnectOffsets, 1200), want: []string{repeats + "the source connectors of other.", cut}},
		"those of Connect, excluded": {change: topicOf(state.ConnectOffsets, 1200), options: other, want: []string{cut}},
		"those of Connect, idle":     {change: topicOf(state.ConnectOffsets), want: []string{cut}},
		"a schema soon after":        {change: topicOf(state.Schemas, 1200, 1510, 1600), want: []string{cut, "warning: changed within 15 seconds"}},
		"a schema long after":        {change: topicOf(state.Schemas, 1200, 1600), want: []string{cut}},
		"no schema after":            {change: topicOf(state.Schemas, 1200), want: []string{cut}},
		"no schema, but a status":    {change: topicOf(state.ConnectStatus, 1200, 1510), want: []string{cut}},
		"a partition that is behind": {want: []string{"loss: could not read it", cut, "warning: is restored in part if"},
			change: func(b interrupted) {
				restoretest.ChangePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
			}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newInterrupted(t)
			b.commitOffset(state.PositionKey{Group: "idle", Topic: b.orders})
			b.Commit(1000)
			b.transact(b.orders, 1200)
			c.change(b)
			b.Commit(2000)
			c.options.At = restoretest.Second(1500)
			restoretest.WantReport(t, choose(t, newPlan(b, c.options)).Findings, nil, c.want...)
		})
	}
}
