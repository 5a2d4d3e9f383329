package backup

import (
	"fmt"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/grouprec"
	"barnabas/internal/protocol/kafka"
)

const password = "hunter2"

// world is the programs and operators of a model cluster.
type world struct {
	*modelCluster
	serial int
	schema *fact
	apps   []*app
	// producers write transactions without input. shaky writes those of the topic that is truncated.
	producers []*producer
	shaky     producer
	registry  producer
	// history has the offsets that the groups without transactions had. -1 is none.
	history map[state.PositionKey][]change
	actions []func()
}

type change struct {
	at     time.Time
	offset kafka.Offset
}

// producer writes no transactions if its version is 0.
type producer struct {
	id      kafka.ProducerID
	version int
	txns    []*txn
}

// app reads a topic, writes a witness for each record, and stores its position.
type app struct {
	producer
	name          string
	input, output *modelTopic
	// more are other topics that it writes.
	more []*modelTopic
	// positions is __consumer_offsets, or Connect's topic.
	positions *modelLog
	purges    bool
	// stored and read are its positions. results has the witnesses of each input.
	stored, read map[*modelLog]kafka.Offset
	results      map[*fact][]*fact
	stage        func()
}

func newWorld(seed uint64) *world {
	w := &world{modelCluster: newModelCluster(seed), history: map[state.PositionKey][]change{}, shaky: producer{id: 99, version: 2}, registry: producer{id: 98, version: 2}}
	offsets := w.create(kafka.ConsumerOffsetsTopic, 3, "cleanup.policy", "compact").logs
	connect := w.create("connect-offsets", 1, "cleanup.policy", "compact").logs[0]
	w.create("_schemas", 1, "cleanup.policy", "compact")
	w.create("table", 1, "cleanup.policy", "compact")
	w.create("shaky", 1)
	w.create("temp", 1, "retention.ms", "1000")
	in := w.create("in", 1)
	mid := w.create("mid", 1)
	out := w.create("out", 2)
	changelog := w.create("changelog", 1, "cleanup.policy", "compact")
	w.apps = []*app{
		{name: "first", id: 1, version: 2, input: in, output: w.create("audit", 1), more: []*modelTopic{mid, changelog}, positions: offsets[0]},
		{name: "second", id: 2, version: 2, input: mid, output: out, positions: offsets[1], purges: true},
		{name: "old", id: 3, version: 1, input: in, output: out, positions: offsets[2]},
		{name: "plain", input: in, output: out, positions: offsets[2]},
		{name: "connector", input: in, output: out, positions: connect},
		{name: "old-connector", id: 4, version: 1, input: in, output: out, positions: connect},
	}
	w.create("ledger", 3)
	w.producers = []*producer{{id: 5, version: 2}, {id: 6, version: 2}, {id: 7, version: 1}, {id: undescribed, version: 1}}
	// These make a chain that changes between the versions.
	relayed := w.create("relayed", 2)
	w.apps[2].more = []*modelTopic{relayed}
	w.apps = append(w.apps,
		&app{name: "old-after-old", id: 9, version: 1, input: relayed, output: w.create("copy", 2), positions: offsets[1]},
		&app{name: "after-old", id: 10, version: 2, input: relayed, output: w.create("new-copy", 1), positions: offsets[0]},
		&app{name: "old-after-new", id: 11, version: 1, input: w.topics["audit"], output: w.create("old-copy", 1), positions: offsets[2]})
	for _, a := range w.apps {
		a.stored = map[*modelLog]kafka.Offset{}
		a.read = map[*modelLog]kafka.Offset{}
		a.results = map[*fact][]*fact{}
		w.often(4+4*a.version, func() { w.stepApp(a) })
	}
	// The second application keeps up with the first, so it reads transactions that have just committed.
	w.often(20, func() { w.stepApp(w.apps[1]) })
	for _, p := range w.producers {
		w.often(4, func() { w.stepProducer(p, w.topics["ledger"]) })
	}
	w.often(2, func() { w.stepProducer(&w.shaky, w.topics["shaky"]) })
	w.often(20, w.writeMarker)
	w.often(6, w.produce)
	w.often(2, w.commitPlain)
	w.often(1, w.register)
	w.often(1, w.operate)
	w.register()
	return w
}

func (w *world) often(weight int, action func()) {
	w.actions = append(w.actions, slices.Repeat([]func(){action}, weight)...)
}

func (w *world) advance(steps int) {
	for range steps {
		pick(w.modelCluster, w.actions)()
	}
}

