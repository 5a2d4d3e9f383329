package herder

import (
	"context"
	"errors"
	"net/http"
	"time"

	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
)

// historyTimeout bounds how long the history of a name delays a creation or a deletion. For a connector of the administrators
// neither fails for an outage of the offsets topic, because a hanging transaction there would keep all connectors from being managed.
const historyTimeout = 10 * time.Second

// claimName makes what is stored under a connector's name that of its next configuration, or refuses that configuration
// (invariant 9). It needs the connector's lock. It is called before the write, so that it delays no other.
func (w *worker) claimName(ctx context.Context, next, old *store.Connector) error {
	if old != nil {
		return w.handOver(ctx, next, old)
	}
	err := w.claimFromLastOwner(ctx, next)
	if err == nil {
		err = w.checkSuccessor(ctx, next)
	}
	refusal, isRefusal := errors.AsType[*httpd.Error](err)
	switch {
	case err == nil:
	case isRefusal && refusal.Status() < http.StatusInternalServerError:
		return refusal
	case next.Owner() != "":
		return errUnknownHistory(next.Name, err)
	default:
		w.Log.Warn("cannot compare a new connector with a deleted one of its name, whose offsets it would take over", "connector", next.Name, "err", err)
	}
	return nil
}

func errUnknownHistory(name string, cause error) error {
	return httpd.Errorf(http.StatusServiceUnavailable, "Cannot check or store who owns the offsets of the name %s; try again: %v", name, cause)
}

// handOver gives the offsets of an existing connector to the owner that an administrator has named.
func (w *worker) handOver(ctx context.Context, next, old *store.Connector) error {
	if next.Owner() == old.Owner() {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	if err := w.Runner.SetLastOwner(ctx, next.Name, next.Owner()); err != nil {
		return errUnknownHistory(next.Name, err)
	}
	return nil
}

// claimFromLastOwner refuses a new connector whose name has the offsets or the group of another owner.
func (w *worker) claimFromLastOwner(request context.Context, next *store.Connector) error {
	ctx, cancel := context.WithTimeout(request, historyTimeout)
	defer cancel()
	last, err := w.Runner.LastOwner(ctx, next.Name)
	if err != nil || last == next.Owner() {
		return err
	}
	// An administrator takes offsets over by a stopped connector. A standalone worker creates its connectors at each start.
	takesOver := w.isAdministrator() && (next.Target == store.Stopped || w.Group == nil)
	if takesOver {
		return w.Runner.SetLastOwner(ctx, next.Name, next.Owner())
	}
	// A deleted connector commits offsets until its tasks have ended.
	deletion := w.configs.Snapshot().DeletionVersion
	if _, err := w.await(request, func(v view) bool { return v.stoppedOffset >= deletion }); err != nil {
		return err
	}
	return w.claimUnusedName(request, next)
}

func (w *worker) claimUnusedName(ctx context.Context, next *store.Connector) error {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	used, err := w.Runner.IsNameUsed(ctx, next.Config)
	if err != nil {
		return err
	}
	if used {
		return badRequest("The name %s has offsets or a consumer group of another owner. Choose another name. "+
			"An administrator can create the connector with initial_state=STOPPED, and then keep or reset those offsets.", next.Name)
	}
	if err := w.Runner.ForgetHistory(ctx, next.Name); err != nil {
		return err
	}
	return w.Runner.SetLastOwner(ctx, next.Name, next.Owner())
}

// checkSuccessor refuses a new connector that would skip records by the offsets of a deleted one. One that is created
// stopped is accepted, since that is how its offsets are reset or kept.
func (w *worker) checkSuccessor(ctx context.Context, next *store.Connector) error {
	ctx, cancel := context.WithTimeout(ctx, historyTimeout)
	defer cancel()
	if next.Target == store.Stopped {
		return w.Runner.ForgetDeleted(ctx, next.Name)
	}
	return w.Runner.CheckSuccessor(ctx, next.Config)
}

// noteDeleted needs the connector's lock. It stores the owner again, in case the write of a hand-over has failed after claimName.
func (w *worker) noteDeleted(ctx context.Context, deleted *store.Connector) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(ctx), historyTimeout)
	defer cancel()
	if err := errors.Join(w.Runner.SetLastOwner(ctx, deleted.Name, deleted.Owner()), w.Runner.NoteDeleted(ctx, deleted.Config)); err != nil {
		w.Log.Warn("cannot note the target of a deleted connector; any new one of its name takes over its offsets", "connector", deleted.Name, "err", err)
	}
}
