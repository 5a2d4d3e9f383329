package scenarios

import (
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/kafka"
)

const holdsOrders = "A restore holds the topic orders,"

// startRestoring returns a session with the topic orders, which a restore holds, and the ordinary topic other.
func startRestoring(t *testing.T) session {
	if *apache != "" {
		t.Skip("Apache Kafka has no import")
	}
	s := start(t)
	s.expect(0, "topic create orders --config "+kafka.RestoreInProgressKey+"=true")
	s.expect(0, "topic create other")
	return s
}

func TestCommandsSayThatARestoreHoldsATopic(t *testing.T) {
	s := startRestoring(t)
	s.expect(1, "topic describe orders other", holdsOrders, "cluster restore again", "0 1 1 1 - -", "0 1 1 1 0 0", "!Hint")
	s.expect(1, "topic empty orders --yes", holdsOrders)
	s.expect(1, "group seek billing --topics orders --to start --yes", holdsOrders)
	s.stage.Act("commit billing orders 5")
	s.expect(1, "group describe billing", holdsOrders, "orders 0 5")
	s.expect(0, "topic delete orders --yes", "deleted")
}

func TestConsumeAndProduceSayThatTheyWaitForARestore(t *testing.T) {
	s := startRestoring(t)
	launch := func(command short.Command, args ...string) (stdout *testwait.Log, exit chan int) {
		stdout = &testwait.Log{}
		stderr := &testwait.Log{}
		exit = make(chan int, 1)
		go func() {
			defer close(exit)
			exit <- short.Run(command, append(args, "orders", "-b", s.address), tool.IO{Context: t.Context(), Stdin: strings.NewReader("hello\n"), Stdout: stdout, Stderr: stderr})
		}()
		t.Cleanup(func() {
			for range exit {
			}
		})
		testwait.Contains(t, stderr.String, holdsOrders, "waits")
		return stdout, exit
	}
	printed, consumed := launch(consume.Command(), "--follow", "-n", "1")
	_, produced := launch(produce.Command())
	s.expect(0, "topic alter orders --delete "+kafka.RestoreInProgressKey)
	if <-produced != 0 || <-consumed != 0 || printed.String() != "hello\n" {
		t.Errorf("after the restore a command has failed, and consume has printed %q", printed)
	}
}

func TestCommandsReadAStandbyAndExplainWhatItRefuses(t *testing.T) {
	s := startRestoring(t)
	followed := " --config " + kafka.RestoreInProgressKey + "=true --config " + kafka.RestoreFollowsKey + "=npRIs8SrQSeJeDnISxusFA" +
		" --config " + kafka.RestoreLeaderEpochKey + "=1000000"
	s.expect(0, "topic create open"+followed+" --config "+kafka.RestoreReadableKey+"=true")
	s.expect(0, "topic create app-counts-changelog"+followed)
	s.expect(0, "topic create app-words-repartition"+followed)
	s.expect(0, "topic describe open", "0 1 1 1 0 0", "!a standby")
	s.expect(1, "topic describe app-counts-changelog", "a standby for the topic app-counts-changelog,", "cannot be read now")
	const onlyRead = "a standby for the topic open, which can only be read"
	s.expect(1, "topic empty open --yes", onlyRead)
	s.stage.Act("commit app open 0")
	s.stage.Act("commit app app-words-repartition 0")
	s.expect(0, "group describe app", "open 0 0 0 0", "app-words-repartition 0 0 0 0")

	stderr := &testwait.Log{}
	streams := tool.IO{Context: t.Context(), Stdin: strings.NewReader("hello\n"), Stdout: &testwait.Log{}, Stderr: stderr}
	args := []string{"open", "-b", s.address}
	if exit := short.Run(consume.Command(), args, streams); exit != 0 || strings.Contains(stderr.String(), "standby") {
		t.Errorf("consume has ended with %d: %s", exit, stderr)
	}
	produced := make(chan int, 1)
	go func() { produced <- short.Run(produce.Command(), args, streams) }()
	testwait.Contains(t, stderr.String, onlyRead, "waits")
	s.expect(0, "topic alter open --delete "+kafka.RestoreInProgressKey)
	if exit := <-produced; exit != 0 {
		t.Errorf("produce has ended with %d: %s", exit, stderr)
	}
}
