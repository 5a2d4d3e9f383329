package topology

import (
	"bytes"
	"hash/crc32"
	"slices"
	"testing"
)

// FuzzConfigure checks the invariants of the package on any topology record. The seeds are the
// topologies of the vectors.
func FuzzConfigure(f *testing.F) {
	for i, v := range readVectors(f) {
		encoded, err := (&value{Subtopologies: v.Subtopologies}).AppendTo(nil, 0)
		if err != nil {
			f.Fatal(err)
		}
		f.Add(encoded, uint32(i))
	}
	f.Fuzz(func(t *testing.T, encoded []byte, seed uint32) {
		topology := &value{}
		if _, err := topology.ReadFrom(encoded, 0); err != nil {
			return
		}
		before, err := topology.AppendTo(nil, 0)
		if err != nil {
			return
		}
		accepted := Check(topology) == nil
		topics := map[string]int32{}
		for _, s := range topology.Subtopologies {
			for _, name := range s.SourceTopics {
				topics[name] = 2 + int32(crc32.Update(seed, crc32.IEEETable, []byte(name))%(1+seed%3))
			}
		}
		required := RequiredTopics(topology)
		c, refusal := Configure(topology, func(name string) (int32, bool) {
			if _, ok := slices.BinarySearch(required, name); !ok {
				t.Fatalf("Configure depends on %q, which is not a required topic", name)
			}
			return lookup(topics)(name)
		})
		if accepted && refusal == nil {
			checkInvariants(t, c, topics)
		}
		if after, err := topology.AppendTo(nil, 0); err != nil || !bytes.Equal(before, after) {
			t.Fatal("the topology was changed")
		}
	})
}

func checkInvariants(t *testing.T, c *Configured, topics map[string]int32) {
	if c.Subtopologies == nil && (c.Ready() || len(c.Create) > 0) {
		t.Fatalf("no subtopologies, but status %v and topics %v", c.Status, c.Create)
	}
	if missing := !c.Ready() && c.Status.Code == MissingInternalTopics; missing != (len(c.Create) > 0) {
		t.Fatalf("status %v with topics %v to create", c.Status, c.Create)
	}
	for _, topic := range c.Create {
		if _, ok := topics[topic.Name]; ok || topic.Partitions < 1 {
			t.Fatalf("%v cannot be created", topic)
		}
		topics[topic.Name] = topic.Partitions
	}
	users := map[string]int{}
	for _, s := range c.Subtopologies {
		for _, topic := range slices.Concat(s.RepartitionSourceTopics, s.ChangelogTopics) {
			users[topic.Name]++
			if topics[topic.Name] != topic.Partitions {
				t.Fatalf("%v has %d partitions after creation", topic, topics[topic.Name])
			}
		}
	}
	for _, s := range c.Subtopologies {
		var largest int32
		for _, name := range s.SourceTopics {
			largest = max(largest, topics[name])
		}
		for _, topic := range s.RepartitionSourceTopics {
			largest = max(largest, topic.Partitions)
		}
		if s.Tasks != largest || s.Tasks < 1 {
			t.Fatalf("subtopology %s has %d tasks for %d partitions", s.ID, s.Tasks, largest)
		}
		for _, topic := range s.ChangelogTopics {
			if users[topic.Name] == 1 && topic.Partitions != s.Tasks {
				t.Fatalf("%v for %d tasks", topic, s.Tasks)
			}
		}
	}
}
