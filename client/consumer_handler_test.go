package client_test

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"sync"
	"sync/atomic"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

var errDatabaseDown = errors.New("the database is down")

// startWithBacklog returns a node with 100 records in each of the three partitions of topic a.
func startWithBacklog(t *testing.T) *kafkatest.Node {
	node := testnode.Start(t, quickGroups(kafkatest.Topic("a", 3))...)
	values := make([]string, 100)
	for p := range int32(3) {
		writeTo(t, with(node), client.TopicPartition{Topic: "a", Partition: p}, values...)
	}
	return node
}

// committedRecords returns the sum of a group's offsets.
func committedRecords(t *testing.T, node *kafkatest.Node, group string) (sum int64) {
	for _, offset := range committed(t, node, group) {
		sum += offset
	}
	return sum
}

// failingJob is a program whose database fails after ten records.
type failingJob struct {
	*client.Consumer
	ctx    context.Context
	cancel context.CancelFunc
	rows   atomic.Int64
}

func (j *failingJob) insert() error {
	if j.rows.Add(1) > 10 {
		return errDatabaseDown
	}
	return nil
}

// failEach returns a program that handles ten records, and calls fail in place of each further one.
func failEach(fail func(*failingJob) error) func(*failingJob) error {
	return func(j *failingJob) error {
		return j.Consume(j.ctx, func(context.Context, *client.Record) error {
			if j.insert() != nil {
				return fail(j)
			}
			return nil
		})
	}
}

func failBatch(handle func(*failingJob, client.Records) error) func(*failingJob) error {
	return func(j *failingJob) error {
		return j.ConsumeBatches(j.ctx, func(_ context.Context, records client.Records) error { return handle(j, records) })
	}
}

var failingJobs = map[string]struct {
	run       func(*failingJob) error
	err       error // returned, or the value of the panic
	committed int64
}{
	"error": {failEach(func(*failingJob) error { return errDatabaseDown }), errDatabaseDown, 10},
	"panic": {failEach(func(*failingJob) error { panic(errDatabaseDown) }), errDatabaseDown, 10},
	"return at a cancelled context": {failEach(func(j *failingJob) error {
		j.cancel()
		return j.ctx.Err()
	}), context.Canceled, 10},
	"record finished despite a cancelled context": {failEach(func(j *failingJob) error {
		j.cancel()
		return nil
	}), context.Canceled, 11},
	"error in a loop over partitions": {failBatch(func(j *failingJob, records client.Records) error {
		for _, partition := range records.Partitions() {
			for range partition {
				if err := j.insert(); err != nil {
					return err
				}
			}
		}
		return nil
	}), errDatabaseDown, 0},
	"error before the loop": {failBatch(func(*failingJob, client.Records) error { return errDatabaseDown }), errDatabaseDown, 0},
	"bulk insert fails": {failBatch(func(_ *failingJob, records client.Records) error {
		return fmt.Errorf("%d rows: %w", len(slices.Collect(records.All())), errDatabaseDown)
	}), errDatabaseDown, 0},
	"bulk insert panics": {failBatch(func(_ *failingJob, records client.Records) error {
		panic(fmt.Errorf("%d rows: %w", len(slices.Collect(records.All())), errDatabaseDown))
	}), errDatabaseDown, 0},
	"goroutines fail": {failBatch(func(j *failingJob, records client.Records) error {
		var workers sync.WaitGroup
		errs := make([]error, records.Len())
		for i := range errs {
			workers.Go(func() { errs[i] = j.insert() })
		}
		workers.Wait()
		return errors.Join(errs...)
	}), errDatabaseDown, 0},
}

// recovered returns the error of run, or the one with which it panics.
func recovered(run func() error) (err error) {
	defer func() {
		if value := recover(); value != nil {
			err = value.(error)
		}
	}()
	return run()
}

// commitSetup says who commits besides Consume.
type commitSetup struct {
	properties     []string
	revokedCommits bool
}

var commitSetups = map[string]commitSetup{
	"defaults":                        {},
	"frequent commits":                {properties: []string{"auto.commit.interval.ms", "1"}},
	"no auto-commit":                  {properties: []string{"enable.auto.commit", "false"}},
	"Revoked commits":                 {revokedCommits: true},
	"no auto-commit, Revoked commits": {properties: []string{"enable.auto.commit", "false"}, revokedCommits: true},
}

