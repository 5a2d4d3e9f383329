package foreignkey

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/connect"
)

// A cart has lines, and a line has notes. The first letter of a row's name is its table and its topic.
var tables = map[byte]*Table{'c': {Name: "c", HasActions: true}, 'l': {Name: "l", Parents: []string{"c"}, HasActions: true}, 'n': {Parents: []string{"l"}}}

// rig is a consumer around a Merger. A record is "+ROW>PARENT@TIME" for a write and "-ROW@TIME" for a delete. The parent
// is optional, and a write that begins with "~" does not replace its row.
type rig struct {
	*testing.T
	*Merger
	now  time.Time
	next map[string]int64
	// unread counts the readable records of a topic that are not polled yet, and hidden those of an open transaction.
	unread, hidden map[string]int64
	blocked        string
	lacksLeader    bool
	offsets        client.Offsets
	released       []string
}

func newRig(t *testing.T) *rig {
	r := &rig{T: t, now: time.Unix(1_800_000_000, 0), next: map[string]int64{}, unread: map[string]int64{}, hidden: map[string]int64{}, offsets: client.Offsets{}}
	var partitions []client.TopicPartition
	for _, topic := range []string{"n", "l", "c", "x"} {
		partitions = append(partitions, client.TopicPartition{Topic: topic})
	}
	r.Merger = NewMerger(partitions)
	return r
}

func (r *rig) Progress(p client.TopicPartition) Progress {
	return Progress{Position: r.next[p.Topic], End: r.next[p.Topic] + r.unread[p.Topic], IsBlocked: p.Topic == r.blocked}
}

func (r *rig) HighWatermarks() (map[client.TopicPartition]int64, bool) {
	ends := map[client.TopicPartition]int64{}
	for _, p := range r.partitions {
		ends[p.TopicPartition] = r.Progress(p.TopicPartition).End + r.hidden[p.Topic]
	}
	return ends, !r.lacksLeader
}

func relationOf(text string) *Relation {
	row, parent, _ := strings.Cut(text[1:], ">")
	if tables[row[0]] == nil {
		return nil
	}
	return &Relation{Table: tables[row[0]], Row: row, Deletes: text[0] == '-', Replaces: text[0] != '~', Names: []string{row}, Parents: strings.Fields(parent)}
}

// add passes a number above zero in OrderHeader.
func (r *rig) add(text string, number int) {
	text, at, _ := strings.Cut(text, "@")
	millis, _ := strconv.ParseInt(at, 10, 64)
	name := client.TopicPartition{Topic: text[1:2]}
	origin := &client.Record{Topic: name.Topic, Offset: r.next[name.Topic], Timestamp: time.UnixMilli(1000 + millis), Value: []byte(text)}
	if number > 0 {
		origin.Headers = []client.Header{{Key: OrderHeader, Value: []byte(strconv.Itoa(number))}}
	}
	h := Held{Record: connect.Record{Origin: origin}, Relation: relationOf(text)}
	h.Position = PositionOf(&h.Record)
	if !r.Add(name, h) {
		r.released = append(r.released, text)
	}
	r.next[name.Topic]++
	polled := client.Offsets{name: client.At(r.next[name.Topic])}
	r.HoldBack(polled)
	maps.Copy(r.offsets, polled)
}

func (r *rig) poll(texts string) {
	for text := range strings.FieldsSeq(texts) {
		r.add(text, 0)
	}
}

func (r *rig) run(d time.Duration) {
	for end := r.now.Add(d); r.now.Before(end); r.now = r.now.Add(Interval) {
		batch, offsets := r.Release(r.now, r, nil)
		maps.Copy(r.offsets, offsets)
		for _, record := range batch {
			r.released = append(r.released, string(record.Origin.Value))
		}
	}
}

func (r *rig) want(want string) {
	r.Helper()
	if got := strings.Join(r.released, " "); got != want {
		r.Fatalf("released %q, want %q", got, want)
	}
}

