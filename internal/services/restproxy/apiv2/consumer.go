package apiv2

import (
	"context"
	"maps"
	"math"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/base/java/javaregex"
	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// maxListed bounds the topics or partitions in one request.
const maxListed = 10_000

type subscription struct {
	Topics  []string `json:"topics"`
	Pattern string   `json:"topic_pattern,omitempty" also:"pattern"`
}

type partitionEntry struct {
	Topic     string `json:"topic" openapi:"required"`
	Partition int32  `json:"partition" openapi:"required" member:"address" also:"partition_id"`
}

func (e partitionEntry) id() client.TopicPartition {
	return client.TopicPartition{Topic: e.Topic, Partition: e.Partition}
}

type partitionList struct {
	Partitions []partitionEntry `json:"partitions" openapi:"required" member:"selection"`
}

type offsetEntry struct {
	partitionEntry
	Offset   int64  `json:"offset" openapi:"required" member:"content" except:"key,value"`
	Metadata string `json:"metadata"`
}

type offsetList struct {
	Offsets []offsetEntry `json:"offsets" member:"selection"`
}

type timestampEntry struct {
	partitionEntry
	Timestamp string `json:"timestamp" openapi:"required" member:"content"`
}

type seekRequest struct {
	Offsets    []offsetEntry    `json:"offsets" also:"partitions,positions"`
	Timestamps []timestampEntry `json:"timestamps"`
}

// partitionsOf checks the partitions that entries name.
func partitionsOf[E interface{ id() client.TopicPartition }](entries []E) ([]client.TopicPartition, error) {
	if len(entries) > maxListed {
		return nil, httpd.Errorf(422, "The request names more than %d partitions.", maxListed)
	}
	partitions := make([]client.TopicPartition, len(entries))
	for i, e := range entries {
		partitions[i] = e.id()
		if !backend.IsTopicName(e.id().Topic) || e.id().Partition < 0 {
			return nil, httpd.Errorf(422, "Entry %d does not name a valid topic and partition.", i)
		}
	}
	return partitions, nil
}

func readPartitions(r *httpd.Request) ([]client.TopicPartition, error) {
	var body partitionList
	if err := backend.ReadJSON(r, &body); err != nil {
		return nil, err
	}
	return partitionsOf(body.Partitions)
}

// checkExist returns an error unless the partitions exist, which a consumer would wait for.
func (in *instance) checkExist(ctx context.Context, partitions []client.TopicPartition) error {
	sizes := map[string]int{}
	for _, p := range partitions {
		if sizes[p.Topic] == 0 {
			topic, err := in.api.Topic(ctx, p.Topic)
			if err != nil {
				return err
			}
			sizes[p.Topic] = len(topic.Partitions)
		}
		if int(p.Partition) >= sizes[p.Topic] {
			return partitionNotFound()
		}
	}
	return nil
}

// commitDelivered makes the automatic commit. A failure only means that records come again.
func (in *instance) commitDelivered(ctx context.Context) {
	if in.autoCommit && len(in.delivered) > 0 {
		if err := in.consumer.CommitSync(ctx, maps.Clone(in.delivered)); err != nil {
			in.api.Config.Log.Warn("an automatic commit failed", "group", in.id.group, "instance", in.id.name, "error", err)
			return
		}
	}
	clear(in.delivered)
	in.lastCommit = time.Now()
}

// listener commits before partitions are revoked. The consumer calls it inside the calls of the
// request that has the turn.
func (in *instance) listener() client.RebalanceListener {
	forget := func(_ context.Context, partitions []client.TopicPartition) error {
		for _, p := range partitions {
			delete(in.delivered, p)
		}
		return nil
	}
	return client.RebalanceListener{Lost: forget, Revoked: func(ctx context.Context, partitions []client.TopicPartition) error {
		in.commitDelivered(ctx)
		return forget(ctx, partitions)
	}}
}

func (in *instance) subscribe(r *httpd.Request) (any, error) {
	var body subscription
	if err := backend.ReadJSON(r, &body); err != nil {
		return nil, err
	}
	switch {
	case body.Pattern != "" && len(body.Topics) > 0:
		return nil, httpd.Errorf(codeIllegalState, "A subscription has either topics or a topic_pattern.")
	case body.Pattern == "" && body.Topics == nil:
		return nil, httpd.Errorf(422, "The request has neither topics nor a topic_pattern.")
	case len(body.Topics) > maxListed || slices.ContainsFunc(body.Topics, func(name string) bool { return !backend.IsTopicName(name) }):
		return nil, httpd.Errorf(422, "The request has an invalid topic name, or more than %d.", maxListed)
	case len(body.Pattern) > maxNameBytes:
		return nil, httpd.Errorf(422, "The topic_pattern is longer than %d bytes.", maxNameBytes)
	case body.Pattern == "":
		return nil, in.consumer.Subscribe(body.Topics, in.listener())
	}
	if _, err := javaregex.Compile(body.Pattern); err != nil {
		return nil, httpd.Errorf(422, "The topic_pattern is not a regular expression.")
	}
	return nil, in.consumer.SubscribePattern(body.Pattern, in.listener())
}

func (in *instance) getSubscription(*httpd.Request) (any, error) {
	return subscription{Topics: append([]string{}, in.consumer.Subscription()...)}, nil
}

func (in *instance) unsubscribe(r *httpd.Request) (any, error) {
	in.commitDelivered(r.Context())
	clear(in.delivered)
	return nil, in.consumer.Unsubscribe()
}

func (in *instance) assign(r *httpd.Request) (any, error) {
	partitions, err := readPartitions(r)
	if err != nil {
		return nil, err
	}
	in.commitDelivered(r.Context())
	clear(in.delivered)
	return nil, in.consumer.Assign(partitions...)
}

func (in *instance) getAssignment(*httpd.Request) (any, error) {
	list := partitionList{Partitions: []partitionEntry{}}
	for _, p := range in.consumer.Assignment() {
		list.Partitions = append(list.Partitions, partitionEntry{Topic: p.Topic, Partition: p.Partition})
	}
	return list, nil
}

// checkSeek returns an error unless the partitions are assigned and exist. A seek replaces what has
// been delivered, so that is forgotten.
func (in *instance) checkSeek(ctx context.Context, partitions []client.TopicPartition) error {
	assigned := in.consumer.Assignment()
	for _, p := range partitions {
		if !slices.Contains(assigned, p) {
			return httpd.Errorf(codeIllegalState, "Partition %s is not assigned to this consumer.", p)
		}
	}
	if err := in.checkExist(ctx, partitions); err != nil {
		return err
	}
	for _, p := range partitions {
		delete(in.delivered, p)
	}
	return nil
}

func (in *instance) seek(r *httpd.Request) (any, error) {
	var body seekRequest
	if err := backend.ReadJSON(r, &body); err != nil {
		return nil, err
	}
	byOffset, err := partitionsOf(body.Offsets)
	if err != nil {
		return nil, err
	}
	byTime, err := partitionsOf(body.Timestamps)
	if err != nil {
		return nil, err
	}
	times := map[client.TopicPartition]time.Time{}
	for _, e := range body.Timestamps {
		times[e.id()], err = time.Parse(time.RFC3339, e.Timestamp)
		if err != nil || times[e.id()].UnixMilli() < 0 {
			return nil, httpd.Errorf(422, "A timestamp must be after 1970 and look like 2030-01-31T12:00:00Z.")
		}
	}
	if slices.ContainsFunc(body.Offsets, func(e offsetEntry) bool { return e.Offset < 0 }) {
		return nil, httpd.Errorf(422, "An offset must not be negative.")
	}
	if err := in.checkSeek(r.Context(), slices.Concat(byOffset, byTime)); err != nil {
		return nil, err
	}
	for _, e := range body.Offsets {
		if err := in.consumer.Seek(e.id(), e.Offset); err != nil {
			return nil, err
		}
	}
	return nil, in.seekToTimes(r.Context(), times)
}

func (in *instance) seekToTimes(ctx context.Context, times map[client.TopicPartition]time.Time) error {
	if len(times) == 0 {
		return nil
	}
	found, err := in.consumer.OffsetsForTimes(ctx, times)
	for p := range times {
		switch at, exists := found[p]; {
		case err != nil:
		case exists:
			err = in.consumer.Seek(p, at.Offset)
		default:
			err = in.consumer.SeekToEnd(ctx, p)
		}
	}
	return err
}

func (in *instance) seekToBeginning(r *httpd.Request) (any, error) {
	return nil, in.seekToBound(r, in.consumer.SeekToBeginning)
}

func (in *instance) seekToEnd(r *httpd.Request) (any, error) {
	return nil, in.seekToBound(r, in.consumer.SeekToEnd)
}

func (in *instance) seekToBound(r *httpd.Request, seek func(context.Context, ...client.TopicPartition) error) error {
	partitions, err := readPartitions(r)
	if len(partitions) == 0 {
		partitions = in.consumer.Assignment()
	}
	if err == nil {
		err = in.checkSeek(r.Context(), partitions)
	}
	if err != nil || len(partitions) == 0 {
		return err
	}
	return seek(r.Context(), partitions...)
}

func (in *instance) commit(r *httpd.Request) (any, error) {
	var body offsetList
	if err := backend.ReadOptionalJSON(r, &body); err != nil {
		return nil, err
	}
	partitions, err := partitionsOf(body.Offsets)
	if len(body.Offsets) == 0 {
		partitions = in.consumer.Assignment()
	}
	if err == nil {
		err = in.checkExist(r.Context(), partitions)
	}
	if err != nil || len(partitions) == 0 {
		return []offsetEntry{}, err
	}
	offsets := client.Offsets{}
	for i, p := range partitions {
		var at client.OffsetAndMetadata
		if len(body.Offsets) == 0 {
			at.Offset, err = in.consumer.Position(r.Context(), p)
		} else if e := body.Offsets[i]; e.Offset >= -1 && e.Offset < math.MaxInt64 {
			at = client.OffsetAndMetadata{Offset: e.Offset + 1, Metadata: e.Metadata}
		} else {
			err = httpd.Errorf(422, "The offset of entry %d is out of range.", i)
		}
		offsets[p] = at
		if err != nil {
			return nil, err
		}
	}
	return []offsetEntry{}, in.consumer.CommitSync(r.Context(), offsets)
}

func (in *instance) getCommitted(r *httpd.Request) (any, error) {
	partitions, err := readPartitions(r)
	list := offsetList{Offsets: []offsetEntry{}}
	if err != nil || len(partitions) == 0 {
		return list, err
	}
	committed, err := in.consumer.Committed(r.Context(), partitions...)
	for _, p := range partitions {
		if at, exists := committed[p]; exists {
			list.Offsets = append(list.Offsets, offsetEntry{
				Topic: p.Topic, Partition: p.Partition,
				Offset:   at.Offset,
				Metadata: at.Metadata,
			})
		}
	}
	return list, err
}
