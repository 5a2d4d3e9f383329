package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/chaos/rig"
	"barnabas/test/chaos/workload"
	"barnabas/test/kit"
)

const (
	// expiringTopic is the one tiered topic whose remote segments reach their retention.
	expiringTopic     = "expiring"
	expiringRetention = 40 * time.Second

	remoteMetadataTopic = "__remote_log_metadata"

	// bucketLimit bounds a read of a whole topic, or of the whole bucket.
	bucketLimit = 5 * time.Minute
)

// tieredConfigs returns the configuration of a tiered topic whose records stay on disk for about
// so long, in two or three segments.
func tieredConfigs(local time.Duration) map[string]*string {
	return map[string]*string{
		"remote.storage.enable": new("true"),
		"local.retention.ms":    new(fmt.Sprint(local.Milliseconds())),
		"segment.ms":            new(fmt.Sprint(local.Milliseconds() / 2)),
	}
}

// withAdmin calls do with a new client and a limit of its own.
func (l *load) withAdmin(ctx context.Context, limit time.Duration, do func(context.Context, *kadm.Client) error) error {
	ctx, cancel := context.WithTimeout(ctx, limit)
	defer cancel()
	return l.withClient(func(cl *kgo.Client) error { return do(ctx, kadm.NewClient(cl)) })
}

// settleReaders tells the readers of old records how far they may read. The cluster is whole.
func (r *run) settleReaders(ctx context.Context) error {
	for _, reader := range r.load.rereaders {
		err := r.require(ctx, "offsets cannot be listed", time.Minute, func(ctx context.Context) error {
			return r.load.withAdmin(ctx, attemptLimit, reader.Settle)
		})
		if err != nil {
			return err
		}
	}
	return nil
}

// outageLead is how long the bucket fails before the check, so that uploads and reads are stuck.
const outageLead = 6 * time.Second

// checkOutage makes the bucket hang or refuse all requests, and nothing else fail. Producers and
// readers of new records must go on.
func (r *run) checkOutage(ctx context.Context) error {
	rule := rig.HTTPRule{From: idsOf(r.nodes), Share: 1, Faults: []rig.HTTPFault{rig.HangRequest}}
	if r.outages%2 == 1 {
		rule.Faults = []rig.HTTPFault{rig.Unavailable, rig.Forbidden, rig.DropRequest}
	}
	r.outages++
	r.report.logf("  the bucket is down")
	remove := r.store.proxy.Add(rule)
	defer func() { r.report.logf("  the bucket is up; %d requests disturbed", remove()) }()
	workload.Sleep(ctx, outageLead)
	return r.require(ctx, "clients of local records stop while the bucket is down", r.writableLimit, func(ctx context.Context) error {
		return r.load.withAdmin(ctx, attemptLimit, func(ctx context.Context, adm *kadm.Client) error {
			return r.load.probes.ProbeAndRead(ctx, adm, r.load.nextProbe(), r.load.pipelines[0].Outputs)
		})
	})
}

// checkMostlyRemote waits until most of each partition of the pipelines is only in the bucket, so
// that the final audit reads it from there. No log start may have moved.
func (r *run) checkMostlyRemote(ctx context.Context) {
	var topics []string
	for _, p := range r.load.pipelines {
		topics = append(topics, p.Inputs, p.Outputs)
	}
	_ = r.require(ctx, "the tiered topics", wholeLimit, func(ctx context.Context) error { // it reports its finding
		return r.load.withAdmin(ctx, attemptLimit, func(ctx context.Context, adm *kadm.Client) error {
			extents, err := workload.ListExtents(ctx, adm, topics...)
			var remote, all int64
			for _, e := range extents {
				if e.Start != 0 || e.LocalStart < e.Stable/2 {
					return fmt.Errorf("%s has log start %d, local log start %d and last stable offset %d", e.Partition, e.Start, e.LocalStart, e.Stable)
				}
				remote += e.LocalStart
				all += e.Stable
			}
			if err == nil {
				r.report.checked("%d of %d offsets of the pipelines were only in the bucket when the audit began", remote, all)
			}
			return err
		})
	})
}

// auditExpiring checks that retention has deleted no record early.
func (r *run) auditExpiring(ctx context.Context) error {
	return r.require(ctx, "the topic with a short retention", time.Minute, func(context.Context) error {
		return r.load.withAdmin(ctx, 20*time.Second, func(ctx context.Context, adm *kadm.Client) (err error) {
			_, r.expired, err = r.load.expiring.Audit(ctx, adm, func(e workload.Entry) bool { return time.Since(e.Sent) > expiringRetention })
			return err
		})
	})
}

// checkTiered runs the checks of a whole cluster between rounds.
func (r *run) checkTiered(ctx context.Context) error {
	if r.store == nil {
		return nil
	}
	if err := r.settleReaders(ctx); err != nil || r.report.Rounds%(2*progressEach) != progressEach {
		return err
	}
	if err := r.auditExpiring(ctx); err != nil {
		return err
	}
	return r.checkOutage(ctx)
}

// concludeTiered checks that the readers have met the bucket, and that bucket and catalog agree.
func (r *run) concludeTiered(ctx context.Context) {
	var remote int64
	for _, reader := range r.load.rereaders {
		remote += reader.Remote.Load()
	}
	r.report.checked("%d records read from the bucket during the faults; %d outages of the bucket; %d records expired", remote, r.outages, r.expired)
	if remote == 0 && r.report.Rounds >= 2*progressEach {
		r.report.find("no record was read from the bucket during the faults")
	}
	_ = r.require(ctx, "bucket and catalog differ", bucketLimit, func(context.Context) error { // it reports its finding
		out, err := r.toolWithin(ctx, bucketLimit, "cluster", "verify-remote", "--bootstrap-server", r.view.Bootstrap(),
			"--storage-config", r.nodes[0].Properties(), "--read-data", "--grace", "0s")
		if err != nil {
			r.report.logf("  %.300s: %.300s", err, bytes.Join(bytes.Fields(out), []byte(" ")))
			workload.Sleep(ctx, attemptLimit) // each attempt downloads the whole bucket
			return errors.Join(err, errors.New(string(out)))
		}
		r.report.checked("verify-remote: %s", bytes.Join(bytes.Fields(out), []byte(" ")))
		return nil
	})
	for _, n := range r.nodes {
		if log, err := os.ReadFile(n.LogFile()); err != nil || bytes.Contains(log, []byte(kit.MinIOSecretKey)) {
			r.report.find("the log of node %d has the secret key, or cannot be read (%v)", n.id, err)
		}
	}
}
