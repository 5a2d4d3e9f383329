package sink

import (
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/mongo"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/connectors/mongodb/sink/sinktest"
)

func (r *rig) putWithoutID() error {
	return r.sink.Put(r.Context(), sinktest.Case{Records: []string{"{a:1}"}}.Converted(r))
}

func TestRepeatedRecordGetsTheSameObjectID(t *testing.T) {
	for _, model := range []string{"DefaultWriteModelStrategy", "InsertOneDefaultStrategy"} {
		var commands [2]string
		for i := range commands {
			r := newRig(t, setModel+model)
			must(t, r.putWithoutID())
			commands[i] = r.last.String()
		}
		if commands[0] != commands[1] {
			t.Errorf("%s sent %s, and then %s", model, commands[0], commands[1])
		}
	}
}

// namedTask is a task of a connector whose topics all have one id.
type namedTask struct {
	connect.SinkTask
	name, topicID string
}

func (n namedTask) Connector() string     { return n.name }
func (n namedTask) TopicID(string) string { return n.topicID }

func TestObjectIDsDifferByThePlaceOfTheirRecord(t *testing.T) {
	at := time.Unix(0x70000000, 0)
	seen := map[string]bool{}
	for _, task := range []namedTask{{name: "a", topicID: "x"}, {name: "a", topicID: "y"}, {name: "b", topicID: "x"}} {
		ids := objectIDs{task: task}
		for _, r := range []client.Record{{Topic: "t"}, {Topic: "t", Offset: 1}, {Topic: "t", Partition: 1}, {Topic: "u"}} {
			r.Timestamp = at
			id := ids.derive(&r)
			if seen[id.Hex()] || !id.Timestamp().Equal(at) {
				t.Errorf("%v gives %v the id %v", task, r, id)
			}
			seen[id.Hex()] = true
		}
	}
}

func TestObjectIDKeepsItsFormat(t *testing.T) {
	ids := objectIDs{task: namedTask{name: "a", topicID: "x"}}
	for seconds, want := range map[int64]string{-1: "00000000", 0x70000000: "70000000", 1 << 40: "ffffffff"} {
		if got := ids.derive(&client.Record{Topic: "t", Partition: 2, Offset: 5, Timestamp: time.Unix(seconds, 0)}).Hex(); got != want+"3d474f247dfef60c" {
			t.Errorf("the second %d gives %s", seconds, got)
		}
	}
}

func TestInsertThatFindsItsObjectIDIsDone(t *testing.T) {
	for index, rejected := range map[string][]int64{"_id_": nil, "a_1": {0}} {
		r := newRig(t, setModel+"InsertOneDefaultStrategy")
		r.outcomes = []error{mongo.WriteException{WriteErrors: []mongo.WriteError{{Code: duplicateKey, Message: "E11000 in d.c index: " + index + " dup key"}}}}
		must(t, r.putWithoutID())
		r.expect("insert 0", rejected...)
	}
}