// subscribe returns a consumer of topic a.
func (s commitSetup) subscribe(t *testing.T, properties client.Properties) *client.Consumer {
	consumer := openConsumer(t, and(properties, s.properties...))
	var listener client.RebalanceListener
	if s.revokedCommits {
		listener.Revoked = func(ctx context.Context, _ []client.TopicPartition) error { return consumer.CommitSync(ctx, nil) }
	}
	noFailure(t, consumer.Subscribe([]string{"a"}, listener))
	return consumer
}

func TestOnlyWhatTheHandlerHasFinishedIsCommitted(t *testing.T) {
	t.Parallel()
	node := startWithBacklog(t)
	for name, job := range failingJobs {
		for setupName, setup := range commitSetups {
			t.Run(name+", "+setupName, func(t *testing.T) {
				j := &failingJob{Consumer: setup.subscribe(t, with(node, "group.id", t.Name()))}
				j.ctx, j.cancel = context.WithCancel(testwait.Context(t))
				defer j.cancel()
				failsWith(t, recovered(func() error { return job.run(j) }), job.err)
				expectEqual(t, "committed before Close", committedRecords(t, node, t.Name()), job.committed)
				noFailure(t, j.Close())
				expectEqual(t, "committed after Close", committedRecords(t, node, t.Name()), job.committed)
			})
		}
	}
}

// readerOfA returns a member of a group that is named after the test, with a subscription to topic a.
func readerOfA(t *testing.T, node *kafkatest.Node, pairs ...string) *client.Consumer {
	return commitSetup{properties: pairs}.subscribe(t, with(node, "group.id", t.Name()))
}

func TestCommitDuringAHandlerLeavesOutItsRecord(t *testing.T) {
	t.Parallel()
	node := startWithBacklog(t)
	ctx := testwait.Context(t)
	commits := map[string]func(*client.Consumer) error{
		"CommitSync":  func(c *client.Consumer) error { return c.CommitSync(ctx, nil) },
		"Close":       (*client.Consumer).Close,
		"Unsubscribe": (*client.Consumer).Unsubscribe,
	}
	for name, commit := range commits {
		for _, automatic := range []string{"true", "false"} {
			t.Run(name+", auto-commit "+automatic, func(t *testing.T) {
				j := &failingJob{Consumer: readerOfA(t, node, "enable.auto.commit", automatic), ctx: ctx}
				failsWith(t, failEach(func(*failingJob) error {
					noFailure(t, commit(j.Consumer))
					expectEqual(t, "committed during the handler", committedRecords(t, node, t.Name()), int64(10))
					return errDatabaseDown
				})(j), errDatabaseDown)
				expectEqual(t, "committed at the end", committedRecords(t, node, t.Name()), int64(10))
			})
		}
	}
}

func TestCloseEndsConsumeAfterTheCurrentRecord(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	consumer := openConsumer(t, with(node, "group.id", t.Name()))
	// Close stays in the listener, and so keeps the partitions, until Consume returns or goes on.
	revoking := make(chan struct{})
	blocked, unblock := context.WithCancel(testwait.Context(t))
	defer unblock()
	noFailure(t, consumer.Subscribe([]string{"a"}, client.RebalanceListener{Revoked: func(context.Context, []client.TopicPartition) error {
		close(revoking)
		<-blocked.Done()
		return nil
	}}))
	closed := make(chan error, 1)
	calls := 0
	failsWith(t, consumer.Consume(testwait.Context(t), func(context.Context, *client.Record) error {
		calls++
		if calls > 1 {
			unblock()
			return nil
		}
		go func() { closed <- consumer.Close() }()
		testwait.Receive(t, "Close revokes the partitions", revoking)
		return nil
	}), client.ErrClosed)
	unblock()
	noFailure(t, testwait.Receive(t, "Close returns", closed))
	expectEqual(t, "calls of the handler", calls, 1)
	expectEqual(t, "committed", committedRecords(t, node, t.Name()), int64(0))
}

func TestConsumeResumesAtTheRecordThatFailed(t *testing.T) {
	t.Parallel()
	consumer := openConsumer(t, with(startWithRecords(t))) // without a group
	noFailure(t, consumer.Assign(a0))
	var seen []int64
	for _, failAt := range []int64{1, 1, 3} {
		err := consumer.Consume(testwait.Context(t), func(_ context.Context, r *client.Record) error {
			offset := r.Offset
			seen = append(seen, offset)
			r.Offset = 1000 // as franz-go does when it produces the record
			if offset == failAt {
				return errDatabaseDown
			}
			return nil
		})
		expectEqual(t, "the error", err.Error(), fmt.Sprintf("partition a-0, offset %d: the database is down", failAt))
	}
	expectEqual(t, "the offsets", seen, []int64{0, 1, 1, 1, 2, 3})
}