func TestChildWaitsForTheOlderDeleteOfItsParent(t *testing.T) {
	for name, behind := range map[string]func(*rig){
		"with a backlog":         func(r *rig) { r.unread["c"] = 2 },
		"in an open transaction": func(r *rig) { r.hidden["c"] = 2 },
		"without a leader":       func(r *rig) { r.lacksLeader = true },
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			behind(r)
			r.poll("-l1@2 +l2>c1@4 +x1@9")
			r.run(time.Minute)
			r.want("+x1")
			if got := r.offsets[client.TopicPartition{Topic: "l"}].Offset; got != 0 {
				t.Errorf("the offset of the held records is %d", got)
			}
			r.poll("-c1@1 +c1@3")
			clear(r.unread)
			clear(r.hidden)
			r.lacksLeader = false
			r.run(2 * maxSkew)
			r.want("+x1 -c1 -l1 +c1 +l2>c1")
			if got := r.offsets[client.TopicPartition{Topic: "l"}].Offset; got != 2 || r.Len() != 0 {
				t.Errorf("the offset is %d, and %d records are held", got, r.Len())
			}
		})
	}
}

func TestRecordWaitsForOlderOnesThatAreOnTheirWay(t *testing.T) {
	r := newRig(t)
	r.poll("+l1>c1@3")
	r.run(maxSkew)
	r.poll("-c1@1 +c1@2")
	r.run(Interval)
	r.want("-c1 +c1 +l1>c1")
}

func TestListingCoversOnlyTheRecordsThatWereSeenBeforeIt(t *testing.T) {
	for name, wait := range map[string]time.Duration{"seen just before it": maxSkew, "seen after it": 2 * maxSkew} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.hidden["x"] = 1
			r.add("+l1>c2@5", 1)
			r.run(wait)
			r.add("-c1@5", 3)
			r.run(Interval)
			r.hidden = map[string]int64{"l": 1}
			r.poll("+x1@1")
			r.run(5 * maxSkew)
			r.add("+l2>c2@5", 2)
			clear(r.hidden)
			r.run(2 * maxSkew)
			r.want("+x1 +l1>c2 +l2>c2 -c1")
		})
	}
}

func TestTruncatedLogIsNotAwaitedForEver(t *testing.T) {
	r := newRig(t)
	r.hidden["c"] = 1
	r.poll("+l1@1")
	r.run(2 * maxSkew)
	clear(r.hidden)
	r.run(listingLifetime)
	r.want("+l1")
}

func TestBacklogWaitsOnlyOnce(t *testing.T) {
	r := newRig(t)
	r.unread["l"] = 98
	r.poll("+l1@1 +l2@2")
	r.run(2 * maxSkew)
	r.poll("+l3@3 +l4@4")
	r.run(Interval)
	r.want("+l1 +l2 +l3")
}

func TestTopicWithASlowClockDoesNotStarveTheOthers(t *testing.T) {
	r := newRig(t)
	r.poll("+c1@99999")
	for i := range 2 * maxSkew / Interval {
		r.poll(fmt.Sprintf("+l1@%d", i))
		r.run(Interval)
	}
	if !slices.Contains(r.released, "+c1") {
		t.Errorf("released %q", r.released)
	}
}

func TestFullPartitionIsReleasedAlthoughItsTieGoesOn(t *testing.T) {
	r := newRig(t)
	r.unread["l"] = 1
	r.poll(strings.Repeat("+l1@1 ", maxHeld-1))
	r.run(2 * maxSkew)
	r.want("")
	r.poll("+l1@1")
	if !r.IsFull(client.TopicPartition{Topic: "l"}) {
		t.Error("the partition is not to be paused")
	}
	r.run(Interval)
	if len(r.released) != maxHeld {
		t.Errorf("%d records are released", len(r.released))
	}
}

func TestRestOfATieWaitsForThePartitionThatWasFull(t *testing.T) {
	r := newRig(t)
	for i := range maxHeld {
		r.add("+l1>c2@1", i+1)
	}
	r.add("-c1@1", maxHeld+2)
	r.unread["l"] = 1
	r.run(2 * maxSkew)
	r.add("+l2>c2@1", maxHeld+1)
	clear(r.unread)
	r.run(2 * maxSkew)
	r.released = r.released[maxHeld:]
	r.want("+l2>c2 -c1")
}

func TestBlockedTopicHoldsBackOnlyDeletes(t *testing.T) {
	for name, lines := range map[string]string{"that it holds": "+l1>c1@1 +l2>c2@9", "that it may have": ""} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.blocked = "l"
			r.poll(lines + " +c1@3 -c1@3")
			r.run(time.Minute)
			r.want("+c1")
		})
	}
}

