package herder

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/worker/assign"
	"barnabas/internal/connect/worker/store"
)

// testOwners lets every user but "oauth" have a SCRAM credential.
func testOwners() *Owners {
	return &Owners{MaxConnectors: 2, MaxTasks: 4, HasSCRAMUser: func(_ context.Context, user string) (bool, error) { return user != "oauth", nil }}
}

func newStandaloneWithOwners(t *testing.T) *cluster {
	c := newStandalone(t)
	c.owners = testOwners()
	c.add(1)
	return c
}

// putAs stores a connector as a user, or as an administrator for "". It returns its owner keys, or the refusal.
func (c *cluster) putAs(user, name string, tasks int, pairs ...string) string {
	var info ConnectorInfo
	err := c.call(func(h Herder) (err error) {
		info, _, err = h.As(user).Put(c.ctx, name, configOf(name, tasks, pairs...))
		return err
	})
	if err != nil {
		return fmt.Sprint(statusOf(err), " ", err)
	}
	return "owner=" + info.Config[confine.OwnerKey] + " login=" + info.Config[confine.LoginKey] + "."
}

func (c *cluster) expect(got, want string) {
	c.t.Helper()
	if !strings.HasPrefix(got, want) {
		c.t.Fatalf("got %s\nwant %s", got, want)
	}
}

func TestOnlyAnAdministratorChoosesTheOwner(t *testing.T) {
	c := newStandaloneWithOwners(t)
	c.expect(c.putAs("shop", "a", 1, confine.OwnerKey, "pay"), "403 ")
	c.expect(c.putAs("shop", "a", 1), "owner=shop login=SCRAM.")
	c.expect(c.putAs("shop", "a", 1, confine.OwnerKey, ""), "403 ")
	c.expect(c.putAs("", "a", 2), "owner=shop login=SCRAM.")
	c.expect(c.putAs("", "a", 2, confine.OwnerKey, "oauth", confine.LoginKey, "SCRAM"), "owner=oauth login=.")
	c.expect(c.putAs("shop", "a", 1), "404 ")
	c.expect(c.putAs("", "a", 2, confine.OwnerKey, ""), "owner= login=.")
	c.expect(c.putAs("oauth", "a", 1), "404 ")
}

func TestEditDoesNotReviveTheConnectorOfADeletedUser(t *testing.T) {
	c := newStandaloneWithOwners(t)
	c.expect(c.putAs("shop", "a", 1), "owner=shop login=SCRAM.")
	c.owners.HasSCRAMUser = func(context.Context, string) (bool, error) { return false, nil }
	c.expect(c.putAs("shop", "a", 1, confine.LoginKey, ""), "owner=shop login=SCRAM.")
	c.expect(c.putAs("", "a", 1, confine.OwnerKey, "shop"), "owner=shop login=SCRAM.")
	c.expect(c.putAs("", "a", 1, confine.LoginKey, ""), "owner=shop login=.")
}

func TestNamesThatStandForSomethingElseAreRefused(t *testing.T) {
	c := newStandaloneWithOwners(t)
	for _, owner := range []string{"..", "..data", "a/b", `a\b`, "a\x00", " pay", " ", "${env:USER}", "User:pay", "\xff", strings.Repeat("x", 256)} {
		c.expect(c.putAs("", "a", 1, confine.OwnerKey, owner), "400 ")
	}
	for _, name := range []string{"${file:names:other}", "other ", strings.Repeat("x", 256)} {
		c.expect(c.putAs("shop", name, 1), "400 The name of a connector with an owner")
	}
	c.expect(c.putAs("alice@example.com", "a", 1), "owner=alice@example.com ")
}

func TestOwnerStaysWithinItsLimits(t *testing.T) {
	c := newStandaloneWithOwners(t)
	c.expect(c.putAs("shop", "a", 3), "owner=shop ")
	c.expect(c.putAs("shop", "b", 2), "403 The tasks.max of the connectors of User:shop would add up to 5")
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.expect(c.putAs("shop", "b", 2), "owner=shop ")
	c.expect(c.putAs("shop", "c", 1), "403 User:shop may have at most 2 connectors")
	c.expect(c.putAs("pay", "c", 4), "owner=pay ")
	c.expect(c.putAs("pay", "c", 1, "text", strings.Repeat("x", maxOwnedConfigBytes)), "400 The configuration")
	c.expect(c.putAs("pay", "c", 0), "400 The tasks.max")
	c.expect(c.putAs("", "d", 5), "owner= ")
	c.owners.MaxConnectors = 1
	c.owners.MaxTasks = 1
	c.expect(c.putAs("shop", "b", 2, "other", "value"), "owner=shop ")
}

func TestHandOverStopsTheOldTasksAndHidesTheirStatus(t *testing.T) {
	c := newStandaloneWithOwners(t)
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.awaitStarts("a", 1)
	c.locked(func() { c.planErr["a"] = errFatal })
	c.expect(c.putAs("", "a", 1, confine.OwnerKey, "pay"), "owner=pay ")
	c.awaitStarts("a", 0)
	c.awaitStates("a", Failed)
	n := c.nodes[0]
	n.statuses.Put(assign.Connector("a"), store.Status{State: string(Failed), Trace: "a record of shop", Owner: "shop"})
	status, err := n.As("pay").Status(c.ctx, "a")
	c.expect(fmt.Sprint(status.Connector.State, status.Connector.Trace, " ", err), "UNASSIGNED <nil>")
}

