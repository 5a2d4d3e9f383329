package messages

import (
	"cmp"
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	defaultLimit, maxLimit = 50, 500
	maxNamedPartitions     = 20
	streamType             = "application/x-ndjson"
)

var (
	errRecreated = httpd.Errorf(409, "The topic has been deleted and created again. Start the search again.")
	errNoLeader  = httpd.Errorf(503, "There is no leader.")
)

// Routes returns the area's routes.
func Routes() []backend.Route {
	const base = "/api/topics/{topic}/"
	return []backend.Route{
		{Method: "POST", Path: base + "search", Summary: "Search records; responds with a stream", Safe: true, Streams: true, Body: query{}, Response: update{}, Handle: backend.WithBody(search)},
		{Method: "POST", Path: base + "tail", Summary: "Follow new records; responds with a stream", Safe: true, Streams: true, Endless: true, Body: query{}, Response: update{}, Handle: backend.WithBody(tail)},
		{Method: "GET", Path: base + "records/{partition}/{offset}", Summary: "One whole record", Response: message{}, Handle: getOne,
			Params: []httpd.Param{{Name: "keyFormat", Type: "string"}, {Name: "valueFormat", Type: "string"}}},
		{Method: "POST", Path: base + "records/{partition}/{offset}", Summary: "One whole record, with the formats in the body", Safe: true, Body: formats{}, Response: message{}, Handle: backend.WithBody(readOne)},
		{Method: "POST", Path: base + "download", Summary: "Whole records as the lines of consume -o json", Safe: true, Streams: true, Body: downloadRequest{}, Handle: backend.WithBody(download)},
		{Method: "GET", Path: base + "destination", Summary: "The basis for producing a record", Response: destination{}, Handle: getDestination},
		{Method: "POST", Path: base + "records", Summary: "Produce a record", Change: "Produce", Body: newRecord{}, Response: position{}, Handle: backend.WithBody(produce)},
		{Method: "POST", Path: "/api/encodings/describe", Summary: "The messages and an example of a schema, or of uploaded Protobuf definitions", Safe: true, Body: encodingQuery{}, Response: encoding{}, Handle: backend.WithBody(describeEncoding)},
	}
}

type query struct {
	// From is newest, oldest, offset or time. A live tail ignores it.
	From   string `json:"from"`
	Offset int64  `json:"offset"`
	TimeMs int64  `json:"timeMs"`
	// Cursor continues a search or a live tail with the same other fields.
	Cursor map[int32]int64 `json:"cursor"`
	// Starts and Epochs, if given, are those of the update with the cursor.
	Starts map[int32]int64 `json:"starts"`
	Epochs map[int32]int32 `json:"epochs"`
	// TopicID, if given, is that of the update with the cursor. It detects a topic that was created again.
	TopicID string `json:"topicId"`
	// Partition is null for all partitions.
	Partition *int32 `json:"partition"`
	Limit     int    `json:"limit"`
	// Committed leaves out the records of aborted and open transactions.
	Committed bool `json:"committed"`

	Key    string `json:"key"`
	Value  string `json:"value"`
	Header string `json:"header"`
	Regex  bool   `json:"regex"`
	// Expression is a condition in CEL.
	Expression string    `json:"expression"`
	ExactKey   *exactKey `json:"exactKey"`

	formats
}

