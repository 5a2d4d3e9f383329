package manual

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// The schemas get the ids 1 to 4 in the source's registry.
const registerSchemas = `
echo '"long"' > key.avsc
echo '{"type":"record","name":"R","fields":[{"name":"id","type":"long"},{"name":"note","type":"string","default":""}]}' > v1.avsc
echo '{"type":"record","name":"R","fields":[{"name":"id","type":"long"}]}' > v2.avsc
echo '{"type":"object"}' > any.json
barnabas schema register t-key key.avsc; barnabas schema register t-value v1.avsc; barnabas schema register t-value v2.avsc
barnabas schema register any any.json
`

// awkward makes keys, values and headers that are hard to keep.
type awkward struct{ *rand.Rand }

func (a awkward) oneOf(choices ...string) string { return choices[a.IntN(len(choices))] }

func (a awkward) number() string {
	digits := fmt.Sprint(a.Uint64() >> a.IntN(64))
	return a.oneOf("", "-") + a.oneOf(digits, digits, digits+"0000", "0."+digits, "0.000"+digits, digits+".50", "1e"+fmt.Sprint(a.IntN(400)), "1E-7", "0", "0.0", "1000000000000000")
}

func (a awkward) json(depth int) string {
	var parts []string
	kind := a.IntN(2)
	for range a.IntN(4) {
		value := a.oneOf(a.number(), a.number(), "null", "true", `"a"`, `"ü😀"`, `"\u00fc\/"`, `"\ud800"`, `"\n\u001b"`, "\"\u2028\x7f\"", `"<&>"`)
		if depth > 0 && a.IntN(3) == 0 {
			value = a.json(depth - 1)
		}
		parts = append(parts, []string{"", a.oneOf(`"b":`, `"a":`, `"1":`, `"id":`, `"id": `)}[kind]+value)
	}
	return "[{"[kind:kind+1] + strings.Join(parts, a.oneOf(",", ",", ",", ", ", ",\n\t")) + "]}"[kind:kind+1]
}

func (a awkward) plain() []byte {
	if a.IntN(8) == 0 {
		return nil
	}
	return []byte(a.oneOf(a.json(2), a.json(2), a.json(0), a.json(0), a.number(), "", " ", "null", `"quoted"`, "a\r\nb", "\x1b[31merror", "\uFFFD", "\xff\x00", "\x81\xa1a\xcf\xff\xff\xff\xff\xff\xff\xff\xff"))
}

func framed(id int, payload []byte) []byte {
	return append(binary.BigEndian.AppendUint32([]byte{0}, uint32(id)), payload...)
}

func (a awkward) record() client.ProducerRecord {
	long := func() []byte { return binary.AppendVarint(nil, int64(a.Uint64())>>a.IntN(64)) }
	r := client.ProducerRecord{Topic: "t", Key: a.plain(), Value: a.plain(), Timestamp: time.Now().Add(-time.Duration(a.IntN(1000)) * time.Second)}
	if a.IntN(4) == 0 {
		r.Key = framed(1, long())
	}
	switch a.IntN(8) {
	case 0:
		r.Value = framed(2, append(long(), "\x04a\x1b"...))
	case 1:
		r.Value = framed(3, long())
	case 2:
		r.Value = framed(4, []byte(`{"a": `+a.number()+`}`))
	case 3:
		r.Value = long()
		r.Headers = []client.Header{{Key: "__value_schema_id", Value: framed(3, nil)}}
	}
	for range a.IntN(4) {
		r.Headers = append(r.Headers, client.Header{Key: a.oneOf("h", "h", "", "a=b:c", "\xff"), Value: a.plain()})
	}
	return r
}

func (r *reader) properties() client.Properties {
	return client.Properties{"bootstrap.servers": r.localize("127.0.0.1:9092"), "auto.offset.reset": "earliest"}
}

