package task

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
)

const (
	// MaxClaimPeriod is the longest time between two renewals of a claim.
	MaxClaimPeriod = 20 * time.Second
	// quietPeriods is how long no other process may have written the claim before a deletion.
	quietPeriods = 3
	// rivalWrites is how many writes show that another process runs. A single one can be the late
	// request of a process that was killed.
	rivalWrites   = 2
	maxClaimBytes = 4 << 10
)

// ErrRival means that another process with this broker's ids uses the store.
var ErrRival = errors.New("another process uses the store as this broker")

// errUnclaimed is no failure. Options.ClaimDecided wakes the round that got it.
var errUnclaimed = fmt.Errorf("this broker's claim on the store is not confirmed yet: %w", remotelog.ErrNotReady)

// claimObject is the content of _clusters/<cluster id>.broker-<broker id>.json.
type claimObject struct {
	Version int    `json:"version"`
	Process string `json:"process"`
	// Renewal makes each write differ from the one before.
	Renewal  int64 `json:"renewal"`
	PeriodMs int64 `json:"period_ms"`
	Released bool  `json:"released"`
}

// storedClaim is a claim as it was read. A damaged one belongs to an unknown process.
type storedClaim struct {
	claimObject
	data    []byte
	missing bool
}

// claim is what a process knows of its broker's claim. Only RenewClaim decides on it.
type claim struct {
	mu      sync.Mutex
	process string // guarded by mu
	renewal int64  // guarded by mu; zero until this process writes
	// read is set after the first read, and foreign is the last content that another process wrote.
	read    bool   // guarded by mu
	foreign []byte // guarded by mu
	// writes counts those of other processes since the first read or the last quiet time.
	writes int // guarded by mu
	// quiet is how long they must now pause, or zero. The pause has been observed since quietSince.
	quiet      time.Duration // guarded by mu
	quietSince time.Time     // guarded by mu
	held       bool          // guarded by mu
	rival      error         // guarded by mu; never cleared
	// awaited is set while a round waits for Options.ClaimDecided.
	awaited bool // guarded by mu
}

func (w *Worker) claimName() string {
	return fmt.Sprintf("%s%s.broker-%d.json", clustersDir, w.o.ClusterID, w.o.Broker)
}

func (w *Worker) readClaim(ctx context.Context) (stored storedClaim, err error) {
	stored.data, err = w.o.Bucket.GetObject(ctx, w.claimName(), maxClaimBytes)
	if errors.Is(err, objectstore.ErrNotFound) {
		return storedClaim{missing: true}, nil
	}
	if err == nil && json.Unmarshal(stored.data, &stored.claimObject) != nil {
		stored.claimObject = claimObject{}
	}
	return stored, err
}

func (w *Worker) writeClaim(ctx context.Context, o claimObject) error {
	data, err := json.Marshal(o)
	if err != nil {
		return err
	}
	return w.o.Bucket.PutObject(ctx, w.claimName(), data)
}

// RenewClaim is the round that watches, takes and renews the claim (invariant 9). It returns
// ErrRival once, and has to be repeated after that too.
func (w *Worker) RenewClaim(ctx context.Context) (time.Time, error) {
	began := w.o.Now()
	stored, err := w.readClaim(ctx)
	if err != nil {
		w.claim.restartQuiet()
		return time.Time{}, err
	}
	known := w.claim.rivalError()
	renewed, err := w.observeClaim(stored, began)
	if err == nil && renewed != nil {
		err = w.writeClaim(ctx, *renewed)
	}
	if err == nil && renewed != nil {
		w.claim.noteWrite()
	}
	if w.claim.endWait() {
		w.o.ClaimDecided()
	}
	if rival := w.claim.rivalError(); known == nil && rival != nil {
		err = rival
	}
	return w.o.Now().Add(w.o.ClaimPeriod), err
}

// observeClaim takes the result of a read, and returns what to write, or nil. A process that has
// written goes on with it even if it has a rival, so that the rival stops too.
func (w *Worker) observeClaim(stored storedClaim, began time.Time) (*claimObject, error) {
	c := &w.claim
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.process == "" {
		id, err := kafka.RandomUUID(w.o.Random)
		if err != nil {
			return nil, err
		}
		c.process = id.String()
	}
	switch foreign := !stored.missing && stored.Process != c.process; {
	case !c.read && (stored.missing || stored.Released):
		c.foreign = stored.data
	case foreign && (!c.read || !bytes.Equal(stored.data, c.foreign)):
		if c.read {
			c.writes++
		}
		c.foreign = stored.data
		c.held = false
		c.quiet = quietPeriods * max(w.o.ClaimPeriod, stored.period())
		c.quietSince = w.o.Now()
	case c.quietSince.IsZero():
		c.quietSince = w.o.Now()
	case began.Sub(c.quietSince) >= c.quiet:
		c.quiet = 0
		c.writes = 0
	}
	c.read = true
	if c.writes >= rivalWrites && c.rival == nil {
		c.rival = fmt.Errorf("%w, so nothing is uploaded or deleted until this broker restarts: it keeps writing %s; "+
			"a cluster that was started from copied disks needs a copy of the objects under its own rsm.config.key.prefix",
			ErrRival, w.o.Bucket.Prefix()+w.claimName())
	}
	if c.renewal == 0 && (c.quiet > 0 || c.rival != nil) {
		return nil, nil
	}
	c.renewal++
	return &claimObject{Version: 1, Process: c.process, Renewal: c.renewal, PeriodMs: w.o.ClaimPeriod.Milliseconds()}, nil
}

// period is the writer's, which may be longer than this broker's.
func (o claimObject) period() time.Duration {
	if o.PeriodMs <= 0 || o.PeriodMs > MaxClaimPeriod.Milliseconds() {
		return MaxClaimPeriod
	}
	return time.Duration(o.PeriodMs) * time.Millisecond
}

// restartQuiet follows a failed read: during an outage another process cannot renew either.
func (c *claim) restartQuiet() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.quietSince = time.Time{}
}

func (c *claim) noteWrite() {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.held = c.rival == nil && c.quiet == 0
}

// endWait reports whether rounds have waited for a decision that has now been made.
func (c *claim) endWait() (wake bool) {
	c.mu.Lock()
	defer c.mu.Unlock()
	wake = c.awaited && (c.held || c.rival != nil)
	c.awaited = c.awaited && !wake
	return wake
}

func (c *claim) rivalError() error {
	c.mu.Lock()
	defer c.mu.Unlock()
	return c.rival
}

// checkClaim fails unless this process holds the claim, and the store still shows that.
func (w *Worker) checkClaim(ctx context.Context) error {
	if w.o.ClaimPeriod == 0 {
		return nil
	}
	stored, err := w.readClaim(ctx)
	if err != nil {
		return err
	}
	c := &w.claim
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.rival != nil {
		return c.rival
	}
	if !c.held || stored.Process != c.process {
		c.awaited = true
		return errUnclaimed
	}
	return nil
}

// ReleaseClaim lets the broker's next process delete at once. It follows the last round.
func (w *Worker) ReleaseClaim(ctx context.Context) error {
	c := &w.claim
	c.mu.Lock()
	own := claimObject{Version: 1, Process: c.process, Renewal: c.renewal + 1, PeriodMs: w.o.ClaimPeriod.Milliseconds(), Released: true}
	undisputed := c.renewal > 0 && c.quiet == 0 && c.rival == nil
	c.mu.Unlock()
	if !undisputed {
		return nil
	}
	stored, err := w.readClaim(ctx)
	if err != nil || stored.Process != own.Process {
		return err
	}
	return w.writeClaim(ctx, own)
}
