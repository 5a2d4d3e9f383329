package backup

import (
	"fmt"
	"maps"
	"reflect"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/standby"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// followedTopic is a held topic of the standby.
type followedTopic struct {
	inspect.Topic
	source   state.ID
	readable bool
	// hasRecords is set if an import into it has been seen.
	hasRecords bool
}

func (m *standbyModel) readFollowed() map[string]followedTopic {
	topics := must(m.target.Topics(m.t.Context()))
	// A late request of a crashed process can delete a topic between the two requests.
	configs, err := m.target.Configs(m.t.Context(), client.TopicConfigs, slices.Collect(maps.Keys(topics)))
	if !m.crashed {
		check(m.t, err)
	}
	followed := map[string]followedTopic{}
	for name, config := range configs {
		if source, is := config.FollowedTopic(); is {
			followed[name] = followedTopic{Topic: topics[name], source: state.ID(source), readable: inspect.IsTrue(config.Own[kafka.RestoreReadableKey])}
		}
	}
	return followed
}

// load is what the standby is known to have of a partition.
type load struct {
	logEnd kafka.Offset
	// extents are those of the newest point whose copies are enough to continue there.
	extents []state.Extent
	// epoch is the leader epoch on the standby. On a single node, only emptying the partition raises it.
	epoch int32
	// mayReload is set if an attempt since the last check has had a cause to load the partition again.
	mayReload bool
}

func lastOf(extents []state.Extent) state.Extent {
	if len(extents) == 0 {
		return state.Extent{}
	}
	return extents[len(extents)-1]
}

// firstUnfinished returns the first offset of the oldest transaction that a point has not finished, or its end.
func firstUnfinished(p state.Partition) kafka.Offset {
	firsts := []kafka.Offset{p.End}
	for _, t := range p.Transactions {
		firsts = append(firsts, t.First)
	}
	return max(p.Start, slices.Min(firsts))
}

// noteAttempt records the causes to load a partition again that a writer may have met at a point: a new last
// copy, or offsets that it still needs of a copy that the backup has renewed and then let expire.
func (m *standbyModel) noteAttempt(point state.Point) {
	backup := m.openBackup()
	hasExpired := func(id state.PartitionID, l *load) bool {
		p := point.Partitions[id]
		p.Start = max(p.Start, l.logEnd)
		p.Extents = l.extents
		rest := &state.State{Topics: point.Topics, Partitions: map[state.PartitionID]state.Partition{id: p}}
		_, err := backup.Sizes(m.t.Context(), state.Point{Header: point.Header, State: rest})
		return err != nil
	}
	for id, p := range point.Partitions {
		last := lastOf(p.Extents)
		if m.loads[id] == nil {
			m.loads[id] = &load{extents: p.Extents, epoch: -1}
		}
		l := m.loads[id]
		l.mayReload = l.mayReload || lastOf(l.extents).Copy != last.Copy || (l.logEnd < last.From && hasExpired(id, l))
	}
}

// checkReloads checks that the partitions of some topics were not emptied without cause. The topics are
// the names on the standby with the ids at the source.
func (m *standbyModel) checkReloads(point state.Point, topics map[string]state.ID) {
	m.noteAttempt(point)
	for _, t := range must(m.target.Conn.Metadata(m.t.Context(), nil)).Topics {
		source, chosen := topics[*t.Topic]
		for i := 0; chosen && i < len(t.Partitions); i++ {
			p := t.Partitions[i]
			id := state.PartitionID{Topic: source, Partition: p.Partition}
			l := m.loads[id]
			if l.epoch >= 0 && p.LeaderEpoch != l.epoch && !l.mayReload {
				m.t.Fatalf("point %d: %s-%d was loaded again without cause; it had %+v, and the point has %+v", point.Number, *t.Topic, p.Partition, *l, point.Partitions[id])
			}
			l.epoch = p.LeaderEpoch
			l.mayReload = false
		}
	}
}

// checkFollowed checks the standby after a follower has applied a point. A promotion would hide what the
// follower has left undone, because it does the rest.
func (m *standbyModel) checkFollowed(point state.Point, status standby.Status) {
	before := m.followed
	m.followed = m.readFollowed()
	m.checkDeleted(point, before)
	current := map[string]state.ID{}
	var partitions []kafka.TopicPartition
	for id, saved := range point.Topics {
		t, exists := m.followed[saved.Name]
		switch {
		case exists != m.isWanted(saved):
			m.t.Fatalf("point %d: it is %v that topic %s is followed", point.Number, exists, saved.Name)
		case !exists || t.source != id:
			continue
		case t.Partitions != saved.Partitions:
			m.t.Fatalf("point %d: topic %s has %d partitions, want %d", point.Number, saved.Name, t.Partitions, saved.Partitions)
		}
		current[saved.Name] = id
		for number := range t.Partitions {
			partitions = append(partitions, kafka.TopicPartition{Topic: saved.Name, Partition: number})
		}
	}
	m.checkReloads(point, current)
	for name, r := range m.heldRanges(partitions) {
		waits := slices.ContainsFunc(status.Failures, func(failure string) bool { return strings.Contains(failure, " "+name.String()+" ") })
		id := state.PartitionID{Topic: current[name.Topic], Partition: name.Partition}
		if waits && point.Partitions[id].Missing() == 0 {
			m.t.Fatalf("point %d: %s waits, although the point has all of it", point.Number, name)
		}
		if !waits {
			m.checkRange(point, id, r)
		}
	}
}

// checkDeleted checks that a topic which the source has deleted stays for its retention, and no longer.
func (m *standbyModel) checkDeleted(point state.Point, before map[string]followedTopic) {
	isKept := func(t followedTopic) bool {
		deletion, inBackup := point.Deleted[t.source]
		return inBackup && !point.Began.After(deletion.Noticed.Add(m.deletedRetention))
	}
	for name, t := range m.followed {
		if _, current := point.Topics[t.source]; !current && !isKept(t) {
			m.t.Fatalf("point %d: the deleted topic %s is still there", point.Number, name)
		}
	}
	for name, t := range before {
		now := m.followed[name]
		if now.ID == t.ID {
			now.hasRecords = t.hasRecords
			m.followed[name] = now
			continue
		}
		_, current := point.Topics[t.source]
		if _, promoted := m.promoted[name]; !promoted && (current || (t.hasRecords && isKept(t))) {
			m.t.Fatalf("point %d: topic %s was removed too early", point.Number, name)
		}
	}
}

// heldRanges returns the log starts and ends of partitions that serve no client.
func (m *standbyModel) heldRanges(partitions []kafka.TopicPartition) map[kafka.TopicPartition]inspect.Range {
	held := must(importer.Open(m.t.Context(), m.target, partitions))
	defer held.Close()
	nothing := map[client.TopicPartition]int64{}
	for _, p := range partitions {
		nothing[client.TopicPartition{Topic: p.Topic, Partition: p.Partition}] = 0
	}
	admin := must(m.target.NewAdmin(client.Properties{"client.id": importer.ClientID}))
	starts := must(admin.DeleteRecords(m.t.Context(), nothing))
	check(m.t, admin.Close())
	ranges := map[kafka.TopicPartition]inspect.Range{}
	for p, end := range held.Ends() {
		ranges[p] = inspect.Range{Start: starts[client.TopicPartition{Topic: p.Topic, Partition: p.Partition}], End: int64(end)}
	}
	return ranges
}

// checkRange checks that a followed partition reaches the first unfinished transaction, and does not pass it.
func (m *standbyModel) checkRange(point state.Point, id state.PartitionID, r inspect.Range) {
	p := point.Partitions[id]
	log := m.lives[lifeOf(id)].logs[id.Partition]
	limit := firstUnfinished(p)
	if r.End > int64(limit) || r.Start != min(int64(p.Start), r.End) {
		m.t.Fatalf("point %d: %s has the offsets %+v, want those from %d to %d", point.Number, log, r, p.Start, limit)
	}
	for _, f := range log.facts {
		if m.seen[point.Number][f] && f.offset < limit && int64(f.offset) >= r.End {
			m.t.Fatalf("point %d: %s ends at %d, and lacks %s", point.Number, log, r.End, f)
		}
	}
	t := m.followed[log.topic.name]
	t.hasRecords = t.hasRecords || r.End > r.Start
	m.followed[log.topic.name] = t
	l := m.loads[id]
	l.logEnd = kafka.Offset(r.End)
	if last := lastOf(p.Extents); limit >= last.From || last.Copy != lastOf(l.extents).Copy {
		l.extents = p.Extents
	}
}

// topicContent is all that clients can see of a topic. The lists have an element for each partition.
type topicContent struct {
	Configs map[string]string
	Ranges  []inspect.Range
	// Records has the offset and the value of each key if the topic is compacted, and otherwise the key and the value at each offset.
	Records []map[string]string
	// Offsets has the committed offset of each group.
	Offsets []map[string]int64
}

// readContents reads topics that are open to clients.
func (m *standbyModel) readContents(cluster *inspect.Cluster, names []string) map[string]*topicContent {
	ctx := m.t.Context()
	topics := must(cluster.Topics(ctx))
	all := map[string]*topicContent{}
	ranges := map[client.TopicPartition]inspect.Range{}
	for name, config := range must(cluster.Configs(ctx, client.TopicConfigs, names)) {
		if inspect.IsTrue(config.Own[importer.TopicKey]) || config.Own[kafka.RestoreFollowsKey] != "" {
			m.t.Fatalf("topic %s is not released: %v", name, config.Own)
		}
		maps.DeleteFunc(config.Own, func(key, _ string) bool { return strings.HasPrefix(key, "barnabas.restore.") })
		c := &topicContent{Configs: config.Own}
		maps.Copy(ranges, must(cluster.Ranges(ctx, topics[name])))
		for number := range topics[name].Partitions {
			c.Ranges = append(c.Ranges, ranges[client.TopicPartition{Topic: name, Partition: number}])
			c.Records = append(c.Records, map[string]string{})
			c.Offsets = append(c.Offsets, map[string]int64{})
		}
		all[name] = c
	}
	check(m.t, cluster.Read(ctx, ranges, func(r *client.Record) error {
		all[r.Topic].add(r)
		return nil
	}))
	groups := slices.Clone(watchers)
	for _, a := range m.world.apps {
		groups = append(groups, a.name)
	}
	for group, offsets := range must(cluster.Admin.ListOffsetsOfGroups(ctx, groups...)) {
		for p, committed := range offsets {
			if c := all[p.Topic]; c != nil {
				c.Offsets[p.Partition][group] = committed.Offset
			}
		}
	}
	return all
}

func (c *topicContent) add(r *client.Record) {
	records := c.Records[r.Partition]
	switch {
	case c.Configs["cleanup.policy"] != "compact":
		records[fmt.Sprint(r.Offset)] = fmt.Sprintf("%s=%s", r.Key, r.Value)
	case strings.Contains(string(r.Key), "_reserved_by_restore"):
		records[string(r.Key)] = string(r.Value) // Its offset follows from the log end.
	case r.Value == nil:
		delete(records, string(r.Key))
	default:
		records[string(r.Key)] = fmt.Sprintf("%d:%s", r.Offset, r.Value)
	}
}

// cutAt returns the content without the unused offsets above the ends of a point.
func (c topicContent) cutAt(point state.Point, topic state.ID) *topicContent {
	c.Ranges = slices.Clone(c.Ranges)
	c.Offsets = slices.Clone(c.Offsets)
	for i := range c.Ranges {
		p := point.Partitions[state.PartitionID{Topic: topic, Partition: int32(i)}]
		end := int64(max(p.Start, p.End))
		c.Ranges[i].End = min(c.Ranges[i].End, end)
		c.Offsets[i] = maps.Clone(c.Offsets[i])
		for group, offset := range c.Offsets[i] {
			c.Offsets[i][group] = min(offset, end)
		}
	}
	return &c
}

// checkPromoted restores topics from their points, and compares them with the standby's. A restore leaves the
// offsets of later points unused. If the backup has gone on, a topic that was released before has fewer of those.
func (m *standbyModel) checkPromoted(points map[string]int64, backupWentOn bool) {
	ctx := m.t.Context()
	byPoint := map[int64][]string{}
	for name, number := range points {
		byPoint[number] = append(byPoint[number], name)
	}
	for number, names := range byPoint {
		point := must(m.openBackup().Point(ctx, number))
		plan := must(restore.NewPlan(ctx, restore.Options{Cluster: m.reference, Source: m.runner.Bucket, Generation: number, Topics: names,
			Parallelism: 8, Progress: func(string, ...any) {}}))
		if _, err := plan.Execute(ctx); err != nil {
			m.t.Fatalf("the restore of point %d: %v: %q", number, err, plan.Problems)
		}
		restored := m.readContents(m.reference, names)
		sources := map[string]state.ID{}
		for name, got := range m.readContents(m.target, names) {
			m.promoted[name] = got
			m.noteOpened(point, name)
			sources[name], _, _ = point.TopicNamed(name)
			want := restored[name]
			if backupWentOn {
				got = got.cutAt(point, sources[name])
				want = want.cutAt(point, sources[name])
			}
			if !reflect.DeepEqual(got, want) {
				m.t.Fatalf("point %d: the promoted topic %s has\n%+v\nand the restored one\n%+v", number, name, *got, *want)
			}
		}
		m.checkReloads(point, sources)
	}
}

// checkNothingHasFollowed checks that the promoted topics are as their promotions have left them.
func (m *standbyModel) checkNothingHasFollowed() {
	topics := must(m.target.Topics(m.t.Context()))
	var names []string
	for name, content := range m.promoted {
		if _, exists := topics[name]; exists != (content != nil) {
			m.t.Fatalf("it is %v that the promoted topic %s exists", exists, name)
		} else if exists {
			names = append(names, name)
		}
	}
	for name, got := range m.readContents(m.target, names) {
		if want := m.promoted[name]; !reflect.DeepEqual(got, want) {
			m.t.Errorf("topic %s has\n%+v\nand its promotion has left\n%+v", name, *got, *want)
		}
	}
}