func TestNameWithOffsetsStaysWithItsOwner(t *testing.T) {
	c := newCluster(t)
	c.owners = testOwners()
	c.add(2)
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.awaitStarts("a", 1)
	c.must(c.call(func(h Herder) error { return h.As("shop").Delete(c.ctx, "a") }))
	c.expect(c.putAs("pay", "a", 1), "400 The name a has offsets")
	c.expect(c.putAs("", "a", 1), "400 The name a has offsets")
	createStopped := func(user string) error {
		return c.call(func(h Herder) error {
			_, err := h.As(user).Create(c.ctx, "a", configOf("a", 1), Stopped)
			return err
		})
	}
	c.expect(fmt.Sprint(statusOf(createStopped("pay"))), "400")
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.must(c.call(func(h Herder) error { return h.Delete(c.ctx, "a") }))
	c.must(createStopped(""))
	c.must(c.call(func(h Herder) error { return h.Delete(c.ctx, "a") }))
	c.expect(c.putAs("shop", "a", 1), "400 The name a has offsets")

	c.locked(func() { c.historyErr = errors.New("the offsets topic is offline") })
	c.expect(c.putAs("shop", "b", 1), "503 ")
	c.expect(c.putAs("", "b", 1), "owner= ")
	c.expect(c.putAs("", "b", 1, confine.OwnerKey, "shop"), "503 ")
}

func TestWriteFailsIfTheNameChangedHandsDuringTheRequest(t *testing.T) {
	c := newStandaloneWithOwners(t)
	n := c.nodes[0]
	c.expect(c.putAs("oauth", "a", 1), "owner=oauth ")
	// The request has read its connector when it asks for the user. The write stands for that of another leader.
	c.owners.HasSCRAMUser = func(ctx context.Context, _ string) (bool, error) {
		return false, n.write(ctx, func(*store.Snapshot) ([]store.Record, error) {
			return append(store.DeleteRecords("a"), store.ConnectorRecord("a", configOf("a", 1, confine.OwnerKey, "pay"))), nil
		})
	}
	c.expect(c.putAs("oauth", "a", 2), "409 ")
	c.expect(n.configs.Snapshot().Connectors["a"].Owner(), "pay")
}

func TestMemberThatDoesNotConfineGetsNoOwnedConnector(t *testing.T) {
	c := newCluster(t)
	c.owners = testOwners()
	c.add(1)
	c.expect(c.putAs("shop", "a", 2), "owner=shop ")
	c.awaitStarts("a", 1, 1)
	c.owners = nil
	c.add(1)
	leader := c.nodes[0]
	old := c.nodes[1]
	testwait.Until(t, "the leader knows the new member", func() bool {
		v, _ := leader.watch()
		return v.withoutOwners == old.URL
	})
	c.expect(c.putAs("shop", "b", 1), "503 Connectors with owners need release 0.6")
	c.expect(c.putAs("shop", "a", 4), "owner=shop ")
	c.put("plain", 2)
	c.awaitSpread("a", 4)
	c.awaitSpread("plain", 1, 1)
	c.remove(old)
	testwait.Equal(t, "a new connector", "owner=pay login=SCRAM.", func() string { return c.putAs("pay", "b", 1) })
}

func TestWorkerWithoutKafkasLoginsStoresNoOwner(t *testing.T) {
	c := newStandalone(t)
	c.add(1)
	c.expect(c.putAs("", "a", 1, confine.OwnerKey, "shop"), "400 A connector with the key barnabas.owner needs")
}

func TestNameIsNotJudgedWhileItsDeletedTasksCanCommit(t *testing.T) {
	c := newStandaloneWithOwners(t)
	n := c.nodes[0]
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.awaitStarts("a", 1)
	task, _ := c.task("a", 0)
	task.opening.Add(1)
	c.must(n.Delete(c.ctx, "a"))
	ctx, cancel := context.WithTimeout(c.ctx, 200*time.Millisecond)
	defer cancel()
	_, _, err := n.As("pay").Put(ctx, "a", configOf("a", 1))
	task.opening.Done()
	if err == nil {
		t.Fatal("another owner has taken the name of a task that is still stopping")
	}
	c.expect(c.putAs("pay", "a", 1), "400 The name a has offsets")
}

// hookedRunner is a Runner that plans one task too many, and calls a function while it reads offsets.
type hookedRunner struct {
	Runner
	whileReading func()
}

func (r hookedRunner) Plan(ctx context.Context, config map[string]string) ([]map[string]string, time.Duration, error) {
	tasks, refresh, err := r.Runner.Plan(ctx, config)
	return append(tasks, map[string]string{}), refresh, err
}

func (r hookedRunner) Offsets(context.Context, map[string]string) ([]Offset, error) {
	r.whileReading()
	return []Offset{{Partition: map[string]any{"table": "cards"}}}, nil
}

// hook replaces the runner of a worker that has no connector yet.
func (c *cluster) hook(whileReading func()) {
	n := c.nodes[0]
	c.must(n.onLoop(func(*loop) { n.Runner = hookedRunner{Runner: n.Runner, whileReading: whileReading} }))
}

func TestOwnedConnectorCannotPlanMoreThanItsTasksMax(t *testing.T) {
	c := newStandaloneWithOwners(t)
	c.hook(nil)
	c.put("plain", 1)
	c.awaitStates("plain", Running, Running, Running)
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	c.awaitStates("a", Failed)
}

func TestOffsetsAreNotShownIfTheConnectorChangedHandsWhileTheyWereRead(t *testing.T) {
	c := newStandaloneWithOwners(t)
	c.hook(func() { c.expect(c.putAs("", "a", 1, confine.OwnerKey, "pay"), "owner=pay ") })
	c.expect(c.putAs("shop", "a", 1), "owner=shop ")
	offsets, err := c.nodes[0].As("shop").Offsets(c.ctx, "a")
	c.expect(fmt.Sprint(offsets, statusOf(err)), "[] 404")
}
