package runner

import (
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/history"
)

var (
	partitionName  = regexp.MustCompile(`[\w.-]+-\d+\b`)
	setAsideAdvice = regexp.MustCompile(`storage set-aside --config \S+ --topic `)
)

// undecidedReason is the part of a broker's reason that tells diverged logs from contradicting ones.
const undecidedReason = "no stored high watermark proves"

// conflict is a partition that waits for an operator.
type conflict struct {
	partition string
	// undecided says that the logs have diverged and nothing decides. Otherwise they contradict each other.
	undecided bool
}

// parseConflicts returns those of the known partitions for which a line of a node's log advises to
// set a replica aside. Each name is followed by its reason.
func parseConflicts(line []byte, known []partition) (found []conflict) {
	if !setAsideAdvice.Match(line) {
		return nil
	}
	end := len(line)
	for _, at := range slices.Backward(partitionName.FindAllIndex(line, -1)) {
		name := string(line[at[0]:at[1]])
		if slices.ContainsFunc(known, func(p partition) bool { return p.String() == name }) {
			found = append(found, conflict{partition: name, undecided: bytes.Contains(line[at[1]:end], []byte(undecidedReason))})
			end = at[0]
		}
	}
	return found
}

// noteConflicts counts each partition that begins to wait, once in a round. Logs can diverge so that
// nothing decides, but only a planted cause explains a contradiction.
func (r *run) noteConflicts() error {
	for _, n := range r.nodes {
		log, err := n.newLogLines()
		if err != nil {
			return err
		}
		for line := range bytes.Lines(log) {
			for _, c := range parseConflicts(line, r.partitions) {
				name := c.partition
				if _, known := r.conflicts[name]; known {
					continue
				}
				r.conflicts[name] = time.Now()
				r.report.logf("  node %d: %s", n.id, bytes.TrimSpace(line))
				if c.undecided {
					r.report.count(r.report.Remedies, "wait for diverged logs")
					continue
				}
				r.report.count(r.report.Remedies, "wait for contradicting logs")
				if !r.overBudget && !slices.Contains(r.planted, name) {
					r.report.find("round %d: node %d reports a contradiction in %s, and no fault has planted one", r.report.Rounds, n.id, name)
				}
			}
		}
	}
	return nil
}

// attendConflicts follows the advice for each partition that has waited for two sessions.
// The final checks judge the result.
func (r *run) attendConflicts(ctx context.Context) error {
	if err := r.noteConflicts(); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(r.conflicts)) {
		i := slices.IndexFunc(r.partitions, func(p partition) bool { return p.String() == name })
		if i < 0 || time.Since(r.conflicts[name]) < 2*r.modes.session() {
			continue
		}
		p := r.partitions[i]
		logs := map[int]storedLog{}
		for _, n := range r.nodes {
			log, err := n.readLog(p)
			if err != nil {
				return err
			}
			logs[n.id] = log
		}
		for _, id := range chooseWrongLogs(logs, r.load.acknowledged(p)) {
			if err := r.setAside(ctx, r.nodes[id-1], p); err != nil {
				return err
			}
		}
		r.conflicts[name] = time.Now()
	}
	return nil
}

func (r *run) setAside(ctx context.Context, n *node, p partition) error {
	r.report.logf("  as advised: node %d stops, and sets its replica of %s aside", n.id, p)
	if err := n.stop(syscall.SIGTERM); err != nil {
		return err
	}
	_, err := r.tool(ctx, "storage", "set-aside", "--config", n.Properties(), "--topic", p.topic, "--partition", fmt.Sprint(p.index), "--execute")
	if err != nil {
		r.report.find("round %d: the advice fails: %v", r.report.Rounds, err)
	}
	r.report.count(r.report.Remedies, "replica set aside")
	r.acted = time.Now()
	return n.start()
}