func TestFirstRecordThatFailsIsNotSkippedByAResetToLatest(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	consumer := openConsumer(t, with(node, "group.id", "g", "auto.offset.reset", "latest", "enable.auto.commit", "false"))
	noFailure(t, consumer.Assign(a0))
	_, err := consumer.Position(testwait.Context(t), a0)
	noFailure(t, err)
	writeTo(t, with(node), a0, "4")
	failsWith(t, consumer.Consume(testwait.Context(t), func(context.Context, *client.Record) error { return errDatabaseDown }), errDatabaseDown)
	expectEqual(t, "the committed offsets", committed(t, node, "g"), map[string]int64{"a-0": 4})
}

func TestSeekInAHandlerChoosesTheNextRecord(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	ctx := testwait.Context(t)
	seeks := map[string]struct {
		seek func(*client.Consumer) error
		want int64
	}{
		"ahead":        {func(c *client.Consumer) error { return c.Seek(a0, 3) }, 3},
		"to beginning": {func(c *client.Consumer) error { return c.SeekToBeginning(ctx, a0) }, 0},
	}
	for name, test := range seeks {
		t.Run(name, func(t *testing.T) {
			consumer := readerOfA(t, node)
			var seen []int64
			failsWith(t, consumer.Consume(ctx, func(_ context.Context, r *client.Record) error {
				seen = append(seen, r.Offset)
				switch len(seen) {
				case 1:
					return nil
				case 2:
					return test.seek(consumer)
				}
				return errDatabaseDown
			}), errDatabaseDown)
			expectEqual(t, "the offsets", seen, []int64{0, 1, test.want})
			expectEqual(t, "committed", committedRecords(t, node, t.Name()), test.want)
		})
	}
}

func TestHandlerCannotPoll(t *testing.T) {
	t.Parallel()
	consumer := readerOfA(t, startWithRecords(t))
	failsWith(t, consumer.ConsumeBatches(testwait.Context(t), func(ctx context.Context, _ client.Records) error {
		_, err := consumer.TryPoll()
		failsWith(t, err, client.ErrIllegalState)
		return consumer.Consume(ctx, func(context.Context, *client.Record) error { return errDatabaseDown })
	}), client.ErrIllegalState)
	records, err := consumer.Poll(testwait.Context(t))
	noFailure(t, err)
	expectEqual(t, "the records of a later Poll", records.Len(), 4)
}

func TestWithoutAutoCommitEachFinishedBatchIsCommitted(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	consumer := readerOfA(t, node, "enable.auto.commit", "false", "max.poll.records", "1")
	var commits []int64
	failsWith(t, consumer.ConsumeBatches(testwait.Context(t), func(context.Context, client.Records) error {
		commits = append(commits, committedRecords(t, node, t.Name()))
		if len(commits) == 4 {
			return errDatabaseDown
		}
		return nil
	}), errDatabaseDown)
	expectEqual(t, "the commits before each batch", commits, []int64{0, 1, 2, 3})

	// Once ConsumeBatches has returned, the property means for Poll what it always does.
	_, err := consumer.Poll(testwait.Context(t))
	noFailure(t, err, consumer.Close())
	expectEqual(t, "committed after a Poll", committedRecords(t, node, t.Name()), int64(3))
}

func TestConsumeEndsOnlyAtACommitErrorThatWouldRecur(t *testing.T) {
	t.Parallel()
	node := startWithRecords(t)
	for code, want := range map[*kerr.Error]error{kerr.RebalanceInProgress: errDatabaseDown, kerr.GroupAuthorizationFailed: client.ErrGroupAuthorization} {
		p := newTap(t, node)
		p.handle(kmsg.OffsetCommit, func(request kmsg.Request, _ func() kmsg.Response) kmsg.Response {
			response := request.ResponseKind().(*kmsg.OffsetCommitResponse)
			response.Topics = []kmsg.OffsetCommitResponseTopic{{Topic: "a", Partitions: []kmsg.OffsetCommitResponseTopicPartition{{ErrorCode: code.Code}}}}
			return response
		})
		consumer := p.consumer("group.id", strconv.Itoa(int(code.Code)), "enable.auto.commit", "false", "max.poll.records", "1")
		noFailure(t, consumer.Assign(a0))
		err := consumer.Consume(testwait.Context(t), func(_ context.Context, r *client.Record) error {
			if r.Offset == 3 {
				return errDatabaseDown
			}
			return nil
		})
		failsWith(t, err, want)
		expectEqual(t, "the last record is reached", errors.Is(err, errDatabaseDown), code == kerr.RebalanceInProgress)
	}
}