// relay lets one producer commit just after another, which it may depend on.
func (w *world) relay() {
	if w.oneIn(2) {
		for _, i := range w.random.Perm(len(w.producers))[:2] {
			p := w.producers[i]
			w.complete(p, func() { w.stepProducer(p, w.topics["ledger"]) })
		}
		return
	}
	chain := pick(w.modelCluster, [][2]int{{0, 1}, {0, 1}, {2, 6}, {2, 7}, {0, 8}})
	for _, a := range []*app{w.apps[chain[0]], w.apps[chain[1]], w.apps[chain[1]]} {
		w.complete(&a.producer, func() { w.stepApp(a) })
	}
}

// complete takes a few steps of a producer, until a transaction has ended with all its markers.
func (w *world) complete(p *producer, step func()) {
	for range 6 {
		step()
		if len(p.txns) == 0 {
			return
		}
		if t := p.txns[len(p.txns)-1]; !t.decided.IsZero() {
			w.markAll(t)
			return
		}
	}
}

// record returns a record with a value of its own.
func (w *world) record() *fact {
	w.serial++
	return &fact{key: fmt.Append(nil, "k", w.random.IntN(6)), value: fmt.Append(nil, "v", w.serial), schema: w.schema}
}

func (w *world) anyLog(t *modelTopic) *modelLog { return pick(w.modelCluster, t.logs) }

// register writes a schema, with or without a transaction. Producers use it from its commit on.
func (w *world) register() {
	w.serial++
	if len(w.registry.txns) > 0 {
		w.markAll(w.registry.txns[len(w.registry.txns)-1])
	}
	var t *txn
	if w.oneIn(2) {
		t, _ = w.registry.current()
	}
	w.schema = w.write(w.topics["_schemas"].logs[0], t, &fact{key: fmt.Appendf(nil, `{"keytype":"SCHEMA","version":%d}`, w.serial), value: fmt.Append(nil, "s", w.serial)})
	if t != nil {
		t.witness = w.schema
		w.decide(t, true)
	}
}

func (w *world) produce() {
	t := w.topics[pick(w.modelCluster, []string{"in", "in", "table", "temp", "shaky"})]
	facts := []*fact{w.record(), w.record()}[:1+w.random.IntN(2)]
	if t.compacted() && w.oneIn(2) {
		facts[0].value = nil
	}
	w.write(w.anyLog(t), nil, facts...)
}

func (w *world) writeMarker() {
	if len(w.unmarked) > 0 {
		w.mark(pick(w.modelCluster, w.unmarked))
	}
}

// current returns the producer's open transaction. It is not ready until the last one has all its markers.
func (p *producer) current() (t *txn, ready bool) {
	if p.version == 0 {
		return nil, true
	}
	if len(p.txns) > 0 {
		t = p.txns[len(p.txns)-1]
	}
	if t != nil && (t.decided.IsZero() || len(t.unmarked) > 0) {
		return t, t.decided.IsZero()
	}
	t = &txn{producer: p.id, version: p.version}
	if p.version == 2 {
		t.epoch = kafka.ProducerEpoch(len(p.txns))
	}
	p.txns = append(p.txns, t)
	return t, true
}

func (w *world) stepProducer(p *producer, topic *modelTopic) {
	t, ready := p.current()
	switch {
	case !ready:
	case t.witness == nil:
		t.witness = w.write(w.anyLog(topic), t, w.record())
	case w.oneIn(3):
		w.write(w.anyLog(topic), t, w.record())
	default:
		w.decide(t, !w.oneIn(4))
	}
}

// stepApp takes one step of processing a record: the witness and other output, the position, the commit, or the purge.
func (w *world) stepApp(a *app) {
	if stage := a.stage; stage != nil {
		a.stage = nil
		stage()
		return
	}
	l := w.anyLog(a.input)
	input := l.next(a.read[l])
	t, ready := a.current()
	if input == nil || !ready {
		return
	}
	witness := w.write(w.anyLog(a.output), t, w.record())
	a.results[input] = append(a.results[input], witness)
	a.read[l] = input.offset + 1
	for _, topic := range a.more {
		w.write(w.anyLog(topic), t, w.record())
	}
	if t != nil {
		t.witness = witness
	}
	a.stage = func() {
		w.write(a.positions, t, a.position(l))
		a.stage = func() { w.commitApp(a, t, l) }
	}
}

func (w *world) commitApp(a *app, t *txn, l *modelLog) {
	if t != nil {
		w.decide(t, !w.oneIn(6))
	}
	if t != nil && !t.committed {
		a.read = maps.Clone(a.stored)
		return
	}
	a.stored[l] = a.read[l]
	if a.purges && w.oneIn(6) {
		l.deleteBefore(a.stored[l])
	}
}

