package standby

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/restore"
	"barnabas/internal/backup/standby/savedpoint"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// A session applies a point in these steps, each of which compares the point with the standby:
//
//   - It saves the point in the standby, and after the imports what each partition has reached (package savedpoint).
//   - It applies ACLs and quotas, before any topic that they protect exists.
//   - It deletes, creates, extends and configures topics. A topic that fails does not stop the others, and neither
//     does a name that a topic of the standby's own has taken.
//   - It empties the partitions whose history has changed.
//   - It imports records from each partition's log end on.
//   - It raises the log starts to those of the point. That is the only retention of a followed topic.
//   - It lets clients read the topics that are loaded. Those that they must not read are closed before the import.
//   - It gives the groups their positions. They are closed before any topic is opened to readers.
//
// Only clients need the configurations of groups and the cluster's defaults, so the promotion restores them.
//
// The standby's brokers compact a followed topic as they would any other. That is safe, because the topic has only
// committed records, and each record that replaces another is in every later point of the same history.

// session is what the writer knows about the standby. It is dropped after any error.
type session struct {
	cluster *inspect.Cluster
	log     *slog.Logger
	// stillWriter returns an error if another process may have become the writer.
	stillWriter func() error
	saved       *savedState
	// savedPoint is nil until it is needed.
	savedPoint *savedpoint.Log
	producer   *client.Producer
	configurer restore.TopicConfigurer
	// imported gets the size of each run of batches that is imported.
	imported func(bytes int)
	// topics has all topics of the standby, by name.
	topics map[string]*topic
	// access is that of the last point whose ACLs and quotas were applied without a failure, or nil.
	access *appliedAccess
	// producerIDFloor is that of the standby when it was last read or raised.
	producerIDFloor kafka.ProducerID
	// hasStandbyKey is nil until the session has set or removed kafka.StandbyKey.
	hasStandbyKey *bool
	// protection decides with the point's ACLs which topics clients may read.
	protection protection
	groups     groupTable
}

// appliedAccess is a point's ACLs and quotas, with the warnings about them.
type appliedAccess struct {
	state.Access
	scope    aclScope
	warnings []string
}

// checkStandbyBrokers refuses a cluster that cannot have followed topics.
func checkStandbyBrokers(ctx context.Context, cluster *inspect.Cluster) error {
	imports, err := importer.Supported(ctx, cluster)
	if err == nil && !imports {
		return errors.New("a standby needs Barnabas 0.5 or later on all its nodes; bootstrap.servers must name the standby, and not the source")
	}
	return err
}

func openSession(ctx context.Context, cluster *inspect.Cluster, log *slog.Logger, stillWriter func() error) (*session, error) {
	saved, err := readSavedState(ctx, cluster)
	if err != nil {
		return nil, err
	}
	configurer, err := restore.NewTopicConfigurer(ctx, cluster)
	if err != nil {
		return nil, err
	}
	producer, err := cluster.NewProducer(client.Properties{"acks": "all", "linger.ms": "0", "max.request.size": maxStateRecord})
	if err != nil {
		return nil, err
	}
	return &session{cluster: cluster, log: log, stillWriter: stillWriter, saved: saved, producer: producer, configurer: configurer,
		groups: groupTable{cluster: cluster}, imported: func(int) {}}, nil
}

// close drops the changes of the state that are still queued, because the next writer may be reading it.
func (s *session) close() {
	s.groups.close()
	ended, cancel := context.WithCancel(context.Background())
	cancel()
	_ = s.producer.CloseContext(ended) // Each change that counts has been awaited.
}

// save writes changes of the saved state.
func (s *session) save(ctx context.Context, changes ...change) error {
	if err := s.stillWriter(); err != nil {
		return err
	}
	return s.saved.write(ctx, s.producer, changes)
}

// scope says which part of a point is applied, and how.
type scope struct {
	// selects reports whether a topic's name is in the scope.
	selects func(name string) bool
	// promotes is the part that a promotion applies.
	promotes part
	// followsAccess is set if ACLs and quotas are.
	followsAccess bool
	skipACLs      bool
	replicas      int
	// readsWithoutACLs is Options.ReadWithoutACLs.
	readsWithoutACLs bool
	// configs replace the settings of each topic.
	configs map[string]string
	// deletedRetention is that of Options.
	deletedRetention time.Duration
	rules
}

