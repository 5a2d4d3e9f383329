package standby

import (
	"context"
	"fmt"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
)

// A drill differs from the promotion of the real standby only in an address, and a promotion cannot be undone. So a
// promotion after a disaster looks for a sign that there was none: a backup that still completes points. A recent
// point is no such sign, because the source may have failed just after it. Only the next one is.

const (
	// roundTime is how long a round of the backup is expected to take.
	roundTime = 2 * time.Second
	// maxPointWait limits the delay of a promotion. A point that is due later, because of the backup's interval or
	// its clock, is not waited for, and the plan's warning is all that remains.
	maxPointWait = time.Minute
)

// nextPointDue returns the time by which a running backup has written the point after the given one. It is zero for
// a backup that does not record its interval. Any source may get no record after the point, and the
// backup then writes the next one only after state.MaxPause.
func nextPointDue(point state.Point) time.Time {
	interval := time.Duration(point.Cluster.IntervalMs) * time.Millisecond
	if interval == 0 {
		return time.Time{}
	}
	return point.Ended.Add(state.MaxPause + interval + roundTime)
}

// assumesLostSource reports whether a promotion is about to begin on the user's word that the source is lost.
func assumesLostSource(p *promotion) bool { return p.Source == nil && !p.Deleted && !p.continues }

// describeLivingSource warns in a plan if the backup's next point is not overdue.
func describeLivingSource(p *promotion, report *Report) {
	if assumesLostSource(p) && p.newest.IsCut() && time.Now().Before(nextPointDue(p.newest)) {
		report.warn("The source seems alive: its backup completed restore point %d at %s. A promotion cannot be undone. "+
			"To move from a running source, use --source. In a drill, check that this standby is the one to throw away.", p.newest.Number, formatTime(p.newest.Ended))
	}
}

// confirmLostSource returns nil if the source may be lost, or the user wants this standby promoted anyway.
func confirmLostSource(ctx context.Context, p *promotion) error {
	if !assumesLostSource(p) || p.ConfirmedCluster != "" {
		return nil
	}
	next, completed := awaitNextPoint(ctx, p)
	if !completed {
		return ctx.Err()
	}
	cluster, err := p.Cluster.Admin.DescribeCluster(ctx)
	if err != nil {
		return err
	}
	finding := fmt.Sprintf("the source is alive: its backup has just completed restore point %d", next.Number)
	if p.Confirm == nil {
		return fmt.Errorf("%s. To move from it, use --source. If this standby is to stop following it for good, as in a drill, "+
			"check --bootstrap-server and add --confirm-cluster=%s", finding, cluster.ID)
	}
	return p.Confirm("Promote cluster "+cluster.ID+", so that it never follows the source again?", []string{"Despite --source-lost, " + finding + "."})
}

// awaitNextPoint waits until the point after the promotion's is due, and reports whether the backup has completed
// it. A store that cannot be read is no reason to stop a promotion here.
func awaitNextPoint(ctx context.Context, p *promotion) (next state.Header, completed bool) {
	wait := time.Until(nextPointDue(p.newest))
	if wait <= 0 || wait > maxPointWait || !p.newest.IsCut() {
		return next, false
	}
	p.Waiting([]string{fmt.Sprintf("up to %v, to see that the source's backup has stopped (--confirm-cluster skips this)", wait.Round(time.Second))})
	ctx, cancel := context.WithTimeout(ctx, wait)
	defer cancel()
	for retry.Sleep(ctx, sourcePause) {
		// Each look is a promotion of its own, because a reader of the backup is of no use after a timeout.
		later, err := readPromotion(ctx, p.PromotionOptions)
		if err == nil && later.newest.Number > p.newest.Number {
			return later.newest.Header, later.newest.IsCut()
		}
	}
	return next, false
}

// checkConfirmedCluster refuses a standby that is not the one which the user has named.
func checkConfirmedCluster(ctx context.Context, o PromotionOptions) error {
	if o.ConfirmedCluster == "" {
		return nil
	}
	cluster, err := o.Cluster.Admin.DescribeCluster(ctx)
	if err == nil && cluster.ID != o.ConfirmedCluster {
		err = fmt.Errorf("--bootstrap-server is cluster %s, and not %s, which --confirm-cluster names; check the address", cluster.ID, o.ConfirmedCluster)
	}
	return err
}
