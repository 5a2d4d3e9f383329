package oracle

import (
	"bytes"
	"compress/gzip"
	"encoding/binary"
	"flag"
	"fmt"
	"os"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

var recordStreamsGroups = flag.Bool("record-streams-groups", false, "rewrite "+streamsRecording)

// streamsRecording is replayed by the tests of the group coordinator, without a server.
const streamsRecording = "../../internal/broker/coordinator/group/testdata/streams_apache.txt.gz"

// TestRecordStreamsGroups records the requests, responses and records of Apache Kafka
// for the sequences that do not depend on time.
//
//	go test -run TestRecordStreamsGroups . -record-streams-groups
func TestRecordStreamsGroups(t *testing.T) {
	if !*recordStreamsGroups {
		t.Skip("needs -record-streams-groups")
	}
	writeStreamsRecording(t, startApache(t).Address(), "")
}

func writeStreamsRecording(t *testing.T, address, prefix string) {
	var packed bytes.Buffer
	w, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	check(err)
	for _, s := range recordedStreamsSequences() {
		session := &Session{address: address, Name: prefix + topicPrefix(s.name), out: newTranscript()}
		s.run(session)
		session.close()
		_, err := fmt.Fprintf(w, "sequence %s\n%s\n", s.name, strings.Join(session.recording, "\n"))
		check(err)
	}
	check(w.Close())
	if err := os.WriteFile(streamsRecording, packed.Bytes(), 0o644); err != nil {
		t.Fatal(err)
	}
}

type (
	streamsBeat        = kmsg.StreamsGroupHeartbeatRequest
	streamsOption      = func(*streamsBeat)
	streamsSubtopology = kmsg.StreamsGroupHeartbeatRequestTopologySubtopology
)

// streamsApp plays the members of one streams group.
type streamsApp struct {
	*Conn
	group     string
	version   int16
	topology  kmsg.StreamsGroupHeartbeatRequestTopology
	members   map[string]*streamsMember
	partition int32 // of __consumer_offsets
	logEnd    int64 // as far as the partition was read
}

// streamsMember is what a member was last told.
type streamsMember struct {
	epoch, previousEpoch, endpointEpoch int32
	active, standby, warmup             []kmsg.TaskIDs
}

// streamsApp makes a group whose assignments are not delayed.
func (s *Session) streamsApp(version int16) *streamsApp {
	a := &streamsApp{group: s.Topic("g"), version: version, members: map[string]*streamsMember{}}
	a.Conn = s.coordinator("a", a.group)
	a.partition = a.partitionIn("__consumer_offsets", a.group)
	a.configure("streams.initial.rebalance.delay.ms=0", "streams.assignment.interval.ms=0")
	return a
}

func (a *streamsApp) record(format string, args ...any) {
	a.s.recording = append(a.s.recording, fmt.Sprintf(format, args...))
}

// configure sets keys of the group, each given as key=value.
func (a *streamsApp) configure(settings ...string) {
	changes := []string{"group:" + a.group}
	for _, setting := range settings {
		changes = append(changes, "+"+setting)
		a.record("config %s", setting)
	}
	a.Ask(incremental(1, changes...))
	key, value, _ := strings.Cut(settings[0], "=")
	a.awaitConfig(a.group, key, value)
}

func (a *streamsApp) createTopic(suffix string, partitions int32) topic {
	t := a.topic(suffix, partitions)
	a.record("topic %s %x %d", t.name, t.id, partitions)
	return t
}

// growTopic adds partitions and waits until the coordinator knows of them.
func (a *streamsApp) growTopic(t topic, partitions int32) {
	r := At(3, kmsg.NewPtrCreatePartitionsRequest())
	r.Topics = []kmsg.CreatePartitionsRequestTopic{{Topic: t.name, Count: partitions}}
	r.TimeoutMillis = 30_000
	a.Ask(r)
	a.topic(fmt.Sprintf("after-%d-%s", partitions, t.name[len(a.s.Name)+1:]), 1)
	a.record("topic %s %x %d", t.name, t.id, partitions)
}

func (a *streamsApp) deleteTopic(t topic) {
	a.Ask(deleteTopics(5, t.name))
	a.topic("after-"+t.name[len(a.s.Name)+1:], 1)
	a.record("topic %s %x 0", t.name, t.id)
}

// reads adds a subtopology.
func (a *streamsApp) reads(sources ...topic) *streamsSubtopology {
	sub := streamsSubtopology{SubtopologyID: fmt.Sprint(len(a.topology.Subtopologies))}
	for _, t := range sources {
		sub.SourceTopics = append(sub.SourceTopics, t.name)
	}
	a.topology.Subtopologies = append(a.topology.Subtopologies, sub)
	return &a.topology.Subtopologies[len(a.topology.Subtopologies)-1]
}

// stores adds a subtopology with a store, whose changelog exists.
func (a *streamsApp) stores(suffix string, partitions int32) topic {
	source := a.createTopic(suffix, partitions)
	changelog := a.createTopic(suffix+"-changelog", partitions)
	a.reads(source).StateChangelogTopics = []kmsg.TopicInfo{{Topic: changelog.name}}
	return source
}

// send sends a request, and shows its response and the records that it led to.
func (a *streamsApp) send(req kmsg.Request) kmsg.Response {
	resp := a.Send(req)
	a.record("exchange %d %d %x %x", req.Key(), req.GetVersion(), req.AppendTo(nil), resp.AppendTo(nil))
	a.showRecords()
	return resp
}

// beat sends a heartbeat with an epoch, and notes what the member is told.
func (a *streamsApp) beat(member string, epoch int32, options ...streamsOption) *kmsg.StreamsGroupHeartbeatResponse {
	m := a.members[member]
	if m == nil {
		m = &streamsMember{}
		a.members[member] = m
	}
	r := At(a.version, kmsg.NewPtrStreamsGroupHeartbeatRequest())
	r.Group = a.group
	r.MemberID = member
	r.MemberEpoch = epoch
	r.EndpointInformationEpoch = m.endpointEpoch
	if epoch == 0 {
		topology := a.topology
		r.Topology = &topology
		r.RebalanceTimeoutMillis = 60_000
		r.ProcessID = new("process-" + member)
		holding(&streamsMember{})(r)
	}
	for _, option := range options {
		option(r)
	}
	if a.remark == "" {
		a.Say("%s at %d", member, epoch)
	}
	resp := a.send(r).(*kmsg.StreamsGroupHeartbeatResponse)
	if resp.ErrorCode != 0 {
		return resp
	}
	if resp.MemberEpoch != m.epoch {
		m.previousEpoch = m.epoch
	}
	m.epoch = resp.MemberEpoch
	m.endpointEpoch = resp.EndpointInformationEpoch
	if resp.ActiveTasks != nil {
		m.active = resp.ActiveTasks
		m.standby = resp.StandbyTasks
		m.warmup = resp.WarmupTasks
	}
	return resp
}

// stay sends a heartbeat that does not say what the member holds.
func (a *streamsApp) stay(member string, options ...streamsOption) *kmsg.StreamsGroupHeartbeatResponse {
	return a.beat(member, a.members[member].epoch, options...)
}

// acknowledge reports that each member holds what it was last told to.
func (a *streamsApp) acknowledge(members ...string) {
	for _, member := range members {
		a.stay(member, holding(a.members[member]))
	}
}

func (a *streamsApp) describe() kmsg.StreamsGroupDescribeResponseGroup {
	r := At(a.version, kmsg.NewPtrStreamsGroupDescribeRequest())
	r.Groups = []string{a.group}
	return a.send(r).(*kmsg.StreamsGroupDescribeResponse).Groups[0]
}

func holding(m *streamsMember) streamsOption {
	return func(r *streamsBeat) {
		r.ActiveTasks = append([]kmsg.TaskIDs{}, m.active...)
		r.StandbyTasks = append([]kmsg.TaskIDs{}, m.standby...)
		r.WarmupTasks = append([]kmsg.TaskIDs{}, m.warmup...)
	}
}

func inProcess(id string) streamsOption { return func(r *streamsBeat) { r.ProcessID = &id } }

func asInstance(id string) streamsOption { return func(r *streamsBeat) { r.InstanceID = &id } }

func atEndpoint(host string) streamsOption {
	return func(r *streamsBeat) {
		r.UserEndpoint = &kmsg.StreamsGroupHeartbeatRequestUserEndpoint{Host: host, Port: 80}
	}
}

func withTags(keys ...string) streamsOption {
	return func(r *streamsBeat) {
		r.ClientTags = []kmsg.StreamsGroupHeartbeatRequestClientTag{}
		for _, key := range keys {
			r.ClientTags = append(r.ClientTags, kmsg.StreamsGroupHeartbeatRequestClientTag{Key: key, Value: "of-" + key})
		}
	}
}

// showRecords shows the new records of the streams group, byte for byte but for the
// metadata hash, which depends on topic ids, and the time of the assignment. Records for
// the targets of members, which come in the order of a hash table, are sorted.
func (a *streamsApp) showRecords() {
	var lines []string
	for {
		f := fetch(12, at(topic{name: "__consumer_offsets"}, a.partition, a.logEnd))
		f.MaxWaitMillis = 0
		raw := a.Ask(f).(*kmsg.FetchResponse).Topics[0].Partitions[0].RecordBatches
		if len(raw) == 0 {
			break
		}
		lines = append(lines, a.readRecords(raw)...)
	}
	for i := 0; i < len(lines); i++ {
		end := i
		for end < len(lines) && strings.HasPrefix(lines[end], "record 21 ") {
			end++
		}
		slices.Sort(lines[i:end])
	}
	for _, line := range lines {
		a.s.out.printf("%s", line)
	}
}

func (a *streamsApp) readRecords(raw []byte) (lines []string) {
	name := append(binary.BigEndian.AppendUint16(nil, uint16(len(a.group))), a.group...)
	for len(raw) > 0 {
		var b kmsg.RecordBatch
		if b.ReadFrom(raw) != nil {
			break // the response ends inside a batch
		}
		raw = raw[b.Length+12:]
		a.logEnd = b.FirstOffset + int64(b.LastOffsetDelta) + 1
		rest := b.Records
		for range b.NumRecords {
			var r kmsg.Record
			check(r.ReadFrom(rest))
			length, n := binary.Varint(rest)
			rest = rest[n+int(length):]
			kind := binary.BigEndian.Uint16(r.Key)
			if member, ok := bytes.CutPrefix(r.Key[2:], name); ok && kind >= 17 {
				a.record("record %x %x", r.Key, r.Value)
				lines = append(lines, fmt.Sprintf("record %d %q %s", kind, member, a.recordValue(kind, r.Value)))
			}
		}
	}
	return lines
}

func (a *streamsApp) recordValue(kind uint16, value []byte) string {
	const metadata, targetMetadata = 17, 20
	switch {
	case value == nil:
		return "tombstone"
	case kind == metadata && binary.BigEndian.Uint64(value[6:]) != 0:
		return fmt.Sprintf("%x %s %x", value[:6], a.s.out.name("hash", string(value[6:14])), value[14:])
	case kind == targetMetadata && len(value) > 8:
		at := len(value) - 8
		return fmt.Sprintf("%x %s", value[:at], timeOr(int64(binary.BigEndian.Uint64(value[at:]))))
	}
	return fmt.Sprintf("%x", value)
}