// update is one line of a stream.
type update struct {
	backend.Partial
	// Messages are the whole result of a search so far, or null if that has not changed. In a live
	// tail they are the new ones, oldest first.
	Messages []*message `json:"messages"`
	Scanned  int64      `json:"scanned"`
	Bytes    int64      `json:"bytes"`
	// Matched and Skipped belong to a live tail. Matches that an update adds but does not have came before its
	// Messages. The offsets that it adds to Skipped came after them, and were not read, to catch up.
	Matched int64 `json:"matched"`
	Skipped int64 `json:"skipped"`
	// Deleted belongs to a live tail too. It counts the offsets that retention or a user deleted before they
	// were read. Those that an update adds came before its Messages, and are not among Absent.
	Deleted int64 `json:"deleted"`
	// Cursor is null if no record is left. Remaining counts the offsets that it has before it.
	Cursor    map[int32]int64 `json:"cursor"`
	Remaining int64           `json:"remaining"`
	TopicID   string          `json:"topicId"`
	// Starts are where the partitions began for a search from the newest records. With them, the next page
	// counts the offsets that have been deleted since.
	Starts map[int32]int64 `json:"starts"`
	// Epochs are the leader epochs, when a live tail began, of the partitions that have had no leader since.
	Epochs map[int32]int32 `json:"epochs"`
	// Offline partitions have no leader and are not read.
	Offline []int32 `json:"offline"`
	// Unsearched partitions are not among KeyPartitions.
	Unsearched    []int32        `json:"unsearched"`
	KeyPartitions []keyPartition `json:"keyPartitions"`
	problems
	// Absent counts the offsets that have no record to read: transaction markers, records that compaction or
	// retention has removed and, if the query is for committed records, those of aborted transactions.
	Absent int64 `json:"absent"`
	// Uncommitted counts the offsets that a search for committed records leaves out after an open transaction.
	// It is null if that could not be read.
	Uncommitted *int64 `json:"uncommitted"`
	// End is set in the last line: complete, partial (complete but for unknown parts and unsearched partitions),
	// budget or error.
	End string `json:"end"`
	// StoppedBy is the budget that was used up: records, bytes or time. RecordLimit is the first of these.
	StoppedBy   string `json:"stoppedBy"`
	RecordLimit int64  `json:"recordLimit"`
	Error       string `json:"error"`
	// Interrupted is set with the error of a session that has ended or a console that stops. The cursor can be continued.
	Interrupted bool `json:"interrupted"`
}

// reader is a consumer of one topic with a query's filter and formats.
type reader struct {
	query
	topic      string
	metadata   kmsg.MetadataResponseTopic
	partitions []client.TopicPartition // those that have a leader
	consumer   *client.Consumer
	decoder    *decoder
	filter     *filter
	progress   update
	release    func()
}

func openReader(r *backend.Request, q query) (_ *reader, err error) {
	rd := &reader{query: q, topic: r.PathValue("topic")}
	rd.progress.Uncommitted = new(int64)
	rd.Limit = cmp.Or(q.Limit, defaultLimit)
	if rd.Limit < 1 || rd.Limit > maxLimit {
		return nil, httpd.Errorf(400, "limit must be from 1 to %d.", maxLimit)
	}
	rd.decoder, err = openDecoder(r, q.formats)
	if err != nil {
		return nil, err
	}
	rd.filter, err = newFilter(q)
	if err != nil {
		return nil, err
	}
	rd.metadata, err = r.Topic(r.Context(), rd.topic)
	if err != nil {
		return nil, err
	}
	rd.progress.TopicID = base64.RawURLEncoding.EncodeToString(rd.metadata.TopicID[:])
	if q.TopicID != "" && q.TopicID != rd.progress.TopicID {
		return nil, errRecreated
	}
	rd.choosePartitions()
	if len(rd.progress.Offline)+len(rd.partitions) == 0 {
		return nil, httpd.Errorf(404, "The topic has no such partition.")
	}
	rd.release, err = r.StartScan()
	return rd, err
}

// requireLeader fails if no partition can be read now.
func (rd *reader) requireLeader() error {
	if len(rd.partitions) == 0 {
		return httpd.Errorf(503, "No partition to read has a leader.")
	}
	return nil
}

// lacksPartitions records that partitions, if there are any, could not be read.
func (u *update) lacksPartitions(partitions []int32, cause error) {
	if len(partitions) == 0 {
		return
	}
	var names []string
	for _, p := range sorting.Sorted(slices.Values(partitions))[:min(len(partitions), maxNamedPartitions)] {
		names = append(names, strconv.Itoa(int(p)))
	}
	what := "partition "
	if len(partitions) > 1 {
		what = "partitions "
	}
	what += strings.Join(names, ", ")
	if more := len(partitions) - len(names); more > 0 {
		what += fmt.Sprintf(" and %d more", more)
	}
	u.Lacks(what, cause)
}

func (rd *reader) choosePartitions() {
	u := &rd.progress
	if rd.ExactKey != nil && rd.ExactKey.LikelyPartitions && len(rd.metadata.Partitions) > 0 {
		u.KeyPartitions = rd.filter.exactKey.likelyPartitions(len(rd.metadata.Partitions))
	}
	for _, p := range rd.metadata.Partitions {
		switch {
		case rd.Partition != nil && *rd.Partition != p.Partition:
		case u.KeyPartitions != nil && !slices.ContainsFunc(u.KeyPartitions, func(k keyPartition) bool { return k.Partition == p.Partition }):
			u.Unsearched = append(u.Unsearched, p.Partition)
		case p.Leader < 0:
			u.Offline = append(u.Offline, p.Partition)
		default:
			rd.partitions = append(rd.partitions, client.TopicPartition{Topic: rd.topic, Partition: p.Partition})
		}
	}
	sorting.Sort(u.Offline)
	sorting.Sort(u.Unsearched)
}