// rules say what is wanted where a round has a choice. The zero value is that of a follower, which can put things off.
type rules struct {
	// keepsExpired keeps a deleted topic beyond its retention.
	keepsExpired bool
	// freesNames removes a deleted topic whose name the point uses again, even if it has records.
	freesNames bool
	// reloadsAtOnce loads a changed log again although the backup has not copied it to its end.
	reloadsAtOnce bool
	// toleratesDamage does not count it as a failure that a partition stops at a damaged object.
	toleratesDamage bool
	// grantsOnlySelected creates no ACL that opens a followed topic outside the scope.
	grantsOnlySelected bool
	// leavesReaders neither opens nor closes a topic to readers. The reset of a partition still closes it.
	leavesReaders bool
	// leavesPositions only closes the groups, and fails if it cannot.
	leavesPositions bool
}

// promotionRules make the topics equal the point. The restore that follows meets any damage too, and can accept it.
func promotionRules() rules {
	return rules{keepsExpired: true, freesNames: true, reloadsAtOnce: true, toleratesDamage: true, grantsOnlySelected: true, leavesReaders: true,
		leavesPositions: true}
}

// round applies one point.
type round struct {
	*session
	scope
	outcome
	backup *journal.Reader
	point  state.Point
	saver  pointSaver
	// current has the followed topics of the scope that the point has, in the order of their names.
	current []*topic
}

// outcome is what a round has done. Its fields are those of Status.
type outcome struct {
	topicCount, partitionCount int
	deleted                    []DeletedTopic
	reloads                    int64
	failures, warnings         []string
}

func (o *outcome) fail(format string, args ...any) {
	o.failures = append(o.failures, fmt.Sprintf(format, args...))
}

func (o *outcome) warn(format string, args ...any) {
	o.warnings = append(o.warnings, fmt.Sprintf(format, args...))
}

// apply brings the standby to a point. The outcome's counts are valid also with an error. Without a backup, it
// leaves the records as they are.
func (s *session) apply(ctx context.Context, backup *journal.Reader, point state.Point, within scope) (outcome, error) {
	r := &round{session: s, scope: within, backup: backup, point: point}
	r.saver.round = r
	groups := newGroupFollower(r)
	readers := &readers{round: r, groups: groups}
	steps := []func(context.Context) error{
		r.listTopics, readers.closeDeleted,
		r.followProducerIDs, r.followStandbyKey, r.followAccess,
		r.removeDeletedTopics, r.addTopics, r.configureTopics, groups.closeGroups, readers.closeForbidden,
	}
	recordSteps := []func(context.Context) error{
		r.readEnds, r.saver.prepare, r.checkHistories, r.importRecords, r.saver.finish, r.adoptRenewedCopies, r.raiseLogStarts,
		readers.openLoaded, groups.followPositions,
	}
	if backup != nil {
		steps = slices.Insert(append(steps, recordSteps...), 0, r.saver.begin)
	}
	for _, step := range steps {
		if err := s.stillWriter(); err != nil {
			return r.outcome, err
		}
		// A canceled request must not count as the failure of one topic.
		if err := step(ctx); err != nil || ctx.Err() != nil {
			return r.outcome, errors.Join(err, ctx.Err())
		}
	}
	return r.outcome, nil
}

// errNotVisible means that a broker does not show a change yet.
var errNotVisible = errors.New("a broker does not show a change that the controller has accepted")

// await repeats a check while the broker that it asks is behind.
func await(ctx context.Context, cluster *inspect.Cluster, check func() error) error {
	deadline := time.Now().Add(cluster.Conn.Timeout)
	for {
		err := check()
		isBehind := errors.Is(err, client.ErrUnknownTopic) || errors.Is(err, errNotVisible)
		if !isBehind || time.Now().After(deadline) || !retry.Sleep(ctx, adminconn.RetryPause) {
			return err
		}
	}
}

// isRefusal reports whether a cluster has responded with an error that a repetition would get too.
func isRefusal(err error) bool {
	var code *kerr.Error
	return errors.As(err, &code) && !code.Retriable && !errors.Is(err, client.ErrTimeout)
}
