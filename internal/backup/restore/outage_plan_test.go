package restore

import (
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// interrupted is a backup with a point in second 1,000, which has one record of orders. The next point is to come.
type interrupted struct {
	*backup
	orders state.ID
}

func newInterrupted(t *testing.T) interrupted {
	b := interrupted{backup: newBackup(t)}
	b.orders = b.create("orders")
	b.write(b.orders, 999)
	return b
}

// catchUp takes the point in second 2,000, with two records of orders from before second 1,500 and one from after it.
func (b interrupted) catchUp() {
	b.write(b.orders, 1100, 1400, 1600)
	b.commit(2000)
}

// transact writes a transaction of version 2 with one record.
func (b interrupted) transact(id state.ID, n int) {
	at := second(n).UnixMilli()
	b.append(id, record.BatchOptions{Transactional: true, Producer: &record.Producer{ID: 1}}, record.Record{Timestamp: at})
	marker := &record.Producer{ID: 1, Epoch: 1, BaseSequence: record.NoSequence}
	b.append(id, record.BatchOptions{Transactional: true, Control: true, Producer: marker}, record.EndTxnMarker{Commit: true}.Record(at))
}

func (b interrupted) commitOffset(key state.PositionKey) {
	b.Positions[key] = state.Position{Offset: 1}
}

func TestARestoreToATimeHasTheRecordsUpToItOrALoss(t *testing.T) {
	const cut, noCut = "warning: no complete restore point between", state.LacksCut + " of orders"
	firstPoint := func(b interrupted) { b.commit(1000) }
	for name, c := range map[string]struct {
		before, after func(interrupted)
		at            int
		end           kafka.Offset
		want          []string
	}{
		"within an outage":   {before: firstPoint, after: interrupted.catchUp, at: 1500, end: 3, want: []string{cut}},
		"before its records": {before: firstPoint, after: interrupted.catchUp, at: 1050, end: 1},
		"close to a point":   {before: firstPoint, at: 1010, end: 1, after: func(b interrupted) { b.writeAndCommit(1005, 2000) }},
		"close to a point that is no cut": {before: func(b interrupted) { b.commit(1000, noCut) }, at: 1001, end: 2, want: []string{cut},
			after: func(b interrupted) { b.writeAndCommit(1000, 2000) }},
		"while the cluster was idle": {before: firstPoint, at: 1500, end: 1, after: func(b interrupted) {
			b.idleUntil = second(1495)
			b.writeAndCommit(1499, 1502)
		}},
		"idle only after a point that is no cut": {before: firstPoint, at: 1500, end: 2, want: []string{cut}, after: func(b interrupted) {
			b.write(b.orders, 1100)
			b.commit(1600, noCut)
			b.idleUntil = second(1900)
			b.commit(2000)
		}},
		"before the backup has caught up": {before: firstPoint, at: 1500, end: 2, want: []string{"loss: has not caught up", cut}, after: func(b interrupted) {
			b.write(b.orders, 1100)
			b.commit(2000, noCut)
		}},
		"with a damaged object": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: has ended at a damaged object"}, after: func(b interrupted) {
			b.catchUp()
			b.losePack(2)
		}},
		"with a replayed record": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: lacks 1 records that may be from before"},
			after: func(b interrupted) { b.writeAndCommit(10, 2000) }},
		"a topic that the backup could not read": {before: firstPoint, at: 1500, end: 3, want: []string{"loss: could not read it", cut}, after: func(b interrupted) {
			b.write(b.orders, 1100, 1400)
			changePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
			b.commit(2000)
		}},
		"the same, by the time of a missing record": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: could not read it"}, after: func(b interrupted) {
			changePartition(b.State, b.orders, func(p *state.Partition) { p.Oldest = second(1200) })
			b.commit(2000)
		}},
		"a topic that was copied again": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: lacks 2 offsets that were written between"}, after: func(b interrupted) {
			b.createWithID("orders", b.orders)
			b.catchUp()
		}},
		"a topic that became unprotected": {before: firstPoint, at: 1500, end: 1, after: func(b interrupted) {
			b.changeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Unprotected })
			changePartition(b.State, b.orders, func(p *state.Partition) { *p = state.Partition{Wanted: 5} })
			b.commit(2000)
		}},
		"a topic that became tiered": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: lacks 4 offsets that were written between"}, after: func(b interrupted) {
			b.changeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Tiered })
			changePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted = 5 })
			b.commit(2000)
		}},
		"a topic that was deleted in the outage": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: was deleted after restore point 1"},
			after: func(b interrupted) { b.deleteAll(2000, b.orders) }},
		"the same with 0.4, which may have been idle": {at: 1500, end: 1, want: []string{"warning: was deleted after restore point 1"},
			before: interrupted.commitAs04, after: func(b interrupted) { b.deleteAll(2000, b.orders) }},
		"the same with 0.4, which was behind": {at: 1500, end: 1, want: []string{"loss: was deleted after restore point 1"},
			after: func(b interrupted) { b.deleteAll(2000, b.orders) }, before: func(b interrupted) {
				changePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
				b.commitAs04()
			}},
		"a topic that was deleted after it was copied": {before: firstPoint, at: 1500, end: 2, want: []string{cut}, after: func(b interrupted) {
			b.write(b.orders, 1100)
			b.commit(1900, noCut)
			b.deleteAll(2000, b.orders)
		}},
		"a topic that was deleted while it was copied": {before: firstPoint, at: 1500, end: 1, want: []string{"loss: was deleted after restore point 2"}, after: func(b interrupted) {
			changePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ })
			b.commit(1900, noCut)
			b.deleteAll(2000, b.orders)
		}},
		"a topic that became copied": {at: 1500, end: 1, want: []string{"loss: lacks 3 offsets that were written between"}, before: func(b interrupted) {
			b.changeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Tiered })
			b.commit(1000)
		}, after: func(b interrupted) {
			b.changeTopic(b.orders, func(topic *state.Topic) { topic.Kind = state.Copied })
			b.catchUp()
		}},
		"the time that a slow point has ended": {at: 1100, end: 1, after: interrupted.catchUp, before: func(b interrupted) {
			_, _, err := b.writer.Commit(b.t.Context(), state.Header{Began: second(1000), Ended: second(1100)}, b.State)
			check(b.t, err)
		}},
		"with a later point that is behind": {before: firstPoint, at: 1500, end: 3, want: []string{cut}, after: func(b interrupted) {
			b.catchUp()
			b.commit(2010, noCut)
		}},
		"the offsets of Connect": {before: firstPoint, at: 1500, end: 1, after: func(b interrupted) {
			b.changeTopic(b.orders, func(topic *state.Topic) { topic.Role = state.ConnectOffsets })
			b.catchUp()
		}},
		"soon after the newest point": {before: firstPoint, after: func(interrupted) {}, at: 1030, end: 1, want: []string{"warning: Either nothing has changed"}},
		"long after the newest point": {before: firstPoint, after: func(interrupted) {}, at: 1500, end: 1, want: []string{"loss: The backup stopped after"}},
		"long after a point of 0.4":   {before: interrupted.commitAs04, after: func(interrupted) {}, at: 1500, end: 1, want: []string{"warning: Either nothing has changed"}},
		"between two runs of a backup that is not continuous": {after: interrupted.catchUp, at: 1500, end: 1, want: []string{"warning: older than the requested time"}, before: func(b interrupted) {
			b.Cluster.Chosen = false
			b.commit(1000)
		}},
	} {
		t.Run(name, func(t *testing.T) {
			b := newInterrupted(t)
			c.before(b)
			c.after(b)
			p := choose(t, b.newPlan(Options{At: second(c.at)}))
			if end := p.Topics[0].extents[0].RecordsEnd; end != c.end || p.Until.IsZero() != (c.end == 1) {
				t.Errorf("the records end at %d, want %d; they are cut at %v", end, c.end, p.Until)
			}
			wantReport(t, p.findings, p.Notes, c.want...)
		})
	}
}