// records returns the first records of a topic with one partition.
func (r *reader) records(topic string, count int) (all []client.ProducerRecord) {
	consumer, err := client.NewConsumer(r.properties())
	requireNoError(r.t, err)
	defer func() { requireNoError(r.t, consumer.Close()) }()
	requireNoError(r.t, consumer.Assign(client.TopicPartition{Topic: topic}))
	for ctx := testwait.Context(r.t); len(all) < count; {
		polled, err := consumer.Poll(ctx)
		requireNoError(r.t, err)
		for record := range polled.All() {
			all = append(all, client.ProducerRecord{Key: record.Key, Value: record.Value, Headers: record.Headers, Timestamp: record.Timestamp})
		}
	}
	return all
}

// withIDs returns records with the ids that their schemas have in another registry.
func withIDs(records []client.ProducerRecord, ids map[int]int) (changed []client.ProducerRecord) {
	replace := func(data []byte) []byte {
		for from, to := range ids {
			if payload, found := bytes.CutPrefix(data, framed(from, nil)); found {
				return framed(to, payload)
			}
		}
		return data
	}
	for _, r := range records {
		r.Key = replace(r.Key)
		r.Value = replace(r.Value)
		r.Headers = slices.Clone(r.Headers)
		for i := range r.Headers {
			r.Headers[i].Value = replace(r.Headers[i].Value)
		}
		changed = append(changed, r)
	}
	return changed
}

func TestAwkwardRecordsKeepTheirBytesOnEachRoute(t *testing.T) {
	const count = 500
	requireNoError(t, kit.InstallJQ())
	binary := build(t)
	source := newReader(t, binary)
	source.startServer(block{script: "./barnabas dev\n"}, 0)
	target := newReader(t, binary)
	target.startServer(block{script: "./barnabas dev\n"}, 0)
	source.run(block{script: "barnabas topic create t pipe indented compact console -p 1" + registerSchemas})

	producer, err := client.NewProducer(source.properties())
	requireNoError(t, err)
	a := awkward{rand.New(rand.NewPCG(1, 0))}
	for range count {
		producer.Send(t.Context(), a.record(), nil)
	}
	requireNoError(t, producer.Close())
	want := source.records("t", count)
	var selected []map[string]int64
	for offset, r := range want {
		selected = append(selected, map[string]int64{"partition": 0, "offset": int64(offset), "timestampMs": r.Timestamp.UnixMilli()})
	}
	request, err := json.Marshal(map[string]any{"records": selected})
	requireNoError(t, err)
	requireNoError(t, os.WriteFile(filepath.Join(source.dir, "request"), request, 0o600))
	source.run(block{script: "barnabas consume t -o json > lines"})
	lines := strings.Split(source.read("lines"), "\n")
	expect := func(on *reader, topic string, want []client.ProducerRecord) {
		for i, got := range on.records(topic, count) {
			if !reflect.DeepEqual(got, want[i]) {
				t.Errorf("%s: %s\ngot  %q %q %q\nwant %q %q %q", topic, lines[i], got.Key, got.Value, got.Headers, want[i].Key, want[i].Value, want[i].Headers)
				return
			}
		}
	}

	for topic, route := range map[string]string{
		"pipe":     "barnabas consume t -o json",
		"indented": "jq . lines",
		"compact":  "jq -c . lines",
		"console":  "curl -sSf -H 'Content-Type: application/json' -d @request http://127.0.0.1:8080/api/topics/t/download",
	} {
		source.run(block{script: route + " | barnabas produce " + topic})
		expect(source, topic, want)
	}

	// The target has each schema under another id. The second version of its subject is the source's first.
	target.run(block{script: fmt.Sprintf(`barnabas topic create t -p 1
for s in any.json:any v2.avsc:t-value v1.avsc:t-value key.avsc:t-key; do barnabas schema register ${s#*:} %[1]s/${s%%:*}; done
jq . %[1]s/lines | barnabas produce t`, source.dir)})
	expect(target, "t", withIDs(want, map[int]int{4: 1, 3: 2, 2: 3, 1: 4}))
}
