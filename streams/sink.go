package streams

import (
	"fmt"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/bounded"
	"barnabas/serde"
	"barnabas/streams/internal/graph"
	"barnabas/streams/internal/task"
)

// To writes the stream to a topic.
func (s Stream[K, V]) To(topic Topic[K, V]) {
	addSink(s.flow, topic, &graph.Sink{Topic: task.Topic{Name: topic.Name}})
}

// maxChosenTopics bounds the topics whose writers one ToChosen keeps in each task.
const maxChosenTopics = 1000

// ToChosen writes each record to the topic that choose returns for it (TopicNameExtractor). The
// application does not create these topics. An error of choose, an invalid name or a missing serde
// fails the record. Topics of the same name must have the same serdes and Partition function.
func (s Stream[K, V]) ToChosen(choose func(Record[K, V]) (Topic[K, V], error)) {
	out := derive(s.flow, graph.Node{Kind: "to-chosen"}, func(t *task.Task, _ func(struct{})) func(Record[K, V]) {
		var writers bounded.Map[string, *writer[K, V]]
		return func(r Record[K, V]) {
			if t.Failed() {
				return
			}
			topic, err := choose(r)
			if !succeeded(t, err) {
				return
			}
			w, found := writers.Get(topic.Name)
			if !found {
				if err := topic.checkWritable(); err != nil {
					t.Fail(task.Produce, err)
					return
				}
				topic.Name = strings.Clone(topic.Name) // it may be part of a large value
				w = newWriter(t, topic, t.Output(task.Topic{Name: topic.Name}))
				writers.Put(topic.Name, w, maxChosenTopics)
			}
			w.write(r)
		}
	})
	out.require(choose != nil, "the function that chooses a topic")
}

func (topic *Topic[K, V]) checkWritable() error {
	if topic.Key == nil || topic.Value == nil {
		return fmt.Errorf("a serde of topic %q is missing", topic.Name)
	}
	return graph.CheckName("topic", topic.Name)
}

// Repartition writes the stream to the internal topic NAME-repartition and reads it back, so
// that all records of a key reach one task. With partitions 0 the topic is as large as the
// topics it is joined with, or else as the stream's source. Records without a key are dropped,
// unless a left or outer join follows.
func (s Stream[K, V]) Repartition(name string, key serde.Serde[K], value serde.Serde[V], partitions int32) Keyed[K, V] {
	if partitions < 0 {
		s.flow.errorf("repartition %s: %d is not a number of partitions", name, partitions)
	}
	return Keyed[K, V]{
		Stream: Stream[K, V]{flow: through(s.flow, NewTopic(name+"-repartition", key, value), partitions)},
		key:    key,
		value:  value,
	}
}

// ByKey prepares the stream for a join or an aggregation. If an operator may have changed the
// keys it is Repartition; otherwise it only names the serdes.
func (s Stream[K, V]) ByKey(name string, key serde.Serde[K], value serde.Serde[V]) Keyed[K, V] {
	if s.rekeyed {
		return s.Repartition(name, key, value, 0)
	}
	s.flow.require(key != nil && value != nil, "a serde of "+name)
	return Keyed[K, V]{Stream: s, key: key, value: value}
}

// through passes a flow through an internal topic.
func through[K, V any](in *flow[Record[K, V]], topic Topic[K, V], partitions int32) *flow[Record[K, V]] {
	addSink(in, topic, &graph.Sink{Topic: task.Topic{Name: topic.Name, Internal: true}, Partitions: partitions})
	return addSource(in.node.Builder(), topic, true)
}

// partialKey is implemented by a serde whose records are partitioned by a part of the key.
type partialKey interface {
	partitionKey(encoded []byte) []byte
}

// addSink adds a node that writes a topic.
func addSink[K, V any](in *flow[Record[K, V]], topic Topic[K, V], sink *graph.Sink) {
	out := newFlow[struct{}](&graph.Node{Kind: "sink", Parents: []*graph.Node{in.node}, Sink: sink})
	out.require(topic.Key != nil && topic.Value != nil, "a serde of topic "+topic.Name)
	in.subscribe(func(t *task.Task) func(Record[K, V]) {
		w := newWriter(t, topic, t.Output(sink.Topic))
		w.needsKey = sink.Topic.Internal && !out.node.ReachesNullKeyJoin()
		return w.write
	})
}

func newWriter[K, V any](t *task.Task, topic Topic[K, V], output *task.Output) *writer[K, V] {
	w := &writer[K, V]{task: t, output: output, partition: topic.Partition,
		key: keyCodec(t, topic.Key, output.Topic()), value: valueCodec(t, topic.Value, output.Topic())}
	w.partial, _ = topic.Key.(partialKey)
	return w
}

// writer encodes the records of a sink.
type writer[K, V any] struct {
	task      *task.Task
	output    *task.Output
	key       *codec[K]
	value     *codec[V]
	needsKey  bool
	partition func(Record[K, V], int32) int32
	partial   partialKey
}

func (w *writer[K, V]) write(r Record[K, V]) {
	if r.NullKey && w.needsKey {
		w.task.Counters().Dropped.Add(1)
		return
	}
	out := client.ProducerRecord{Key: w.key.encodeOrNull(r.Key, r.NullKey), Value: w.value.encodeOrNull(r.Value, r.NullValue),
		Headers: r.Headers, Timestamp: r.Time}
	switch {
	case w.task.Failed():
		return
	case r.Time.UnixMilli() < 0:
		w.task.Fail(task.Produce, fmt.Errorf("the record for topic %s has no time, or one before 1970", w.output.Topic()))
		return
	case w.partition != nil:
		n := w.output.Partitions()
		p := w.partition(r, n)
		if p < 0 || p >= n {
			w.task.Fail(task.Produce, fmt.Errorf("topic %s has %d partitions, but partition %d was chosen", w.output.Topic(), n, p))
			return
		}
		out.Partition = &p
	case w.partial != nil && !r.NullKey:
		out.Partition = new(task.PartitionOf(w.partial.partitionKey(out.Key), w.output.Partitions()))
	}
	w.output.Send(out)
}
