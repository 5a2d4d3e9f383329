package mirror

import (
	"bytes"
	"encoding/hex"
	"math/rand/v2"
	"slices"
	"testing"

	"barnabas/client"
	"barnabas/connect"
)

// The source has gaps, the target has markers and duplicates, and syncs get lost.
func TestTranslationSkipsNoRecord(t *testing.T) {
	for seed := range uint64(30) {
		random := rand.New(rand.NewPCG(seed, 1))
		var source []int64
		for offset := range int64(3000) {
			if random.IntN(4) > 0 {
				source = append(source, offset)
			}
		}
		var history syncHistory
		lastCopy := map[int64]int64{}
		end := int64(0)
		for i := 0; i < len(source); i++ {
			end += int64(random.IntN(20) / 19)
			lastCopy[source[i]] = end
			if random.IntN(5) == 0 {
				history = history.add(offsetPair{upstream: source[i], downstream: end})
			}
			end++
			if random.IntN(300) == 0 {
				i = max(i-random.IntN(100), -1)
			}
		}
		if len(history) > maxSyncs {
			t.Fatalf("%d syncs", len(history))
		}
		for offset := range int64(3001) {
			downstream, ok := history.translate(offset)
			if i, _ := slices.BinarySearch(source, offset); ok && i < len(source) && lastCopy[source[i]] < downstream {
				t.Fatalf("seed %d: %d translates to %d, and the copy of %d is at %d", seed, offset, downstream, source[i], lastCopy[source[i]])
			}
		}
	}
}

func TestRepetitionIsInProportionToLag(t *testing.T) {
	const end = 10_000_000
	var history syncHistory
	for offset := int64(0); offset <= end; offset += 100 {
		history = history.add(offsetPair{upstream: offset, downstream: offset})
	}
	for lag := int64(1); lag < end; lag += lag/3 + 1 {
		if downstream, ok := history.translate(end - lag); !ok || end-lag-downstream > lag+100 {
			t.Errorf("a group with lag %d reads %d records again", lag, end-lag-downstream)
		}
	}
}

func TestNewRemoteTopicVoidsOldOffsets(t *testing.T) {
	history := syncHistory{}.add(offsetPair{upstream: 10, downstream: 500}).add(offsetPair{upstream: 20, downstream: 0})
	if downstream, ok := history.translate(15); ok {
		t.Errorf("15 translates to %d", downstream)
	}
	if !history.supersedes(offsetPair{upstream: 21, downstream: 1}, offsetPair{upstream: 15, downstream: 501}) {
		t.Error("a checkpoint of the deleted topic stays")
	}
}

func TestFormats(t *testing.T) {
	p := client.TopicPartition{Topic: "t", Partition: 2}
	key, value := encodeHeartbeat("A", "B", 258)
	for want, got := range map[string][]byte{
		"00017400000002":                             appendPartition(nil, p),
		"00000000000000070000000000000005":           offsetPair{upstream: 7, downstream: 5}.append(nil),
		"00016700017400000002":                       checkpointKey{group: "g", TopicPartition: p}.encode(),
		"00000000000000000007000000000000000500016d": checkpoint{upstream: 7, downstream: 5, metadata: "m"}.encode(),
		"000141000142":                               key,
		"00000000000000000102":                       value,
	} {
		if hex.EncodeToString(got) != want {
			t.Errorf("got %x, want %s", got, want)
		}
	}
}

func FuzzDecode(f *testing.F) {
	f.Add(checkpointKey{group: "g", Topic: "t"}.encode(), checkpoint{}.encode())
	f.Add(appendPartition(nil, client.TopicPartition{Topic: "t"}), offsetPair{upstream: 1, downstream: 2}.append(nil))
	f.Add([]byte{255, 255}, []byte{})
	f.Fuzz(func(t *testing.T, key, value []byte) {
		if k, c, err := decodeCheckpoint(key, value); err == nil && (!bytes.HasPrefix(key, k.encode()) || !bytes.HasPrefix(value, c.encode())) {
			t.Errorf("checkpoint %v %v", k, c)
		}
		if p, s, err := decodeSync(key, value); err == nil && (!bytes.HasPrefix(key, appendPartition(nil, p)) || !bytes.HasPrefix(value, s.append(nil))) {
			t.Errorf("sync %v %v", p, s)
		}
	})
}