func (b interrupted) writeAndCommit(written, began int) {
	b.write(b.orders, written)
	b.commit(began)
}

// commitAs04 takes the first point as release 0.4 did, without the interval.
func (b interrupted) commitAs04() {
	b.Cluster.IntervalMs = 0
	b.commit(1000)
}

func TestACutByTimeAddsTheTopicsThatHadRecordsThen(t *testing.T) {
	b := newInterrupted(t)
	gone := b.create("gone")
	b.commit(900)
	b.delete(gone, 1000)
	b.Access.ACLs = []state.ACL{state.ACL(wildcardACL)}
	b.commit(1000)
	early := b.create("early")
	b.write(early, 1200)
	b.write(b.create("late"), 1700)
	b.write(b.create("excluded"), 1200)
	b.commitOffset(state.PositionKey{Group: "billing", Topic: early})
	b.commitOffset(state.PositionKey{Group: "billing", Topic: b.orders})
	b.Access = state.Access{ACLsUnknown: true, ACLs: []state.ACL{state.ACL(wildcardACL), state.ACL(allowRead("PREFIXED", "ear")), state.ACL(prefixACL), state.ACL(copyACL)}}
	b.commit(2000)

	p := choose(t, b.newPlan(Options{At: second(1500), Exclude: []string{"excluded"}}))
	if len(p.Topics) != 2 || p.Topics[0].Name != "early" || len(p.cuts) != 1 {
		t.Errorf("the topics are %v, with the cuts %v", p.point.Topics, p.cuts)
	}
	if want := []client.ACL{wildcardACL, allowRead("LITERAL", "early")}; !slices.Equal(p.wantedACLs(), want) || !p.point.Access.ACLsUnknown {
		t.Errorf("the access is %+v", p.point.Access)
	}
	if got := p.point.Positions; len(got) != 1 || got[state.PositionKey{Group: "billing", Topic: early}].Offset != state.NoStart {
		t.Errorf("the positions are %v", got)
	}
	wantReport(t, p.findings, p.Notes, "warning: The topics get 1 more offsets", "note: Topic late is not restored")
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
		changelog := b.create("app-counts-changelog")
		input, _, _ := b.TopicNamed(c.input)
		b.commitOffset(state.PositionKey{Group: "app", Topic: input})
		b.commit(1000)
		b.write(changelog, 1200)
		b.catchUp()
		c.options.At = second(1500)
		p := choose(t, b.newPlan(c.options))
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
			id := b.create("other")
			b.changeTopic(id, func(topic *state.Topic) { topic.Role = role })
			b.write(id, seconds...)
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
			change: func(b interrupted) { changePartition(b.State, b.orders, func(p *state.Partition) { p.Wanted++ }) }},
	} {
		t.Run(name, func(t *testing.T) {
			b := newInterrupted(t)
			b.commitOffset(state.PositionKey{Group: "idle", Topic: b.orders})
			b.commit(1000)
			b.transact(b.orders, 1200)
			c.change(b)
			b.commit(2000)
			c.options.At = second(1500)
			wantReport(t, choose(t, b.newPlan(c.options)).findings, nil, c.want...)
		})
	}
}

