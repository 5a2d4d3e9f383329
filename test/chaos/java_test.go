package chaos

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/chaos/history"
	"barnabas/test/kit"
)

// TestJavaTransformersAreExactlyOnce has Apache's Java clients consume, process and
// produce under kills, in groups of both protocols, with transactions of version 1 in
// the first half and of version 2 in the second.
func TestJavaTransformersAreExactlyOnce(t *testing.T) {
	install, err := kit.InstallApache()
	if err != nil {
		t.Fatal(err)
	}
	for _, protocol := range []string{"classic", "consumer"} {
		t.Run(protocol, func(t *testing.T) { transformInJava(t, install, protocol) })
	}
}

func transformInJava(t *testing.T, install *kit.Apache, protocol string) {
	t.Logf("seed %d", *seed)
	rng := rand.New(rand.NewPCG(*seed, 0))
	node := newNode(t)
	w := newWorld(t, node.Address())
	setTransactionVersion(t, w.Address, 1)
	w.run("transformers in Java", func(ctx context.Context) error {
		return w.runProgram(ctx, newProgram(t, install.Program("256m", "java/Transform.java", w.Address, protocol, strconv.Itoa(partitions), strconv.FormatInt(w.Began.UnixNano(), 10))))
	})
	for round := range *kills {
		if round == *kills/2 {
			setTransactionVersion(t, w.Address, 2)
		}
		w.waitForMoment(rng, *ofJava*int64(round+1)/int64(*kills+1))
		restart(t, node)
	}
	w.conclude(*ofJava)
}

// restart kills our node and starts it again. Apache Kafka 4.4 is stopped: killed, its
// transaction coordinator leaves out markers of partitions whose leaders it does not
// know yet when it loads, and loses what a transaction wrote there.
func restart(t *testing.T, node *kit.Node) {
	t.Helper()
	end := node.Kill
	if *apache {
		end = node.Stop
	}
	if err := errors.Join(end(), node.Start()); err != nil {
		t.Fatal(err)
	}
}

// setTransactionVersion changes the feature of the whole cluster.
func setTransactionVersion(t *testing.T, address string, level int16) {
	t.Helper()
	cl, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	req := kmsg.NewPtrUpdateFeaturesRequest()
	update := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
	update.Feature, update.MaxVersionLevel, update.UpgradeType = "transaction.version", level, 1
	if level == 1 { // fresh folders have the newest
		update.UpgradeType = 2
	}
	req.FeatureUpdates = append(req.FeatureUpdates, update)
	ctx := testwait.Context(t)
	// A node that was just started may not have its controller yet.
	testwait.NoError(t, fmt.Sprint("transaction.version ", level), func() error {
		resp, err := req.RequestWith(ctx, cl)
		if err == nil && resp.ErrorCode != 0 {
			err = fmt.Errorf("%+v", resp)
		}
		return err
	})
}

// runProgram runs a program that writes events, until the context ends.
func (w *world) runProgram(ctx context.Context, program *clientProgram) error {
	if err := program.start(w.addEvent(map[string]int64{})); err != nil {
		return err
	}
	select {
	case <-ctx.Done():
	case <-program.ended:
		return fmt.Errorf("it ended before it was told to: %w", program.end())
	}
	return program.end()
}

// addEvent adds an event to the history as it is written, and counts; inputs are those
// of the transaction that a client has begun.
func (w *world) addEvent(inputs map[string]int64) func(line []byte) error {
	return func(line []byte) error {
		var e history.Event
		if err := json.Unmarshal(line, &e); err != nil {
			return err
		}
		w.History.Add(e)
		switch {
		case e.Kind == history.Poll:
			inputs[e.Client] = int64(len(e.Records))
		case e.Kind == history.Send && e.Txn == "" && e.Outcome == history.OK:
			w.Sent.Add(1)
		case e.Kind != history.End:
		case e.Outcome != history.OK:
			w.Unknown.Add(1)
		case e.Commit:
			w.Committed.Add(1)
			w.Consumed.Add(inputs[e.Client])
		default:
			w.Aborted.Add(1)
		}
		return nil
	}
}