func TestLateDeleteIsLeftOutIfItWouldRemoveANewerChild(t *testing.T) {
	for late, want := range map[string]string{
		"-c1@1 -c1@1 +c1@2": "+c1",
		"-c1@5 +c1@5":       "+c1",
		"-c1@5":             "-c1",
		"-c1@5 +c1@6":       "-c1 +c1",
		"-c2@1 +c2@2":       "-c2 +c2",
		"-c1@1 +c2@2":       "-c1 +c2",
		"-c1@1 ~c1@2":       "-c1 ~c1",
	} {
		t.Run(late, func(t *testing.T) {
			r := newRig(t)
			r.poll("+l1>c1@5")
			r.run(2 * maxSkew)
			r.poll(late)
			r.run(2 * maxSkew)
			r.want("+l1>c1 " + want)
		})
	}
}

func TestLateDeleteIsKeptIfTheChildOfItsTimestampPrecedesIt(t *testing.T) {
	r := newRig(t)
	r.add("+l1>c1@5", 1)
	r.run(2 * maxSkew)
	r.add("-c1@5", 2)
	r.add("+c1@5", 3)
	r.run(2 * maxSkew)
	r.want("+l1>c1 -c1 +c1")
}

// Each topic has the same records in both histories, and all have one timestamp. In the first, l2 leaves c3 in time and
// keeps its notes. In the second, it is removed with them and inserted again. No inference can tell the two apart.
func TestNumbersTellApartHistoriesWithTheSameRecords(t *testing.T) {
	for _, history := range []string{"+l1>c1 +l2>c2 -c3 -c1 +c1", "-c3 -c1 +c1 +l1>c1 +l2>c2"} {
		r := newRig(t)
		for i, text := range strings.Fields(history) {
			r.add(text, i+1)
		}
		r.run(2 * maxSkew)
		r.want(history)
	}
}

func TestOrderOfOneTimestampIsInferredWithoutPositions(t *testing.T) {
	for name, want := range map[string]string{
		"a parent is created again":   "-n1 -l1 -c1 +c1 +l1>c1 +n1>l1",
		"a parent lives briefly":      "+c1 +l1>c1 -c1",
		"a child leaves its parent":   "+l1>c2 -c1",
		"to one that changes later":   "+l1>c2 -c1 +c2",
		"behind a doomed sibling":     "+l1>c1 +l2>c2 -l1 -c3 -c1 +c1",
		"a leaf waits for its parent": "-l1 +l2 +n1>l2",
	} {
		t.Run(name, func(t *testing.T) {
			r := newRig(t)
			r.poll(want)
			r.run(2 * maxSkew)
			r.want(want)
		})
	}
}

func TestRowWithAChangedKeyFollowsItsDelete(t *testing.T) {
	for name, c := range map[string]struct{ insertRow, deleteRow int64 }{"of one row": {}, "in one event": {insertRow: 1, deleteRow: 1}, "before the next row": {deleteRow: 1}} {
		partitions := []client.TopicPartition{{Topic: "c"}, {Topic: "c", Partition: 1}}
		m := NewMerger(partitions)
		m.Add(partitions[0], Held{Record: connect.Record{Origin: new(client.Record)}, Position: Position{offset: 1, row: c.insertRow},
			Relation: &Relation{Table: tables['c'], FollowsKeyChange: true}})
		m.Add(partitions[1], Held{Record: connect.Record{Origin: new(client.Record)}, Position: Position{offset: 1, row: c.deleteRow},
			Relation: &Relation{Table: tables['c'], Deletes: true}})
		if deletesFirst := m.oldestTie().next().Partition == 1; deletesFirst != (c.insertRow == c.deleteRow) {
			t.Errorf("%s: the delete comes first: %t", name, deletesFirst)
		}
	}
}

// database has rows with ON DELETE CASCADE. It maps each row to its parent.
type database map[string]string

// apply returns the rows that a cascade has removed, and false if the record lacks its parent.
func (d database) apply(text string) (removed []string, ok bool) {
	row, parent, _ := strings.Cut(text[1:], ">")
	if text[0] == '+' {
		if _, found := d[parent]; parent != "" && !found {
			return nil, false
		}
		d[row] = parent
		return nil, true
	}
	delete(d, row)
	for _, child := range slices.Sorted(maps.Keys(d)) {
		if d[child] == row {
			below, _ := d.apply("-" + child)
			removed = append(append(removed, child), below...)
		}
	}
	return removed, true
}

