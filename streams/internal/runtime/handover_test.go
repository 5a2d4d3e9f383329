package runtime

import (
	"errors"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/groupmember"
	"barnabas/internal/testnode"
	"barnabas/streams/internal/assign"
	"barnabas/streams/internal/task"
)

func TestAssignmentNamesTheEndpointsOfTheOtherOwners(t *testing.T) {
	group := groupmember.Group{Members: []groupmember.Peer{{MemberID: "a"}, {MemberID: "b"}}}
	encoded, err := newStatelessMembership(t).encodeAssignments(group, []subscription{{Endpoint: "a"}, {Endpoint: "b"}},
		[]assign.Assignment{{Active: taskIDs(0)}, {Active: taskIDs(1)}})
	check(t, err)
	if a, err := decodeAssignment(encoded["a"]); err != nil || len(a.Owners) != 1 || a.Owners[0].Endpoint != "b" {
		t.Errorf("the other owners are %+v (%v)", a.Owners, err)
	}
}

func TestReplicaIsHandedOverOnlyWithWhatItsChangelogsHave(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr(), "processing.guarantee="+atLeastOnce, "topic.delete.retention.ms=3600000")
	r.write(r.changelogs[0], "a=1")
	logs, err := r.boundsOf(t.Context(), r.changelogs)
	if err != nil || logs[0].transactional || logs[0].deleteRetentionMs != 3600000 {
		t.Errorf("the changelogs are %+v (%v)", logs, err)
	}

	// The lookup has ended, but the restorer has not taken its result.
	p := r.change(r.activate)
	check(t, r.restorer.reconcile())
	r.restorer.lookups.Wait()
	check(t, r.restorer.advance(p))
	if len(r.thread.received) > 0 {
		t.Fatal("the replica is lent before it is restored")
	}
	lent := r.awaitReplica()

	// An acknowledgment for an earlier task must not move the checkpoint of the next one.
	r.thread.output, err = r.thread.openOutput()
	check(t, err)
	earlier := r.thread.output.sender(lent)
	r.thread.output.sender(lent)
	earlier(client.ProducerRecord{Topic: r.changelogs[0].Topic, Partition: &rigTask.Partition, Key: windowKey("b")})
	check(t, r.thread.output.producer.Flush(r.working))
	if offset := lent.stores[0].acknowledged.Load(); offset != 0 {
		t.Errorf("the next task has the acknowledged offset %d", offset)
	}

	// A task that fails while it starts leaves nothing in any store.
	plan := &r.topology.Subtopologies[0].Plan
	plan.Sources[0].Open = func(opened *task.Task) task.Input {
		for _, spec := range plan.Stores {
			opened.Store(spec).Put(windowKey("c"), []byte("uncommitted"), 0)
		}
		opened.Fatal(errFault)
		return new(inputFunc)
	}
	if err := r.thread.start(lent); !errors.Is(err, errFault) {
		t.Fatalf("the start returns %v", err)
	}
	for _, s := range lent.stores {
		check(t, s.Scan(nil, nil, func(key, value []byte) bool {
			if string(value) == "uncommitted" {
				t.Errorf("store %s keeps the key %q", s.spec.Name, key)
			}
			return true
		}))
	}
}

func TestTransactionThatARebalanceRefusesCommitsNoStore(t *testing.T) {
	t.Parallel()
	r := newBusyRig(t, testnode.Start(t).Addr(), "processing.guarantee="+exactlyOnce)
	r.thread.output.failWith("commit", client.ErrRebalanceInProgress)
	if err := r.thread.commit(); err == nil || len(r.purgeable) > 0 {
		t.Errorf("the commit returned %v, and %v would be purged", err, r.purgeable)
	}
	check(t, r.thread.dropAll())
	r.expectCommitted(0, "")
}

// Without that second round, nobody would get the task.
func TestMemberJoinsAgainAfterATaskIsRevoked(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr(), "processing.guarantee="+atLeastOnce)
	first := r.join()
	r.change(r.activate)
	encoded, err := encodeAssignment(&assignment{Fingerprint: r.topics.fingerprint}, nil)
	check(t, err)
	check(t, r.coordinator.adopt(groupmember.Assigned{Generation: first, Assignment: encoded}))
	if next := joinGroup(t, r.coordinator.member); next.GenerationID <= first.GenerationID {
		t.Errorf("generation %d follows %d", next.GenerationID, first.GenerationID)
	}
}
