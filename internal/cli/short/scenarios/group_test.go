package scenarios

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/testnode"
)

func TestAGroupIsMovedOnlyWhereTheCommandLineSays(t *testing.T) {
	s := start(t, testnode.AutoCreateTopics()) // no command may create a missing topic
	s.stage.Act("topic d1 10 10", "topic d2 5", "commit d d1 4 6", "commit d d2 5", "commit d-other d1 1")
	const untouched = "d1 0 4 10 6 - d1 1 6 10 4 - d2 0 5 5 0 -"
	s.expect(0, "group describe d", "Type classic State Empty", "Lag 10", untouched)
	for options, want := range map[string]string{
		"--to start":                      "d1 0 4 0 - d1 1 6 0 - d2 0 5 0 -",
		"--to END -t d1":                  "d1 0 4 10 - d1 1 6 10 -",
		"--to 2024-01-01T00:00:07Z":       "d1 0 4 7 - d1 1 6 7 - d2 0 5 5 no-later-record",
		"--to 1704067202 -t d2":           "d2 0 5 2 -",
		"--to @1704067203000 -t d2":       "d2 0 5 3 -",
		"--to 1969-12-31T23:59:59.999Z":   "d1 0 4 0 -",
		"--to 1h -t d1 -p 0":              "d1 0 4 10 no-later-record",
		"--to-offset 7 -t d1,d2":          "d1 1 6 7 - d2 0 5 5 above-log-end",
		"--shift-by -5":                   "d1 0 4 0 below-log-start d1 1 6 1 -",
		"--to-group d-other --topics d1 ": "ADJUSTED d1 0 4 1 -",
	} {
		s.expect(0, "group seek d --dry-run "+options, want)
	}
	for _, options := range []string{"", "--to 7", "--to soon", "--to end --shift-by 1", "--to end -p 0", "--to end --topics=", "--to end -t d1 -p x"} {
		s.expect(short.ExitUsage, "group seek d --yes "+options)
	}
	for _, line := range []string{"d --to end -t d1,d-absent", "d --to end -t d1 -p 2", "d-absent --to end", "d --to-group d-absent", "d --to-group d-other -t d2"} {
		s.expect(short.ExitNotFound, "group seek --yes "+line)
	}
	s.expect(short.ExitNotConfirmed, "group seek d --to start", `move the group "d" to the start on `+s.address, "d1-1 from 6 to 0")
	s.expect(0, "group describe d", untouched)

	s.typing("y\n").expect(0, "group seek d --to start -t d1 -p 1 -o json", `[ { "topic": "d1", "partition": 1, "previousOffset": 6, "offset": 0 } ]`)
	s.expect(0, "group describe d", "d1 0 4 10 6 - d1 1 0 10 10 - d2 0 5 5 0 -")
	s.expect(0, "group seek d-new --to-group d -y", `create the group "d-new"`)
	s.expect(0, "group describe d-new -o json", `"lag": 16`)
}

func TestGroupsAndTheirOffsetsAreDeleted(t *testing.T) {
	s := start(t)
	s.stage.Act("topic e1 3", "topic e2 3", "commit e e1 1", "commit e e2 2")
	s.expect(short.ExitNotConfirmed, "group delete e", "delete 1 group on "+s.address, "e (classic group, offsets of e1, e2)")
	s.expect(short.ExitNotConfirmed, "group delete e -t e1", "e: e1 (1 partition)")
	s.expect(short.ExitUsage, "group delete e --topics= --yes")
	s.expect(short.ExitNotFound, "group delete e e-absent --yes")
	s.expect(short.ExitNotFound, "group delete e -t e1,e3 --yes")
	s.expect(0, "group describe e", "e1 0 1 3 2 - e2 0 2 3 1 -")
	s.expect(0, "group delete e -t e1 --yes")
	s.expect(0, "group describe e", "MEMBER e2 0 2 3 1 -")
	s.expect(0, "group delete e e-absent --if-exists --yes", "e deleted")
	s.expect(short.ExitNotFound, "group describe e", `There is no group "e"`)
}