// acknowledged returns the ids of a partition's acknowledged records by offset. Only the
// pipelines' topics have any.
func (l *load) acknowledged(p partition) map[int64]string {
	ids := map[int64]string{}
	for _, pipeline := range append(slices.Clone(l.pipelines), l.probes) {
		for _, e := range pipeline.History.Events() {
			if e.Kind == history.Send && e.Outcome == history.OK && e.Records[0].Partition == p.key() {
				ids[e.Records[0].Offset] = e.Records[0].ID
			}
		}
	}
	return ids
}

// chooseWrongLogs returns the nodes whose logs diverge from the best. That one has the most
// acknowledged records, or else the latest epoch, or else the most offsets.
func chooseWrongLogs(logs map[int]storedLog, acknowledged map[int64]string) (wrong []int) {
	ids := slices.Sorted(maps.Keys(logs))
	best := slices.MaxFunc(ids, func(a, b int) int {
		endA, epochA := logs[a].last()
		endB, epochB := logs[b].last()
		return cmp.Or(cmp.Compare(logs[b].lacks(acknowledged), logs[a].lacks(acknowledged)), cmp.Compare(epochA, epochB), cmp.Compare(endA, endB))
	})
	return slices.DeleteFunc(ids, func(id int) bool { return !logs[id].divergesFrom(logs[best]) })
}

// lacks counts the records that are not at their offsets. Those below the log's start do not count.
func (l storedLog) lacks(acknowledged map[int64]string) (count int) {
	var data []byte
	for _, b := range l {
		data = append(data, b...)
	}
	fetched, _ := kgo.ProcessFetchPartition(kgo.ProcessFetchPartitionOpts{}, &kmsg.FetchResponseTopicPartition{RecordBatches: data}, kgo.DefaultDecompressor(), nil)
	values := map[int64]string{}
	for _, r := range fetched.Records {
		values[r.Offset] = string(r.Value)
	}
	for offset, id := range acknowledged {
		if (len(l) == 0 || offset >= l[0].first()) && !strings.Contains(values[offset], `"id":"`+id+`"`) {
			count++
		}
	}
	return count
}

// divergesFrom reports whether the logs have different batches at one offset. Compaction rewrites
// batches, but keeps their offsets and epoch.
func (l storedLog) divergesFrom(other storedLog) bool {
	for _, b := range l {
		i, _ := slices.BinarySearchFunc(other, b.first(), func(o storedBatch, offset int64) int { return cmp.Compare(o.end()-1, offset) })
		if i == len(other) || other[i].first() >= b.end() {
			continue
		}
		o := other[i]
		if o.first() != b.first() || o.end() != b.end() || o.epoch() != b.epoch() || (len(o) == len(b) && o.checksum() != b.checksum()) {
			return true
		}
	}
	return false
}

// foreignPartition is the fault that plants a contradiction.
const foreignPartition = "foreign-partition"

// chooseSiblings chooses a partition of a pipeline's inputs, of which the target has another.
func chooseSiblings(in *injection) error {
	in.choose(1, func(p partition) bool { return p.topic == in.load.pipelines[0].Inputs && in.sibling(p) != "" })
	return nil
}

// sibling returns the directory of another partition of the same topic on the target, or "".
func (in *injection) sibling(p partition) string {
	for _, other := range in.partitions {
		if dir := in.node.replicaDir(other); dir != "" && other.topic == p.topic && other.index != p.index {
			return dir
		}
	}
	return ""
}

// copySiblingOver replaces a replica of the stopped target with a copy of another partition of its topic.
func copySiblingOver(in *injection) error {
	n := in.node
	if err := n.stop(syscall.SIGTERM); err != nil {
		return err
	}
	from := in.sibling(in.partition)
	to := n.replicaDir(in.partition)
	in.missed = from == "" || to == ""
	if !in.missed {
		in.logf("node %d gets %s as %s", n.id, strings.TrimPrefix(from, n.Dir+"/"), in.partition)
		in.planted = append(in.planted, in.partition.String())
		if err := errors.Join(os.RemoveAll(to), copyTree(from, to)); err != nil {
			return err
		}
	}
	return n.start()
}
