package backlogtest

import (
	"context"
	"flag"
	"fmt"
	"sync"
	"testing"

	"barnabas/client"
	"barnabas/kafkatest"
)

var earlier = flag.String("earlier", "", "this test binary, built against a release")

// Instances of release 0.2 commit no event time for their readers. The day arrives in steps, and each must
// give its results while the instances are replaced one by one, and back.
func TestRollingUpgradeDoesNotStall(t *testing.T) {
	if *earlier == "" {
		t.Skip("needs -earlier; .ci/run long streams builds it")
	}
	addr := kafkatest.Start(t, kafkatest.Topic("visits", partitions), kafkatest.Topic("payments", partitions),
		kafkatest.Topic("badges", partitions), kafkatest.Topic("logins", partitions), kafkatest.Topic("levels", partitions),
		kafkatest.Topic("out", 1)).Addr()
	dirs := []string{t.TempDir(), t.TempDir(), t.TempDir()}
	stops := make([]func(), len(dirs))
	replace := func(i int, program string) {
		if stops[i] != nil {
			stops[i]()
		}
		in := instance{program: program, Properties: client.Properties{"application.id": "app", "bootstrap.servers": addr, "state.dir": dirs[i],
			"processing.guarantee": "exactly_once_v2", "num.stream.threads": "2", "heartbeat.interval.ms": "50"}}
		ctx, cancel := context.WithCancel(t.Context())
		var running sync.WaitGroup
		running.Go(func() {
			if _, err := in.runProcess(ctx, t.Output()); err != nil {
				t.Error(err)
			}
		})
		stops[i] = func() {
			cancel()
			running.Wait()
		}
		t.Cleanup(stops[i])
	}
	for i := range dirs {
		replace(i, *earlier)
	}
	programs := []string{"", "", "", *earlier, *earlier, *earlier}
	for step := range len(programs) + 3 {
		// Three hours later, so that the windows of both stages close.
		var records []client.ProducerRecord
		for user := range users {
			records = append(records, recordAt("visits", fmt.Sprint("v", step, user), fmt.Sprint("u", user), step*3*3600))
		}
		produce(t, addr, records)
		// Release 0.2 would drop records if the steps piled up.
		awaitVisits(t, addr, (step+1)*users)
		if step >= 1 {
			awaitLines(t, addr, users, func(user int) string { return fmt.Sprint("minute u", user, " ", at((step-1)*3*3600).UnixMilli(), " 1") })
		}
		if step >= 2 {
			awaitLines(t, addr, 10, func(team int) string { return fmt.Sprint("hour ", team, " ", at((step-2)*3*3600).UnixMilli(), " 2") })
		}
		if next := step - 2; next >= 0 && next < len(programs) {
			replace(next%len(dirs), programs[next])
		}
	}
}

// awaitVisits waits until the application has committed so many visits.
func awaitVisits(t *testing.T, addr string, visits int) {
	t.Helper()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = admin.Close() }()
	eventually(t, "the visits are processed", func() bool {
		offsets, _ := admin.ListConsumerGroupOffsets(t.Context(), "app")
		sum := int64(0)
		for p := range int32(partitions) {
			sum += offsets[client.TopicPartition{Topic: "visits", Partition: p}].Offset
		}
		return sum == int64(visits)
	})
}

// awaitLines waits until the output has n lines.
func awaitLines(t *testing.T, addr string, n int, line func(int) string) {
	t.Helper()
	missing := map[string]bool{}
	for i := range n {
		missing[line(i)] = true
	}
	err := readOutput(t, addr, func(r *client.Record) bool {
		delete(missing, string(r.Value))
		return len(missing) == 0
	})
	if err != nil {
		t.Fatalf("%v are missing: %v", missing, err)
	}
}