func configured(t *testing.T, pairs ...string) *sourceConnector {
	p := map[string]string{"source.cluster.alias": "A", "target.cluster.alias": "B", "source.cluster.bootstrap.servers": "127.0.0.1:1", "target.cluster.bootstrap.servers": "127.0.0.1:1"}
	for pair := range slices.Chunk(pairs, 2) {
		p[pair[0]] = pair[1]
	}
	c := new(sourceConnector)
	must(t, connect.Configure(c, p).Err())
	return c
}

func TestWhichTopicsAreMirrored(t *testing.T) {
	for _, test := range []struct {
		config  []string
		yes, no []string
	}{
		{nil, []string{"t", "C.t", "t.B", "x.internal", "Bt"}, []string{"B.t", "C.B.t", "B.heartbeats", "__x", ".x", "t.replica", "C.checkpoints.internal", "mm2-status.C.internal"}},
		{[]string{"topics", "a|b"}, []string{"a", "heartbeats", "C.heartbeats"}, []string{"ab", "my-heartbeats"}},
		{[]string{"topics", "a", "heartbeats.replication.enabled", "false"}, nil, []string{"heartbeats"}},
		{[]string{"replication.policy.separator", "_"}, []string{"B.t"}, []string{"B_t", "C_checkpoints_internal", "mm2-offset-syncs_B_internal"}},
		{[]string{"replication.policy.class", identityPolicy}, []string{"B.t"}, []string{"B.heartbeats"}},
		{[]string{"target.cluster.alias", "eu.west"}, []string{"eu.t"}, []string{"eu.west.t"}},
	} {
		c := configured(t, test.config...)
		for _, topic := range append(test.yes, test.no...) {
			if got, err := c.mirrors(topic); err != nil || got != slices.Contains(test.yes, topic) {
				t.Errorf("%v: %s: %v, %v", test.config, topic, got, err)
			}
		}
	}
}

func TestRemoteACLsAllowNoWrites(t *testing.T) {
	acl := func(topic, principal, host, operation, permission string) client.ACL {
		return client.ACL{ResourceName: topic, Principal: principal, Host: host, Operation: operation, Permission: permission}
	}
	got, err := configured(t).remoteACLs([]client.ACL{
		acl("t", "w", "*", "WRITE", "ALLOW"), acl("t", "a", "*", "ALL", "ALLOW"), acl("t", "d", "h", "ALL", "DENY"), acl("B.t", "r", "*", "READ", "ALLOW"),
	})
	if want := []client.ACL{acl("A.t", "a", "*", "READ", "ALLOW"), acl("A.t", "d", "h", "ALL", "DENY")}; err != nil || !slices.Equal(got, want) {
		t.Errorf("got %v, %v", got, err)
	}
}

type discard struct{ connect.Batch }

func (discard) Add(*connect.Record) error                                  { return nil }
func (discard) AddThen(*connect.Record, func(client.RecordMetadata)) error { return nil }
func (discard) Mark(_, _ connect.Position) error                           { return nil }

func TestCopyAllocatesOnlyForSyncs(t *testing.T) {
	task := &sourceTask{sourceConnector: configured(t), writer: new(syncWriter)}
	var records []*client.Record
	for offset := range int64(1000) {
		records = append(records, &client.Record{Offset: offset, Value: []byte("v"), Headers: []client.Header{{Key: "h"}}})
	}
	p := new(partitionCopy)
	if n := testing.AllocsPerRun(10, func() { must(t, task.copy(discard{}, p, records)) }); n > 20 {
		t.Errorf("%v allocations for 1000 records", n)
	}
}
