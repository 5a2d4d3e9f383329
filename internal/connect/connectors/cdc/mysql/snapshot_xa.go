package mysql

import (
	"cmp"
	"errors"
	"fmt"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
)

// The codes with which MySQL refuses XA RECOVER to a user without XA_RECOVER_ADMIN.
const (
	codeXAResource     = 1401
	codeNeedsPrivilege = 1227
)

// The wait between attempts doubles, because each attempt may block the server's writes.
const (
	xaFirstWait   = 50 * time.Millisecond
	xaLongestWait = 2 * time.Second
)

var (
	errPreparedXA = errors.New("XA transactions are prepared and not committed, and a snapshot that starts now would miss their changes; " +
		"commit or roll back those that XA RECOVER lists, or pause their application until the snapshot has started")
	errHiddenXA = errors.New("the server runs XA transactions, and a snapshot would miss the changes of one that is prepared; " +
		"GRANT XA_RECOVER_ADMIN ON *.* to the connector's user, so that it can wait for them")
)

// beginOutsideXA is begin at a moment when no XA transaction is prepared. The changes of such a
// transaction precede the view's position in the binlog, but are not in the view (invariant 1).
// It tries for snapshot.lock.timeout.ms, or once if no rows are read, and holds no lock between the attempts.
func (n *snapshot) beginOutsideXA() error {
	deadline := time.Now().Add(n.config.common.LockTimeout)
	err := n.tryBegin()
	var backoff retry.Backoff
	for errors.Is(err, errPreparedXA) && n.readsRows() && time.Now().Before(deadline) && n.server.ctx.Err() == nil {
		retry.Sleep(n.server.ctx, min(backoff.Next(xaFirstWait, xaLongestWait), time.Until(deadline)))
		err = n.tryBegin()
	}
	switch {
	case !errors.Is(err, errPreparedXA) && !errors.Is(err, errHiddenXA):
		return err
	case !n.readsRows():
		n.log.Warn("capture starts after the changes of XA transactions that are already prepared", "cause", err.Error())
		return n.begin()
	case n.config.lockingMode == "none":
		n.log.Warn("the snapshot may miss changes, and starts only because of snapshot.locking.mode=none", "cause", err.Error())
		return n.begin()
	case errors.Is(err, errHiddenXA) || n.request != nil:
		return connect.Fatal(err) // which ends a blocking snapshot and lets capture continue
	}
	return passingError{err}
}

// tryBegin is begin if no XA transaction is prepared before or after it. The count of commits reveals
// one that was both prepared and committed in between.
func (n *snapshot) tryBegin() error {
	before, err := n.xaCount("commit")
	if err != nil {
		return err
	}
	if err := n.checkNonePrepared(); err != nil {
		return err
	}
	if err := n.begin(); err != nil {
		return err
	}
	cause := n.checkNonePrepared()
	after, err := n.xaCount("commit")
	if err != nil || (cause == nil && after == before) {
		return err
	}
	n.unlock()
	return cmp.Or(n.conn.exec("ROLLBACK"), cause, errPreparedXA)
}

func (n *snapshot) checkNonePrepared() error {
	prepared, err := n.conn.query(0, "XA RECOVER")
	if hasCode(err, codeXAResource, codeNeedsPrivilege) {
		// The privilege is required only on a server that has prepared a transaction since it started.
		count, err := n.xaCount("prepare")
		if err != nil || count == "0" {
			return err
		}
		return errHiddenXA
	}
	if err != nil {
		return fmt.Errorf("XA RECOVER: %w", err)
	}
	if len(prepared) > 0 {
		return errPreparedXA
	}
	return nil
}

// xaCount returns how often the server has run an XA statement since it started.
func (n *snapshot) xaCount(statement string) (string, error) {
	name := "com_xa_" + statement
	status, err := n.conn.pairs("SHOW GLOBAL STATUS LIKE '" + name + "'")
	return cmp.Or(status[name], "0"), err
}