func TestACompactedRecordIsNoLossOnlyIfTheCutHasItsReplacement(t *testing.T) {
	open := map[kafka.ProducerID]*producerCut{1: {after: &transactionPart{}}}
	for name, c := range map[string]struct {
		policy string
		cut    partitionCut
		want   int64
	}{
		"all later records are restored": {policy: "compact", cut: partitionCut{end: 10}},
		"retention may have deleted it":  {policy: "compact,delete", cut: partitionCut{end: 10}, want: 2},
		"the cut ends earlier":           {policy: "compact", cut: partitionCut{end: 9}, want: 2},
		"a transaction is left out":      {policy: "compact", cut: partitionCut{end: 10, producers: open}, want: 2},
		"the log start has moved":        {policy: "compact", cut: partitionCut{end: 10, saved: state.Partition{Start: 1}}, want: 2},
	} {
		c.cut.laterEnd = 10
		c.cut.removed = 2
		topic := &outageTopic{source: noPoint(), later: state.Topic{Configs: map[string]string{"cleanup.policy": c.policy}}, cuts: []*partitionCut{&c.cut}}
		if _, removed := topic.countMissing(); removed != c.want {
			t.Errorf("%s: %d are lost, want %d", name, removed, c.want)
		}
	}
}

func TestAnyPartitionThatIsBehindMakesItsTopicBehind(t *testing.T) {
	later := noPoint()
	later.Topics[ordersID] = state.Topic{Name: "orders", Partitions: 2, Kind: state.Copied}
	later.Partitions[ordersAtPoint] = state.Partition{Wanted: 1}
	o := &outage{base: noPoint(), later: later}
	if !o.newTopic(ordersID, later, nil).behind {
		t.Error("only the last partition counts")
	}
}

func TestACutAddsNewPartitionsOnlyIfOneHadRecordsThen(t *testing.T) {
	for number, want := range []int32{1, 3} {
		p, _ := newOrdersPlan()
		cut := &partitionCut{id: state.PartitionID{Topic: ordersID, Partition: int32(number)}, end: 1}
		topic := &outageTopic{id: ordersID, source: noPoint(), later: state.Topic{Partitions: 3}, cuts: []*partitionCut{cut}}
		topic.extend(p.point)
		if got := p.point.Topics[ordersID].Partitions; got != want {
			t.Errorf("with a record in partition %d, the topic has %d", number, got)
		}
	}
}

func TestACutAddsATransactionThatHasCommittedBelowTheEndOfTheBase(t *testing.T) {
	saved := state.Partition{End: 2, Extents: []state.Extent{{Copy: 1}}, Transactions: []state.Transaction{{Producer: 1, Committed: true}}}
	if cut := newPartitionCut(ordersAtPoint, saved, saved, testBounds); !cut.isExtended() || len(cut.result().Transactions) > 0 {
		t.Errorf("the partition is %+v", cut.result())
	}
}

func TestACutThatHasEndedAtADamagedObjectIsUnfinished(t *testing.T) {
	o := &outage{at: second(1500), base: noPoint(), later: noPoint(), damageErr: errStore}
	o.later.Began = second(2000)
	if !o.isUnfinished() {
		t.Error("a later restore to that time cannot differ")
	}
}

func TestATopicThatACutAddsGetsOnlyTheACLsThatTheBaseLacks(t *testing.T) {
	for _, unknown := range []bool{false, true} {
		p, _ := newOrdersPlan()
		p.point.Access = state.Access{ACLsUnknown: unknown, ACLs: []state.ACL{state.ACL(wildcardACL)}}
		later := noPoint()
		later.Access.ACLs = p.point.Access.ACLs
		p.addCreatedTopic(p.point, &outageTopic{id: state.ID{2}, source: later, later: state.Topic{Name: "users"}})
		if got := p.point.Access; got.ACLsUnknown != unknown || len(got.ACLs) != 1 {
			t.Errorf("the access is %+v", got)
		}
	}
}
