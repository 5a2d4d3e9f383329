package reassign

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/retry"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// replicaDirs says where a broker stores a replica. future is set during a move.
type replicaDirs struct{ current, future string }

// describeReplicaDirs asks the live brokers where they store the replicas. A replica that
// is offline, absent or on a broker that is down has no entry.
func (t *reassignTool) describeReplicaDirs(replicas []replicaID) (map[replicaID]replicaDirs, error) {
	brokers := slices.DeleteFunc(slices.Clone(t.nodes), func(id int32) bool {
		return !slices.ContainsFunc(replicas, func(r replicaID) bool { return r.broker == id })
	})
	found := map[replicaID]replicaDirs{}
	if len(brokers) == 0 {
		return found, nil
	}
	dirs, err := t.admin.DescribeLogDirs(t.ctx, brokers...)
	if err != nil {
		return nil, fmt.Errorf("cannot describe the log directories: %w", tool.ClientError(err))
	}
	for _, dir := range dirs {
		for tp, info := range dir.Replicas {
			r := replicaID{partition: kafka.TopicPartition(tp), broker: dir.Broker}
			where := found[r]
			if info.Future {
				where.future = dir.Path
			} else {
				where.current = dir.Path
			}
			found[r] = where
		}
	}
	return found, nil
}

// formatWithLogDirs returns the plan that restores current, including its directories.
func (t *reassignTool) formatWithLogDirs(current assignment) (string, error) {
	var replicas []replicaID
	for tp, ids := range current {
		for _, id := range ids {
			replicas = append(replicas, replicaID{partition: tp, broker: id})
		}
	}
	found, err := t.describeReplicaDirs(replicas)
	if err != nil {
		return "", err
	}
	logDirs := map[replicaID]string{}
	for r, dirs := range found {
		logDirs[r] = dirs.current
	}
	return formatPlan(current, logDirs)
}

// verifyMoves prints the state of each move and reports whether one is unfinished.
func (t *reassignTool) verifyMoves(targets map[replicaID]string) (unfinished bool, err error) {
	replicas := sortedReplicas(targets)
	found, err := t.describeReplicaDirs(replicas)
	if err != nil {
		return false, err
	}
	lines := make([]string, len(replicas))
	for i, r := range replicas {
		dirs := found[r]
		target := targets[r]
		unfinished = unfinished || dirs.current == "" || dirs.future != ""
		switch {
		case !slices.Contains(t.nodes, r.broker):
			lines[i] = fmt.Sprintf("Partition %s cannot be found in any live log directory on broker %d.", r.partition, r.broker)
		case dirs.current == "":
			lines[i] = fmt.Sprintf("Partition %s is not found in any live log dir on broker %d. There is likely an offline log directory on the broker.", r.partition, r.broker)
		case dirs.future == target:
			lines[i] = fmt.Sprintf("Reassignment of replica %s is still in progress.", r)
		case dirs.future != "":
			lines[i] = fmt.Sprintf("Partition %s on broker %d is being moved to log dir %s instead of %s.", r.partition, r.broker, dirs.future, target)
		case dirs.current == target:
			lines[i] = fmt.Sprintf("Reassignment of replica %s completed successfully.", r)
		default:
			lines[i] = fmt.Sprintf("Partition %s on broker %d is not being moved from log dir %s to %s.", r.partition, r.broker, dirs.current, target)
		}
	}
	t.o.Printf("%s\n", strings.Join(lines, "\n"))
	return unfinished, nil
}

// cancelMoves sends each replica that is moving back to its current directory.
func (t *reassignTool) cancelMoves(targets map[replicaID]string) error {
	found, err := t.describeReplicaDirs(sortedReplicas(targets))
	if err != nil {
		return err
	}
	back := map[replicaID]string{}
	for r := range targets {
		if dirs := found[r]; dirs.current != "" && dirs.future != "" {
			back[r] = dirs.current
		}
	}
	if len(back) == 0 {
		t.o.Printf("None of the specified partition moves are active.") // Apache Kafka prints no line end
	}
	return t.startMoves(back)
}

// startMoves starts moves between log directories. A broker rejects the move of a replica
// that the reassignment has not created yet, so those are retried until --timeout.
func (t *reassignTool) startMoves(targets map[replicaID]string) error {
	deadline := time.Now().Add(t.moveTimeout)
	ctx, cancel := context.WithDeadline(t.o.Context, deadline.Add(t.admin.Conn.Timeout))
	defer cancel()
	for pending := maps.Clone(targets); ; {
		results := t.alterReplicaLogDirs(ctx, pending)
		var failed error
		for _, r := range sortedReplicas(results) {
			if err := results[r]; err == nil {
				t.o.Printf("Successfully started moving log directory to %s for replica %s with broker %d \n", pending[r], r.partition, r.broker)
				delete(pending, r)
			} else if tool.CodeOf(err) != kafka.ErrReplicaNotAvailable && failed == nil {
				failed = &causedError{error: tool.AdminCommandError("Failed to alter dir for %s", r), cause: err}
			}
		}
		switch {
		case failed != nil || len(pending) == 0:
			return failed
		case time.Now().After(deadline):
			return tool.Plain("Timed out before log directory move%s could be started for: %s", plural(len(pending)), tool.JoinAll(sortedReplicas(pending), ","))
		case !retry.Sleep(ctx, adminconn.RetryPause):
			return ctx.Err()
		}
	}
}

// alterReplicaLogDirs sends one request to each broker, and returns each replica's result.
func (t *reassignTool) alterReplicaLogDirs(ctx context.Context, targets map[replicaID]string) map[replicaID]error {
	requests := map[int32]*kmsg.AlterReplicaLogDirsRequest{}
	for _, r := range sortedReplicas(targets) {
		if requests[r.broker] == nil {
			requests[r.broker] = kmsg.NewPtrAlterReplicaLogDirsRequest()
		}
		addMove(requests[r.broker], r.partition, targets[r])
	}
	results := map[replicaID]error{}
	brokerErrors := map[int32]error{}
	for id, req := range requests {
		resp, err := t.admin.Conn.Node(ctx, id, req)
		if err != nil {
			brokerErrors[id] = tool.ClientError(err)
			continue
		}
		brokerErrors[id] = tool.Plain("The response does not include the replica.")
		for _, topic := range resp.(*kmsg.AlterReplicaLogDirsResponse).Topics {
			for _, p := range topic.Partitions {
				results[replicaID{partition: kafka.TopicPartition{Topic: topic.Topic, Partition: p.Partition}, broker: id}] = tool.CodeError(p.ErrorCode, nil)
			}
		}
	}
	for r := range targets {
		if _, ok := results[r]; !ok {
			results[r] = brokerErrors[r.broker]
		}
	}
	return results
}

// addMove adds a partition to a request. Partitions must be added in topic order.
func addMove(req *kmsg.AlterReplicaLogDirsRequest, tp kafka.TopicPartition, path string) {
	i := slices.IndexFunc(req.Dirs, func(d kmsg.AlterReplicaLogDirsRequestDir) bool { return d.Dir == path })
	if i < 0 {
		i = len(req.Dirs)
		req.Dirs = append(req.Dirs, kmsg.AlterReplicaLogDirsRequestDir{Dir: path})
	}
	dir := &req.Dirs[i]
	if n := len(dir.Topics); n == 0 || dir.Topics[n-1].Topic != tp.Topic {
		dir.Topics = append(dir.Topics, kmsg.AlterReplicaLogDirsRequestDirTopic{Topic: tp.Topic})
	}
	topic := &dir.Topics[len(dir.Topics)-1]
	topic.Partitions = append(topic.Partitions, tp.Partition)
}
