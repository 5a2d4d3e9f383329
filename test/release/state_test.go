package release

import (
	"context"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// startNewNode starts a node whose directory openDirectory can open later.
func startNewNode(t *testing.T, b *kit.Barnabas) *kit.Node {
	node, err := kit.NewNode(b, t.TempDir(), timeless...)
	check(t, err)
	node.EndWith(t)
	check(t, node.Start())
	return node
}

// expectDescription compares a description of recorded state with the one that the release gave.
// It waits until describe succeeds, but the first description must be the expected one.
func expectDescription(t *testing.T, file string, describe func() ([]string, error)) {
	t.Helper()
	var got []string
	testwait.NoError(t, "a description of the recorded state", func() (err error) {
		got, err = describe()
		return err
	})
	if recording() {
		writeLines(t, file, got)
	}
	expectLines(t, got, readLines(t, file))
}

func expectLines(t *testing.T, got, want []string) {
	t.Helper()
	if !slices.Equal(got, want) {
		missing := without(want, got)
		extra := without(got, want)
		t.Fatalf("%d lines, want %d\nmissing:\n%s\nunexpected:\n%s", len(got), len(want),
			strings.Join(missing[:min(len(missing), 20)], "\n"), strings.Join(extra[:min(len(extra), 20)], "\n"))
	}
}

// committedRecords reads all partitions of a topic from their starts, with read_committed.
func committedRecords(ctx context.Context, cl *kgo.Client, topic string) (all []*kgo.Record, err error) {
	admin := kadm.NewClient(cl)
	topics, err := admin.ListTopics(ctx, topic)
	if err := errors.Join(err, topics.Error()); err != nil {
		return nil, err
	}
	starts, err := admin.ListStartOffsets(ctx, topic)
	if err := errors.Join(err, starts.Error()); err != nil {
		return nil, err
	}
	ends, err := admin.ListCommittedOffsets(ctx, topic)
	if err := errors.Join(err, ends.Error()); err != nil {
		return nil, err
	}
	for _, p := range topics[topic].Partitions.Sorted() {
		end, listed := ends.Lookup(topic, p.Partition)
		if !listed {
			return nil, fmt.Errorf("%s-%d has no end offset", topic, p.Partition)
		}
		records, err := fetchAll(ctx, cl, topics[topic], p.Partition, span{start: starts[topic][p.Partition].Offset, end: end.Offset}, kgo.ReadCommitted())
		if err != nil {
			return nil, err
		}
		all = append(all, slices.DeleteFunc(records, func(r *kgo.Record) bool { return r.Attrs.IsControl() })...)
	}
	return all, nil
}

// awaitValues reads the values of a topic until done accepts them.
func awaitValues(t *testing.T, cl *kgo.Client, topic string, done func([]string) bool) (values []string) {
	t.Helper()
	testwait.NoError(t, "a topic's records", func() error {
		records, err := committedRecords(t.Context(), cl, topic)
		values = nil
		for _, r := range records {
			values = append(values, string(r.Value))
		}
		if err == nil && !done(values) {
			err = fmt.Errorf("%s has only %q", topic, values)
		}
		return err
	})
	return values
}

func commitOffset(t *testing.T, cl *kgo.Client, group, topic string, offset int64) {
	t.Helper()
	var offsets kadm.Offsets
	offsets.AddOffset(topic, 0, offset, -1)
	testwait.NoError(t, "the commit of an offset", func() error { return kadm.NewClient(cl).CommitAllOffsets(t.Context(), group, offsets) })
}

// expectKept requires each fact that the release gave about recorded state.
func expectKept(t *testing.T, file string, facts []string) {
	t.Helper()
	if recording() {
		writeLines(t, file, facts)
	}
	if gone := without(readLines(t, file), facts); len(gone) > 0 {
		t.Fatalf("removed or changed since the release:\n%s", strings.Join(gone, "\n"))
	}
}

// logOf returns a function that reads the log of a node.
func logOf(t *testing.T, n *kit.Node) func() string {
	return func() string { return strings.Join(readLines(t, n.LogFile()), "\n") }
}

var damageReport = regexp.MustCompile(`level=(WARN|ERROR).*(damaged|seal|checksum|repair|file has changed|checkpoint|cannot all be read)`)

// expectNoDamage fails if a node has taken a file of the release for damaged. It could have
// repaired or ignored the file unnoticed.
func expectNoDamage(t *testing.T, nodes ...*kit.Node) {
	for _, n := range nodes {
		for _, line := range readLines(t, n.LogFile()) {
			if damageReport.MatchString(line) {
				t.Errorf("node %d: %s", n.ID, line)
			}
		}
	}
}
