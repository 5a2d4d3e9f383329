package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"time"

	"barnabas/bench/proc"
	"barnabas/bench/table"
	"barnabas/test/kit"
)

// compareFollower lets "barnabas standby" load the backup whose restore had a cost. Its time runs from the
// start of the process until its status says that the standby is complete.
func (t *trial) compareFollower(s *source, backup *kit.Service, restore proc.Cost) error {
	target, follower, err := t.newStandby(s)
	if err != nil {
		return err
	}
	ours, err := t.measure(target, s.bytes, func() (time.Duration, error) {
		window, err := proc.OpenBeforeStart()
		if err := errors.Join(err, follower.Launch()); err != nil {
			return 0, err
		}
		if err := awaitLoad(follower); err != nil {
			return 0, err
		}
		cost, err := window.CloseOn(follower.PID())
		return cost.Server, err
	})
	if err == nil {
		err = t.checkStandby(s, backup, follower, target)
	}
	if err := errors.Join(err, follower.Kill(), discard(target)); err != nil {
		return err
	}
	t.add(figure{what: "standby: rate, to a restore", unit: "MB/s", goal: table.Goal{RatioAtLeast: 0.8},
		bound: s.rate(restore.Wall), ours: s.rate(ours.Wall), noisy: noisy(restore, ours)})
	t.add(figure{what: "standby: CPU, to a restore", unit: "s/GB", bound: s.perGB(restore.Client), ours: s.perGB(ours.Client), noisy: noisy(restore, ours)})
	return nil
}

// measureFollowerMemory returns the peak memory of a follower that loads a whole backup.
func (t *trial) measureFollowerMemory(s *source, backup *kit.Service) (int64, error) {
	target, follower, err := t.newStandby(s)
	if err != nil {
		return 0, err
	}
	if err := follower.Launch(); err != nil {
		return 0, err
	}
	peak, err := proc.PeakMemory(follower.PID(), func() error { return awaitLoad(follower) })
	if err == nil {
		err = t.checkStandby(s, backup, follower, target)
	}
	return peak, errors.Join(err, follower.Kill(), target.Kill())
}

// newStandby starts an empty node, and prepares a follower of a source's backup for it.
func (t *trial) newStandby(s *source) (*kit.Node, *kit.Service, error) {
	target, err := t.startNode()
	if err != nil {
		return nil, nil, err
	}
	follower, err := t.server.NewService(t, t.dir, "standby", append(t.storeOf(s), "bootstrap.servers="+target.Address())...)
	return target, follower, err
}

// awaitLoad waits until a follower has applied a whole restore point. The wait is timed, so its pauses do not grow.
func awaitLoad(follower *kit.Service) error {
	for began := time.Now(); ; time.Sleep(20 * time.Millisecond) {
		status, response, err := follower.Call("GET /status", "", "")
		var report struct{ CompleteUpTo time.Time }
		if status == http.StatusOK && json.Unmarshal([]byte(response), &report) == nil && !report.CompleteUpTo.IsZero() {
			return nil
		}
		if time.Since(began) > kit.Patience {
			return errors.Join(err, fmt.Errorf("the follower has applied no whole point: %s", response))
		}
	}
}

// checkStandby promotes the standby, because only then does it show its ends. A promotion would load
// whatever the follower has left out, so the follower must have imported all bytes before.
func (t *trial) checkStandby(s *source, backup, follower *kit.Service, target *kit.Node) error {
	_, metrics, err := follower.Call("GET /metrics", "", "")
	if err != nil {
		return err
	}
	var imported float64
	_, value, _ := strings.Cut(metrics, "\nbarnabas_standby_imported_bytes_total ")
	if _, err := fmt.Sscan(value, &imported); err != nil || int64(imported) != s.bytes {
		return errors.Join(err, fmt.Errorf("the follower has imported %.0f of %d bytes", imported, s.bytes))
	}
	// The target is the node that was started last, and its source is alive.
	out, err := t.server.Tool("cluster", "promote", "--bootstrap-server", target.Address(), "--from", backup.Properties(), "--source-lost", "--confirm-cluster", t.lastClusterID(), "--execute")
	if err != nil || out.Exit != 0 {
		return errors.Join(err, fmt.Errorf("cluster promote: exit code %d\n%s%s", out.Exit, out.Stdout, out.Stderr))
	}
	return s.checkCopy(target)
}