// changes returns random changes of a database. PostgreSQL logs the rows that a cascade removes, and MariaDB does not.
func changes(random *rand.Rand, source database, logsCascades bool) (texts []string) {
	for len(texts) < 300 {
		level := random.IntN(3)
		text := fmt.Sprintf("%c%d", "cln"[level], random.IntN(4))
		switch {
		case random.IntN(4) == 0:
			text = "-" + text
		case level == 0:
			text = "+" + text
		default:
			text = fmt.Sprintf("+%s>%c%d", text, "cl"[level-1], random.IntN(4))
		}
		removed, ok := source.apply(text)
		if ok {
			texts = append(texts, text)
		}
		for i := 0; logsCascades && i < len(removed); i++ {
			texts = append(texts, "-"+removed[i])
		}
	}
	return texts
}

// merge passes the changes to a rig, 20 in each millisecond. The source's transaction ends in one topic at a time, so the
// records of the others stay hidden for up to several seconds.
func (r *rig) merge(random *rand.Rand, texts []string) {
	unread := map[string][]int{}
	for i, text := range texts {
		unread[text[1:2]] = append(unread[text[1:2]], i)
	}
	for range 3000 {
		if topic := string("cln"[random.IntN(3)]); len(unread[topic]) > 0 && (topic != "c" || random.IntN(3) == 0) {
			i := unread[topic][0]
			unread[topic] = unread[topic][1:]
			r.add(fmt.Sprint(texts[i], "@", i/20), i+1)
		}
		for topic, rest := range unread {
			r.hidden[topic] = int64(len(rest))
		}
		r.run(Interval)
	}
}

func TestCopyEqualsItsSourceInWhateverOrderTheTopicsAreRead(t *testing.T) {
	for seed := range uint64(60) {
		random := rand.New(rand.NewPCG(seed, 6))
		source := database{}
		r := newRig(t)
		r.merge(random, changes(random, source, seed%2 == 0))
		target := database{}
		for _, text := range r.released {
			if _, ok := target.apply(text); !ok {
				t.Fatalf("seed %d: %s is refused", seed, text)
			}
		}
		if !maps.Equal(target, source) {
			t.Fatalf("seed %d: the copy is %v, want %v", seed, target, source)
		}
	}
}

func TestPositionOfAChangeEvent(t *testing.T) {
	structOf := func(values map[string]connect.Value) connect.Value {
		spec := connect.SchemaSpec{Type: connect.Struct}
		var fields []connect.Value
		for name, value := range values {
			schema := value.Schema()
			if schema == nil {
				schema = connect.Primitive(value.Type(), true)
			}
			spec.Fields = append(spec.Fields, connect.Field{Name: name, Schema: schema})
			fields = append(fields, value)
		}
		return connect.StructValue(connect.MustSchema(spec), fields)
	}
	for _, c := range []struct {
		source connect.Value
		want   Position
	}{
		{source: structOf(map[string]connect.Value{"lsn": connect.Int64Value(7)}), want: Position{offset: 7}},
		{source: structOf(map[string]connect.Value{"file": connect.StringValue("log.2"), "pos": connect.Int64Value(4)}), want: Position{file: "log.2", offset: 4}},
		{source: structOf(map[string]connect.Value{"lsn": connect.Int64Value(7), "sequence": connect.StringValue(`["9","7"]`)}), want: Position{lastCommit: 9, offset: 7}},
		{source: structOf(map[string]connect.Value{"lsn": connect.Int64Value(7), "sequence": connect.StringValue(`[null,"7"]`)}), want: Position{offset: 7}},
		{source: structOf(map[string]connect.Value{"lsn": connect.StringValue("7")})},
		{source: connect.StringValue("shop")},
	} {
		record := &connect.Record{Value: structOf(map[string]connect.Value{"source": c.source}), Origin: new(client.Record)}
		if got := PositionOf(record); got != c.want {
			t.Errorf("got %+v, want %+v", got, c.want)
		}
	}
	if (Position{file: "log.1", offset: 9}).compare(Position{file: "log.2", offset: 4}) >= 0 {
		t.Error("a later file does not come later")
	}
	if (Position{lastCommit: 1, offset: 9}).compare(Position{lastCommit: 10, offset: 4}) >= 0 {
		t.Error("a transaction that began first and committed last does not come later")
	}
}