func (a *app) position(l *modelLog) *fact {
	if a.positions.topic.name == kafka.ConsumerOffsetsTopic {
		return commitRecord(a.name, l, a.read[l])
	}
	return &fact{key: a.connectKey(l), value: fmt.Append(nil, int64(a.read[l]))}
}

func (a *app) connectKey(l *modelLog) []byte {
	return fmt.Appendf(nil, `[%q,{"partition":%d}]`, a.name, l.number)
}

// commitRecord returns a tombstone for a negative offset.
func commitRecord(group string, l *modelLog, offset kafka.Offset) *fact {
	f := &fact{key: must(grouprec.AppendKey(nil, &grouprec.OffsetCommitKey{Group: group, Topic: l.topic.name, Partition: l.number}))}
	if offset >= 0 {
		f.value = must(grouprec.AppendValue(nil, &grouprec.OffsetCommitValue{Offset: offset}, 3))
	}
	return f
}

func (c *modelCluster) commit(group string, l *modelLog, offset kafka.Offset) {
	c.write(c.topics[kafka.ConsumerOffsetsTopic].logs[0], nil, commitRecord(group, l, offset))
	key := state.CommitKey{Group: group, Topic: l.topic.name, Partition: l.number}
	c.committed[key] = offset
	if offset < 0 {
		delete(c.committed, key)
	}
}

func (w *world) setPosition(key state.PositionKey, l *modelLog, offset kafka.Offset) {
	key.Topic = l.topic.id
	key.Partition = l.number
	if key.Share {
		w.shared[state.CommitKey{Group: key.Group, Topic: l.topic.name, Partition: l.number}] = offset
	} else {
		w.commit(key.Group, l, offset)
	}
	w.history[key] = append(w.history[key], change{at: w.now(), offset: offset})
}

var watchers = []string{"a", "b", "c"}

func (w *world) commitPlain() {
	l := w.anyLog(w.topics[pick(w.modelCluster, []string{"in", "temp"})])
	switch {
	case l.topic.name == "in" && w.oneIn(2):
		w.setPosition(state.PositionKey{Group: "share", Share: true}, l, l.end)
	case w.oneIn(3):
		w.setPosition(state.PositionKey{Group: pick(w.modelCluster, watchers)}, l, kafka.NoOffset)
	default:
		w.setPosition(state.PositionKey{Group: pick(w.modelCluster, watchers)}, l, l.end)
	}
}

// operate does what brokers and operators do.
func (w *world) operate() {
	temp := w.topics["temp"]
	switch w.random.IntN(12) {
	case 0, 1, 2:
		w.compactAll()
	case 3:
		l := w.anyLog(temp)
		l.deleteBefore(l.start + kafka.Offset(w.random.Int64N(int64(l.end-l.start)+1)))
	case 4:
		if t := w.topics[pick(w.modelCluster, []string{"in", "mid", "out", "temp"})]; len(t.logs) < 3 && w.oneIn(3) {
			t.addPartition()
		}
	case 5:
		w.recreate(temp)
	case 6:
		w.anyLog(pick(w.modelCluster, w.lives)).elect()
	case 7:
		if l := w.topics["shaky"].logs[0]; w.loseTail(l) {
			l.elect()
		}
	case 8:
		if w.topics["configs"] == nil {
			l := w.create("configs", 1, "cleanup.policy", "compact").logs[0]
			w.write(l, nil, &fact{key: []byte("connector-db"), value: []byte(`{"properties":{"password":"` + password + `"}}`)})
		}
	}
}

func (w *world) compactAll() {
	for _, t := range w.lives {
		for _, l := range t.logs {
			if t.compacted() && w.oneIn(2) {
				w.compact(l)
			}
		}
	}
}

func (w *world) recreate(t *modelTopic) {
	for _, l := range t.logs {
		for _, group := range watchers {
			w.setPosition(state.PositionKey{Group: group}, l, kafka.NoOffset)
		}
	}
	w.remove(t)
	w.create(t.name, 1, "retention.ms", t.configs["retention.ms"])
}

// loseTail truncates a log while no transaction is in progress there.
func (w *world) loseTail(l *modelLog) bool {
	if len(l.batches) == 0 || l.lastStable() < l.end {
		return false
	}
	w.truncate(l, max(0, len(l.batches)-1-w.random.IntN(8)))
	// The producer continues after the transaction that has lost its marker.
	for _, t := range slices.Clone(w.unmarked) {
		if t.producer == w.shaky.id {
			w.shaky.txns = append(w.shaky.txns, t)
		}
	}
	return true
}