// connect creates the consumer, with the query's isolation level. Offsets are looked up with it too,
// because the session's Admin may still have connections to a broker that hangs.
func (rd *reader) connect(r *backend.Request, properties client.Properties) (err error) {
	properties["isolation.level"] = "read_uncommitted"
	if rd.Committed {
		properties["isolation.level"] = "read_committed"
	}
	rd.consumer, err = r.NewConsumer(properties)
	return err
}

func (rd *reader) close() {
	if rd.consumer != nil {
		// The consumer has no group and no offsets, so it has nothing to wait for or to lose.
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = rd.consumer.CloseContext(ended)
	}
	rd.release()
}

// assign makes the consumer read exactly these partitions from these offsets.
func (rd *reader) assign(from map[client.TopicPartition]int64) error {
	err := rd.consumer.Assign(slices.Collect(maps.Keys(from))...)
	for p, offset := range from {
		err = errors.Join(err, rd.consumer.Seek(p, offset))
	}
	return err
}

// examine counts a record as scanned and applies the filter.
func (rd *reader) examine(ctx context.Context, record *client.Record) filterResult {
	v := rd.filter.judge(ctx, rd.decoder, record)
	rd.count(record, v)
	return v
}

func (rd *reader) count(record *client.Record, v filterResult) {
	rd.progress.Scanned++
	rd.progress.Bytes += int64(sizeOf(record))
	rd.filter.count(v)
}

func sizeOf(record *client.Record) int {
	size := len(record.Key) + len(record.Value)
	for _, h := range record.Headers {
		size += len(h.Key) + len(h.Value)
	}
	return size
}

func send(stream httpd.Stream, u update) error {
	line, err := httpd.EncodeJSON(u)
	if err == nil {
		_, err = stream.Write(append(line, '\n'))
	}
	if err == nil {
		err = stream.Flush()
	}
	return err
}

// finish sends the last line of a stream, whose status can no longer report an error.
func finish(stream httpd.Stream, u update, err error) error {
	if errors.Is(err, context.Canceled) {
		u.Interrupted = true
		err = errors.New("the session has ended, or the console is stopping")
	}
	if err != nil {
		u.End = "error"
		u.Error = backend.HTTPError(err).Error()
	}
	return send(stream, u)
}

func getOne(r *backend.Request) (any, error) {
	return readOne(r, formats{KeyFormat: r.Query("keyFormat"), ValueFormat: r.Query("valueFormat")})
}

func readOne(r *backend.Request, chosen formats) (any, error) {
	partition, err := strconv.ParseInt(r.PathValue("partition"), 10, 32)
	offset, err2 := strconv.ParseInt(r.PathValue("offset"), 10, 64)
	if err != nil || err2 != nil {
		return nil, httpd.Errorf(400, "The partition and the offset must be integers.")
	}
	rd, err := openReader(r, query{Partition: new(int32(partition)), formats: chosen})
	if err != nil {
		return nil, err
	}
	defer rd.close()
	if err := rd.requireLeader(); err != nil {
		return nil, err
	}
	p := rd.partitions[0]
	if err := rd.connect(r, client.Properties{"max.partition.fetch.bytes": "65536"}); err != nil {
		return nil, err
	}
	starts, err := rd.firstOffsets(r, rd.consumer.BeginningOffsets, p)
	if err != nil {
		return nil, err
	}
	ends, err := rd.consumer.EndOffsets(r.Context(), p)
	if err == nil && offset >= starts[p] && offset < ends[p] {
		err = rd.assign(map[client.TopicPartition]int64{p: offset})
		for next := offset; err == nil && next <= offset; {
			var records client.Records
			records, err = rd.poll(r.Context())
			for record := range records.All() {
				if record.Offset == offset {
					return rd.decoder.whole(r.Context(), record), nil
				}
			}
			next = records.NextOffsets()[p].Offset
		}
	}
	if err != nil {
		return nil, err
	}
	return nil, httpd.Errorf(404, "Partition %d has no record at offset %d. Retention or compaction may have removed it.", partition, offset)
}
