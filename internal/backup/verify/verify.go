package verify

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/remotelog/bucket"
)

// Options are the inputs of a verification.
type Options struct {
	Cluster *inspect.Cluster
	Bucket  *bucket.Bucket
	// ReadData downloads every segment and checks its batches.
	ReadData bool
	// Grace is the age up to which an unfinished upload or deletion counts as running.
	Grace time.Duration
	// Pause is the time between two observations of a gap or an unknown topic.
	Pause       time.Duration
	Parallelism int
	// Progress may be called from any goroutine.
	Progress func(format string, args ...any)
}

// Kind is the kind of a finding.
type Kind string

// The kinds of findings. The first seven mean that records cannot be read.
const (
	WrongStore         Kind = "wrong-store"
	Missing            Kind = "missing"
	WrongSize          Kind = "wrong-size"
	Damaged            Kind = "damaged"
	Gap                Kind = "gap"
	UnreadableMetadata Kind = "unreadable-metadata"
	MisplacedMetadata  Kind = "misplaced-metadata"
	Orphan             Kind = "orphan"
	UnfinishedUpload   Kind = "unfinished-upload"
	UnfinishedDeletion Kind = "unfinished-deletion"
	UnfinishedRestore  Kind = "unfinished-restore"
	UnknownTopic       Kind = "unknown-topic"
	Unchecked          Kind = "unchecked"
)

// Critical reports whether records are affected, and not only storage is wasted.
func (k Kind) Critical() bool {
	return slices.Contains([]Kind{WrongStore, Missing, WrongSize, Damaged, Gap, UnreadableMetadata, MisplacedMetadata}, k)
}

// Finding is one disagreement.
type Finding struct {
	Kind Kind `json:"kind"`
	// Subject is a key, a partition or a topic.
	Subject string `json:"subject"`
	Detail  string `json:"detail"`
}

// Report is the result of a verification.
type Report struct {
	// Segments and Bytes are the finished segments that were checked.
	Segments int   `json:"segments"`
	Bytes    int64 `json:"bytes"`
	// Objects are those of segments in the listing, and OtherObjects have names of no known form.
	Objects      int `json:"objects"`
	OtherObjects int `json:"otherObjects"`
	// Running is the number of uploads and deletions that are younger than the grace period.
	Running  int       `json:"running"`
	Findings []Finding `json:"findings"`
}

type verifier struct {
	Options
	catalog inspect.Catalog
	// restoring has the topic ids of unfinished restores.
	restoring map[kafka.UUID]bool
	report    Report
}

// Run verifies a cluster. An error means that the verification could not be completed.
func Run(ctx context.Context, o Options) (*Report, error) {
	v := &verifier{Options: o, report: Report{Findings: []Finding{}}}
	v.Progress("reading %s", remotelog.MetadataTopic)
	brokers, err := v.Cluster.Brokers(ctx)
	if err != nil {
		return nil, err
	}
	err = v.Cluster.CheckStore(ctx, v.Bucket, brokers, &v.catalog)
	if errors.Is(err, inspect.ErrWrongStore) {
		v.add(Finding{Kind: WrongStore, Subject: "--storage-config", Detail: err.Error()})
	} else if err != nil && !errors.Is(err, inspect.ErrUnconfirmedStore) {
		return nil, err
	}
	if err := v.checkObjects(ctx); err != nil {
		return nil, err
	}
	v.Progress("checking the partitions")
	if err := v.checkState(ctx); err != nil {
		return nil, err
	}
	for _, err := range v.catalog.Unreadable {
		v.add(Finding{Kind: UnreadableMetadata, Subject: remotelog.MetadataTopic, Detail: err.Error()})
	}
	sorting.SortFunc(v.report.Findings, func(a, b Finding) int {
		return cmp.Or(cmp.Compare(a.Kind, b.Kind), cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Detail, b.Detail))
	})
	v.report.Findings = slices.Compact(v.report.Findings)
	return &v.report, nil
}

func (v *verifier) add(findings ...Finding) {
	v.report.Findings = append(v.report.Findings, findings...)
}

func describe(s remotelog.Segment) string {
	return fmt.Sprintf("offsets %d to %d of %s", s.Start, s.Last, s.Partition.TopicPartition())
}

func unfinishedRestore(p kafka.TopicIDPartition) Finding {
	return Finding{Kind: UnfinishedRestore, Subject: p.Topic, Detail: fmt.Sprintf("a restore with the topic id %s is running or was interrupted", p.ID)}
}