func TestNamesOfMembersReachNoTerminalAsControlCodes(t *testing.T) {
	s := start(t)
	s.stage.Act("topic f 3")
	const name = "f\x1b[2J\u009b"
	consumer, err := client.NewConsumer(client.Properties{"bootstrap.servers": s.address, "group.id": name, "client.id": "app\x1b[31m",
		"group.protocol": "consumer", "auto.offset.reset": "earliest"})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = consumer.Close() }()
	if err := consumer.Subscribe([]string{"f"}, client.RebalanceListener{}); err != nil {
		t.Fatal(err)
	}
	ctx := testwait.Context(t)
	for records := 0; records == 0; {
		polled, err := consumer.Poll(ctx)
		if err != nil {
			t.Fatal(err)
		}
		records = polled.Len()
	}
	escaped := func(texts ...string) []string { return append(texts, "!\x1b", "!\u009b") }
	s.expect(0, "group list --type consumer", escaped(`f\x1b[2J\u009b consumer consumer`)...)
	s.expect(0, "group describe "+name, escaped("Members 1", `app\x1b[31m - 127.0.0.1 1`)...)
	s.expect(0, "group describe -o json "+name, escaped(`"clientId": "app\u001b[31m"`)...)
	s.expect(short.ExitConflict, "group seek --to end -t f -y "+name, escaped("has 1 member", "!This will")...)
	s.expect(short.ExitConflict, "group delete -y "+name, escaped("has 1 member")...)
}

func TestAShareGroupIsDescribedMovedAndDeleted(t *testing.T) {
	s := start(t)
	s.stage.Act("topic g 10", "share-join g-share worker g")
	s.expect(0, "group list --type share", "g-share share share Stable")
	s.expect(0, "group describe g-share", "Type share", "START-OFFSET END-OFFSET LAG MEMBERS g 0 - 10 - 1", "worker")
	s.expect(short.ExitConflict, "group seek g-share --to start -y")
	s.stage.Act("share-leave g-share worker")
	s.expect(0, "group seek g-share --to-offset 4 -y", "delivery counts", "g 0 - 4")
	s.await(0, "group describe g-share", "Lag 6", "g 0 4 10 6 0")
	s.expect(0, "group seek g-share --shift-by 1 -y", "g 0 4 5")
	s.expect(0, "group delete g-share -t g -y")
	s.expect(0, "group describe g-share", "!START-OFFSET")
	s.expect(0, "group delete g-share -y", "share group", "g-share deleted")
	s.expect(short.ExitNotFound, "group describe g-share")
}

func TestAStreamsGroupIsMovedInItsInputTopicsOnly(t *testing.T) {
	s := start(t)
	s.stage.Act("topic h-in 10", "streams-join h h-in h-counts-changelog")
	s.expect(0, "group describe h", "Type streams", "h-in 0 - 10 - instance", "STANDBY-TASKS instance stage - 127.0.0.1 2 0_0,1_0 -")
	s.expect(short.ExitConflict, "group delete h -y")
	s.stage.Act("streams-leave h", "commit h h-in 7", "commit h h-counts-repartition 0")
	s.expect(0, "group seek h --to start -y", "ADJUSTED h-in 0 7 0", "state stores", "!repartition")
	s.expect(0, "group describe h", "Type streams", "Lag 10")
	s.expect(0, "group delete h -y", "are kept: h-counts-repartition, h-counts-changelog", "h deleted")
	s.expect(0, "topic list h-.*", "h-counts-changelog")
}

func TestACommitBeyondTheEndIsReported(t *testing.T) {
	s := start(t)
	s.stage.Act("topic past1 6", "topic past2 6", "commit past past1 500")
	s.expect(0, "group describe past", "Lag unknown", "past1 0 500 6 - -", "beyond the log end offset in past1-0")
	s.stage.Act("commit past past2 2")
	s.expect(0, "group describe past", "Lag at least 4")
}
