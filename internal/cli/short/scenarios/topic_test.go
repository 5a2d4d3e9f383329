package scenarios

import (
	"errors"
	"io"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/tool"
	"barnabas/internal/testnode"
)

func TestTopicsAreCreatedListedAndDescribed(t *testing.T) {
	s := start(t, testnode.AutoCreateTopics()) // no command may create a missing topic
	s.expect(0, "topic create a1 a2 _a3 -p 2 -r 1 -c cleanup.policy=compact,delete", "a1 created a2 created")
	s.expect(0, "topic list _?a[0-9]", "TOPIC PARTITIONS REPLICAS a1 2 1 a2 2 1", "!_a3")
	s.expect(0, "topic list _a3 -i -o json", `[ { "name": "_a3", "internal": true, "partitionCount": 2, "replicationFactor": 1 } ]`)
	s.expect(0, "topic list a -o json", " [] ")
	s.expect(short.ExitUsage, "topic list *", "not a regular expression")
	s.expect(short.ExitConflict, "topic create a1 a4", "a4 created", "topic a1: ", "!a1 created")
	s.expect(0, "topic create a1 a5 --if-not-exists", "a1 exists a5 created")
	s.expect(short.ExitFailed, "topic create a6 -r 9", "!created")
	s.expect(short.ExitUsage, "topic create a6 -p 0")

	s.stage.Act("topic a-full 3 0")
	s.expect(0, "topic describe a-full", "Partitions 2", "retention.ms -1 DYNAMIC_TOPIC_CONFIG", "END-OFFSET 0 1 1 1 0 3 1 1 1 1 0 0", "!segment.ms")
	s.expect(0, "topic describe a-full -a", "segment.ms")
	s.expect(0, "topic describe -r a-f.* -o json", `"retention.ms": { "value": "-1"`, `"isr": [ 1 ], "startOffset": 0, "endOffset": 3`)
	s.expect(short.ExitNotFound, "topic describe a1 a-absent", "cleanup.policy compact,delete", `There is no topic "a-absent"`)
	s.expect(0, "topic list a-.*", "!a-absent")
}

func TestOnlyAnAlterThatCanDeleteRecordsAsks(t *testing.T) {
	s := start(t, testnode.AutoCreateTopics()) // no command may create a missing topic
	s.expect(0, "topic create b -c retention.ms=5000000", "created")
	s.expect(0, "topic alter b -s retention.ms=6000000 -s max.message.bytes=2000 -p 3", "b altered", "!This will")
	s.await(0, "topic describe b", "Partitions 3", "retention.ms 6000000", "max.message.bytes 2000")
	s.expect(0, "topic alter b -p 3", "b unchanged")
	for _, change := range []string{"-s retention.ms=100000", "-s retention.bytes=100000", "-s cleanup.policy=compact", "-d retention.ms"} {
		s.expect(short.ExitNotConfirmed, "topic alter b -p 4 "+change, "can delete records on "+s.address)
	}
	s.expect(short.ExitFailed, "topic alter b -p 4 -s retention.mss=1 --yes", "Did you mean: retention.ms")
	s.expect(short.ExitFailed, "topic alter b -d retention.mss", "Did you mean: retention.ms")
	s.expect(short.ExitFailed, "topic alter b -p 2 -s retention.ms=7000000")
	s.expect(short.ExitNotFound, "topic alter b b-absent -p 4")
	s.expect(short.ExitUsage, "topic alter b")
	s.expect(short.ExitUsage, "topic alter b -s retention.ms=1 -d retention.ms")
	s.expect(0, "topic describe b", "Partitions 3", "retention.ms 6000000")
	s.typing("y\n").expect(0, "topic alter b -s retention.ms=100000 -d max.message.bytes", "b: retention.ms from 6000000 to 100000", "b altered")
	s.await(0, "topic describe b", "retention.ms 100000", "!max.message.bytes")
}

func TestAddingPartitionsAsksWhereKeysWouldMove(t *testing.T) {
	s := start(t)
	s.stage.Act("topic keyed 0", "topic unkeyed 1")
	producer, err := client.NewProducer(client.Properties{"bootstrap.servers": s.address})
	if err != nil {
		t.Fatal(err)
	}
	_, err = producer.SendSync(t.Context(), client.ProducerRecord{Topic: "keyed", Key: []byte("a")})
	if err := errors.Join(err, producer.Close()); err != nil {
		t.Fatal(err)
	}
	s.expect(0, "topic alter unkeyed -p 2", "altered", "!This will")
	s.expect(short.ExitNotConfirmed, "topic alter keyed unkeyed -p 3", "keyed: from 1 to 3 partitions", "--yes", "!unkeyed:")
	s.expect(0, "topic describe keyed", "Partitions 1")
	s.expect(0, "topic alter keyed -p 3 --yes", "keyed altered")
}

