package backup

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/adminconn"
	"barnabas/internal/clientkit/backup/generation"
	"barnabas/internal/clientkit/backup/inspect"
	"barnabas/internal/remotelog/bucket"
)

// KeptGenerations is the number of generations that a backup leaves.
const KeptGenerations = 10

// ErrOtherCluster means that the prefix holds the generations of another cluster.
var ErrOtherCluster = errors.New("the prefix holds the backups of another cluster")

// Options are the inputs of the backups of one cluster.
type Options struct {
	Cluster *inspect.Cluster
	Bucket  *bucket.Bucket
	// ConnectConfigs includes the records of Connect's configuration topics, which can hold passwords.
	ConnectConfigs bool
	// MaxTopicSize is at most generation.MaxTopicSize, which zero stands for.
	MaxTopicSize int64
	Progress     func(format string, args ...any)
}

// Runner takes backups, one at a time. It reads only the new part of the catalog for each.
type Runner struct {
	Options
	catalog inspect.Catalog
}

// Result is a generation that was written.
type Result struct {
	Index *generation.Index
	// Warnings do not make the generation incomplete.
	Warnings []string
	// Misplaced describes the partitions whose metadata the brokers do not read. A restore does not need it.
	Misplaced []string
}

// run is the state of one backup.
type run struct {
	*Runner
	Result
	topics map[string]inspect.Topic
}

// Run writes one generation and deletes the old ones. After an error it may be called again.
func (r *Runner) Run(ctx context.Context) (Result, error) {
	b := &run{Runner: r}
	older, err := b.begin(ctx)
	if err != nil {
		return Result{}, err
	}
	// Groups come before topics, so that no committed offset is past the records of the generation.
	for _, step := range []func(context.Context) error{b.readAccess, b.readGroups, b.readTopics} {
		// A canceled request must not count as something that the generation lacks.
		if err := errors.Join(step(ctx), ctx.Err()); err != nil {
			return Result{}, err
		}
	}
	b.Progress("writing generation %d", b.Index.Number)
	if err := generation.Write(ctx, b.Bucket, b.Index); err != nil {
		return Result{}, err
	}
	if err := b.rotate(ctx, older); err != nil {
		b.warn("The old generations were not deleted: %v", err)
	}
	return b.Result, nil
}

// begin checks invariant 1, and returns the existing generations, newest first.
func (b *run) begin(ctx context.Context) ([]int64, error) {
	b.Progress("checking the store")
	brokers, err := b.Cluster.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	b.Index = &generation.Index{Number: 1, Time: time.Now().UTC(), ClusterID: brokers.ClusterID}
	err = b.Cluster.CheckStore(ctx, b.Bucket, brokers, &b.catalog)
	if errors.Is(err, inspect.ErrUnconfirmedStore) {
		b.warn("--storage-config is not checked: %v.", err)
	} else if err != nil {
		return nil, err
	}
	if len(b.catalog.Unreadable) > 0 {
		b.warn("More may be uploaded than this backup knows: %v", b.catalog.Unreadable[0])
	}
	b.topics, err = b.Cluster.Topics(ctx)
	if err != nil {
		return nil, err
	}
	older, err := generation.List(ctx, b.Bucket)
	if err != nil || len(older) == 0 {
		return nil, err
	}
	b.Index.Number = older[0] + 1
	for _, number := range older {
		previous, err := generation.Read(ctx, b.Bucket, number)
		if err == nil {
			return older, b.checkSameCluster(previous)
		}
		if !inspect.IsUnusable(err) {
			return nil, err
		}
		b.warn("Generation %d cannot be read: %v", number, err)
	}
	return older, nil
}

// checkSameCluster also recognizes a new cluster that was formatted with the old cluster id.
func (b *run) checkSameCluster(previous *generation.Index) error {
	const advice = "Give this cluster its own rsm.config.key.prefix, and restore from the old one"
	if previous.ClusterID != b.Index.ClusterID {
		return fmt.Errorf("%w: generation %d is of cluster %s, and this is %s. %s", ErrOtherCluster, previous.Number, previous.ClusterID, b.Index.ClusterID, advice)
	}
	known := map[generation.ID]bool{}
	for _, id := range previous.InternalTopics {
		known[id] = true
	}
	for _, t := range previous.Topics {
		known[t.ID] = true
	}
	for _, t := range b.topics {
		if known[generation.ID(t.ID)] {
			return nil
		}
	}
	if len(known) == 0 {
		return nil
	}
	return fmt.Errorf("%w: no topic of generation %d exists here or may be described. %s", ErrOtherCluster, previous.Number, advice)
}

func (b *run) rotate(ctx context.Context, older []int64) error {
	keep := append([]int64{b.Index.Number}, older[:min(len(older), KeptGenerations-1)]...)
	for _, number := range older {
		if len(b.Index.Lacks) == 0 {
			break
		}
		x, err := generation.Read(ctx, b.Bucket, number)
		if err != nil && !inspect.IsUnusable(err) {
			return err
		}
		if err == nil && len(x.Lacks) == 0 {
			keep = append(keep, number) // invariant 3
			break
		}
	}
	return generation.Prune(ctx, b.Bucket, keep)
}

func (b *run) warn(format string, args ...any) {
	b.Warnings = append(b.Warnings, fmt.Sprintf(format, args...))
}

// lack records that something could not be read, once for each resource that err names.
func (b *run) lack(what string, err error) {
	for _, err := range adminconn.SplitErrors(err) {
		if text := fmt.Sprintf("%s: %v", what, err); !slices.Contains(b.Index.Lacks, text) {
			b.Index.Lacks = append(b.Index.Lacks, text)
		}
	}
}
