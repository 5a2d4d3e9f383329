package group

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"strings"
	"testing"

	"barnabas/internal/base/timeline"
	"barnabas/internal/broker/coordinator/machine"
	"barnabas/internal/protocol/kafka"
)

// withMarkers is a core whose log has markers: records without a key, and with a value if they commit.
type withMarkers struct{ *Core }

func (c withMarkers) Replay(r machine.Replayed) error {
	if r.Key != nil {
		return c.Core.Replay(r)
	}
	c.Ended(r.ProducerID, 0, r.Value != nil)
	return nil
}

// modelKey is an offset of a group; producer 0 stands for the committed one.
type modelKey struct {
	producer         int
	group, partition string
}

type modelValue struct{ step, offset int }

// offsetsModel is what the offsets of groups without members should be.
type offsetsModel map[modelKey]modelValue

var (
	modelGroups     = []string{"g", "h"}
	modelPartitions = []string{"t:0", "t:1", "u:0"}
)

// response is what a fetch of all offsets, or of modelPartitions, should say.
func (m offsetsModel) response(group string, all, stable bool) string {
	var lines []string
	for _, partition := range modelPartitions {
		v, stored := m[modelKey{group: group, partition: partition}]
		_, first := m[modelKey{producer: 1, group: group, partition: partition}]
		_, second := m[modelKey{producer: 2, group: group, partition: partition}]
		switch {
		case all && !stored:
		case stable && (first || second):
			lines = append(lines, fmt.Sprintf(`r: %s at -1 epoch -1 "" UNSTABLE_OFFSET_COMMIT`, partition))
		case stored:
			lines = append(lines, fmt.Sprintf(`r: %s at %d epoch %d "m%d"`, partition, v.offset, v.step, v.step))
		default:
			lines = append(lines, fmt.Sprintf(`r: %s at -1 epoch -1 ""`, partition))
		}
	}
	if lines == nil {
		return "r: no offsets"
	}
	return strings.Join(lines, "\n")
}

// change makes a random change in the model and in the core.
func (m offsetsModel) change(s *stage, random *rand.Rand, step int) {
	group := modelGroups[random.IntN(len(modelGroups))]
	first := random.IntN(len(modelPartitions))
	partitions := modelPartitions[first : first+1+random.IntN(len(modelPartitions)-first)]
	producer := random.IntN(3)
	remove := func(match func(modelKey) bool) {
		maps.DeleteFunc(m, func(k modelKey, _ modelValue) bool { return match(k) })
	}
	switch n := random.IntN(20); {
	case n < 11:
		var offsets []string
		for _, partition := range partitions {
			v := modelValue{step: step, offset: random.IntN(100)}
			m[modelKey{producer: producer, group: group, partition: partition}] = v
			offsets = append(offsets, fmt.Sprint(partition, "=", v.offset))
		}
		id := map[int]int{0: -1, 1: 1, 2: 2}[producer]
		s.play(fmt.Sprintf("commit %s as=w offsets=%s epoch=%d metadata=m%d producer=%d", group, strings.Join(offsets, ","), step, step, id))
	case n < 15:
		m.endTransaction(s, 1+random.IntN(2), random.IntN(2) == 0)
	case n < 18:
		remove(func(k modelKey) bool { return k.group == group && k.partition == partitions[0] })
		s.play("delete-offsets " + group + " as=w offsets=" + partitions[0])
	case n < 19:
		remove(func(k modelKey) bool { return k.group == group })
		s.play("delete " + group + " as=w")
	default:
		topic := partitions[0][:1]
		remove(func(k modelKey) bool { return k.partition[:1] == topic })
		s.play("topic-deleted " + topic)
	}
}

// endTransaction writes a marker. Of two offsets, the one that was written later counts.
func (m offsetsModel) endTransaction(s *stage, producer int, commit bool) {
	for k, v := range maps.Clone(m) {
		if k.producer != producer {
			continue
		}
		delete(m, k)
		k.producer = 0
		if commit && v.step > m[k].step {
			m[k] = v
		}
	}
	var marker machine.Record
	if commit {
		marker.Value = []byte{1}
	}
	s.Do(machine.Decision{Records: []machine.Record{marker}, Transaction: &machine.Transaction{ProducerID: kafka.ProducerID(producer)}})
}

func fetchCommand(group string, all, stable bool) string {
	command := "fetch " + group + " as=r"
	if stable {
		command += " stable"
	}
	if !all {
		command += " offsets=" + strings.Join(modelPartitions, ",")
	}
	return command
}

// Each change is in flight for a while, and is then committed or fails.
func TestOffsetsAgreeWithAModel(t *testing.T) {
	for seed := range uint64(20) {
		random := rand.New(rand.NewPCG(seed, 0))
		s := stageAfter("")
		restart := func() {
			s.Start(func(registry *timeline.Registry) machine.Machine {
				s.Core = New(s.options(registry))
				return withMarkers{s.Core}
			})
		}
		restart()
		model := offsetsModel{}
		for step := 1; step <= 60; step++ {
			check := func(stable bool) {
				t.Helper()
				for _, group := range modelGroups {
					for _, all := range []bool{false, true} {
						command := fetchCommand(group, all, stable)
						if got, want := s.play(command), model.response(group, all, stable); got != want {
							t.Fatalf("seed %d, step %d, %s:\n%s\nwant:\n%s", seed, step, command, got, want)
						}
					}
				}
			}
			next := maps.Clone(model)
			s.Hold = true
			next.change(s, random, step)
			check(false)
			group := modelGroups[random.IntN(len(modelGroups))]
			all := random.IntN(2) == 0
			s.play(fetchCommand(group, all, true))
			if random.IntN(5) == 0 {
				if said := s.play("fail NOT_COORDINATOR"); strings.Count(said, "NOT_COORDINATOR") != strings.Count(said, "\n")+1 {
					t.Fatalf("seed %d, step %d: a failed write gave\n%s", seed, step, said)
				}
			} else {
				model = next
				if said, want := s.play("release"), model.response(group, all, true); !strings.HasSuffix(said, want) {
					t.Fatalf("seed %d, step %d: the fetch that waited gave\n%s\nwant:\n%s", seed, step, said, want)
				}
			}
			if random.IntN(10) == 0 {
				restart()
			}
			check(false)
			check(true)
		}
	}
}