func TestTopicsAreDeletedOnlyWhenAllExistAndTheUserAgrees(t *testing.T) {
	s := start(t, testnode.AutoCreateTopics()) // no command may create a missing topic
	s.stage.Act("topic c1 3 4", "topic c2 0", "topic c22 0", "topic _c3 0", "commit c-group c1 1")
	s.expect(short.ExitNotConfirmed, "topic delete c1 c2", "delete 2 topics on "+s.address, "c1 (2 partitions, up to 7 records) c2 (1 partition, no records)")
	s.typing("\n").expect(short.ExitNotConfirmed, "topic delete c1")
	s.expect(short.ExitNotFound, "topic delete c1 c-absent --yes")
	s.expect(short.ExitFailed, "topic delete c1 __consumer_offsets --yes", "coordinators")
	s.expect(short.ExitFailed, "topic alter __consumer_offsets -p 99", "coordinators")
	s.expect(0, "topic list c[0-9]+", "c1 2 1 c2 1 1 c22 1 1")
	s.typing("y\n").expect(0, "topic delete -r _?c[0-9]", "c1 deleted c2 deleted")
	s.expect(0, "topic list -i _?c[0-9]+", "REPLICAS _c3 1 1 c22 1 1")
	s.expect(short.ExitNotFound, "topic delete -r c[0-9] --yes")
	s.expect(0, "topic delete c1 c22 --if-exists -y -o json", `[ { "name": "c22", "status": "deleted" } ]`)
	s.expect(0, "topic delete c1 --if-exists -o json", " [] ")
}

func TestTopicsAreEmptiedOnlyWhenAllCanBeAndTheUserAgrees(t *testing.T) {
	s := start(t, testnode.AutoCreateTopics()) // no command may create a missing topic
	s.stage.Act("topic m1 3 4", "topic m2 2", "topic m3 0", "commit m-group m1 1")
	s.expect(0, "topic create m-table _m-state -c cleanup.policy=compact")
	s.expect(short.ExitConflict, "topic empty _m-state --yes", "the state of a service")
	s.expect(short.ExitNotConfirmed, "topic empty m1", "delete all records of 1 topic on "+s.address, "m1 (2 partitions, up to 7 records)")
	s.expect(short.ExitNotFound, "topic empty m1 m-absent --yes")
	s.expect(short.ExitFailed, "topic empty m1 __consumer_offsets --yes", "coordinators")
	s.expect(short.ExitConflict, "topic empty m1 m-table --yes", "m-table has cleanup.policy=compact", "topic alter m-table --set cleanup.policy=compact,delete")
	s.expect(0, "topic describe m1", "END-OFFSET 0 1 1 1 0 3 1 1 1 1 0 4")

	s.typing("y\n").expect(0, "topic empty m1 m3", "m1 emptied m3 emptied")
	s.expect(0, "topic describe m1 m2", "END-OFFSET 0 1 1 1 3 3 1 1 1 1 4 4", "END-OFFSET 0 1 1 1 0 2")
	s.expect(0, "topic alter m-table --set cleanup.policy=compact,delete --yes")
	s.await(0, "topic empty -r m-t.* -y -o json", `[ { "name": "m-table", "status": "emptied" } ]`)
}

func TestATopicIsEmptiedWithoutTheRightToReadItsConfiguration(t *testing.T) {
	s := startSecured(t)
	s.expect(0, "topic create j-log")
	s.expect(0, "topic create j-table -c cleanup.policy=compact")
	s.expect(0, "user create jo --password p")
	s.expect(0, "acl create jo --allow delete --topic j- --prefixed")
	s.as("SCRAM-SHA-512", "jo", "p").await(short.ExitFailed, "topic empty j-log j-table -y", "j-log emptied", "j-table-0", "!j-table emptied")
}

// lateYes is a user who agrees after something else has happened.
type lateYes func()

func (happen lateYes) Read(p []byte) (int, error) {
	happen()
	return copy(p, "y\n"), nil
}

func TestARecordThatArrivesDuringTheQuestionIsNotDeleted(t *testing.T) {
	s := start(t)
	s.stage.Act("topic k-live 3")
	asked := s
	asked.run = func(c short.Command, args []string, o tool.IO) int {
		o.Stdin = lateYes(func() {
			late := tool.IO{Context: o.Context, Stdin: strings.NewReader("late\n"), Stdout: io.Discard, Stderr: io.Discard}
			if exit := short.Run(produce.Command(), []string{"k-live", "-b", s.address}, late); exit != 0 {
				t.Errorf("produce: exit %d", exit)
			}
		})
		return short.RunOnTerminal(c, args, o)
	}
	asked.expect(0, "topic empty k-live", "up to 3 records", "k-live emptied")
	s.expect(0, "topic describe k-live", "END-OFFSET 0 1 1 1 3 4")
}
