package reassign

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

const (
	// debuggingReplicaID is the replica id with which a follower may be read too.
	debuggingReplicaID = -2
	// verificationFetchBytes bounds the response of one broker in one round.
	verificationFetchBytes = 50 << 20
	// verificationTimeout is how long a broker may take beyond --max-wait-ms.
	verificationTimeout = 10 * time.Second
)

func ReplicaVerificationOptions() *options.Set {
	return options.New(
		options.Option{Name: "broker-list", Argument: options.Required, Value: "hostname:port,...,hostname:port", Help: "The brokers to connect to."},
		options.Option{Name: "topics-include", Argument: options.Required, Value: "regex", Default: ".*", Help: "The topics to verify."},
		options.Option{Name: "time", Argument: options.Required, Value: "timestamp/-1(latest)/-2(earliest)", Default: "-1", Help: "Where to begin."},
		options.Option{Name: "fetch-size", Argument: options.Required, Value: "bytes", Default: "1048576", Help: "How much to fetch of a partition at a time."},
		options.Option{Name: "max-wait-ms", Argument: options.Required, Value: "ms", Default: "1000", Help: "How long a fetch waits for records."},
		options.Option{Name: "report-interval-ms", Argument: options.Required, Value: "ms", Default: "30000", Help: "How often the largest lag is reported."},
	)
}

// replicaVerifier is one run of kafka-replica-verification.
type replicaVerifier struct {
	o              tool.IO
	admin          *tool.Admin
	start          int64
	fetchSize      int32
	maxWait        time.Duration
	reportInterval time.Duration
	partitions     []*verifiedPartition
	warnings       map[string]string // the last warning about each subject
	mismatches     int
}

// ReplicaVerification is kafka-replica-verification. It runs until it is interrupted, or
// until replicas disagree about offsets. It exits with 1 if it has reported a mismatch.
func ReplicaVerification(args []string, o tool.IO) int {
	set := ReplicaVerificationOptions()
	if done, exit := tool.Parse(set, args, o, "broker-list"); done {
		return exit
	}
	for _, address := range tool.SplitList(set.Get("broker-list"), ",") {
		if _, withoutListener, found := strings.Cut(address, "://"); found {
			address = withoutListener
		}
		if _, _, err := net.SplitHostPort(address); err != nil {
			return tool.UsageExit(set, o, tool.Plain("Please provide valid host:port like host1:9091,host2:9092"))
		}
	}
	v := &replicaVerifier{o: o, warnings: map[string]string{}}
	switch err := v.run(set); {
	case v.mismatches > 0:
		return tool.Exit(o, fmt.Errorf("Found %d mismatch(es) between replicas.", v.mismatches)) //nolint:staticcheck // in the style of Apache Kafka's tool
	case o.Context.Err() == nil:
		return tool.Exit(o, tool.ClientError(err))
	}
	return 0
}

// errVerificationFailed ends the tool after the reason has been printed.
var errVerificationFailed = errors.New("verification failed")

func (v *replicaVerifier) readNumbers(set *options.Set) (err error) {
	v.start, _, err = set.Int("time", 64)
	if err != nil {
		return err
	}
	size, _, err := set.Int("fetch-size", 32)
	if err != nil {
		return err
	}
	wait, _, err := set.Int("max-wait-ms", 32)
	if err != nil {
		return err
	}
	if size <= 0 || wait < 0 || v.start < -2 {
		return tool.IllegalArgument("--fetch-size must be positive, --max-wait-ms at least 0, and --time at least -2")
	}
	v.fetchSize = int32(size)
	v.maxWait = time.Duration(wait) * time.Millisecond
	v.reportInterval, err = tool.MillisecondsOption(set, "report-interval-ms")
	return err
}

// run returns only with an error, which may be that of the interrupted context.
func (v *replicaVerifier) run(set *options.Set) error {
	if err := v.readNumbers(set); err != nil {
		return err
	}
	include, err := tool.NewTopicMatcher(set.Get("topics-include"))
	if err != nil {
		return err
	}
	v.admin, err = tool.OpenAdmin(v.o, tool.Target{Servers: set.Get("broker-list")})
	if err != nil {
		return err
	}
	defer v.admin.Done()
	if err := v.findPartitions(include); err != nil {
		return err
	}
	v.printf("verification process is started")
	for round, lastReport := 0, time.Now(); ; round++ {
		progressed, err := v.verifyRound(round)
		if err != nil {
			return err
		}
		if time.Since(lastReport) >= v.reportInterval {
			worst := slices.MaxFunc(v.partitions, func(a, b *verifiedPartition) int { return int(a.lag() - b.lag()) })
			v.printf("max lag is %d for partition %s at offset %d among %d partitions", worst.lag(), worst.name, worst.offset, len(v.partitions))
			lastReport = time.Now()
		}
		// While one replica is behind, the others return the same batches without waiting.
		if !progressed && !retry.Sleep(v.o.Context, adminconn.RetryPause) {
			return v.o.Context.Err()
		}
	}
}

func (v *replicaVerifier) printf(format string, args ...any) {
	v.o.Printf("%s: %s\n", tool.LogTime(time.Now()), fmt.Sprintf(format, args...))
}

func (v *replicaVerifier) reportMismatch(format string, args ...any) {
	v.mismatches++
	v.printf(format, args...)
}

// warn logs a problem of a broker or replica when it appears or changes; nil clears it.
func (v *replicaVerifier) warn(subject string, err error) {
	if err == nil {
		delete(v.warnings, subject)
	} else if v.warnings[subject] != err.Error() {
		v.warnings[subject] = err.Error()
		v.o.Warnf("Cannot verify %s: %s", subject, err)
	}
}

// findPartitions lists the partitions to verify and their first offsets.
func (v *replicaVerifier) findPartitions(include *tool.TopicMatcher) error {
	metadata, err := v.admin.Conn.Metadata(v.o.Context, nil)
	if err != nil {
		return err
	}
	topics := slices.DeleteFunc(metadata.Topics, func(t kmsg.MetadataResponseTopic) bool { return !include.Match(*t.Topic) })
	if err := include.Err(); err != nil {
		return err
	}
	if len(topics) == 0 {
		return tool.WithHint(errors.New("No topics found."), "--topics-include must match a whole name; barnabas topics --list prints the topics.") //nolint:staticcheck // Apache Kafka's message
	}
	for _, t := range topics {
		for _, p := range t.Partitions {
			name := kafka.TopicPartition{Topic: *t.Topic, Partition: p.Partition}
			if p.Leader < 0 {
				v.warn("partition "+name.String(), errors.New("it has no leader"))
				continue
			}
			v.partitions = append(v.partitions, &verifiedPartition{name: name, topicID: t.TopicID, replicas: tool.SortedSet(p.Replicas)})
		}
	}
	sorting.SortFunc(v.partitions, func(a, b *verifiedPartition) int { return a.name.Compare(b.name) })
	// A time after the last record means the end. It is listed first so that no record is missed.
	offsets := v.listOffsets(v.o.Context, client.LatestOffset, v.partitions)
	if v.start != kafka.TimestampLatest {
		maps.Copy(offsets, v.listOffsets(v.o.Context, client.TimestampOffset(time.UnixMilli(v.start)), v.partitions))
	}
	v.partitions = slices.DeleteFunc(v.partitions, func(p *verifiedPartition) bool {
		offset, known := offsets[client.TopicPartition(p.name)]
		p.offset = offset
		return !known
	})
	if len(v.partitions) == 0 {
		return errors.New("none of the partitions is available")
	}
	return nil
}

// listOffsets returns the offsets that it could list, and warns of the others.
func (v *replicaVerifier) listOffsets(ctx context.Context, spec client.OffsetSpec, partitions []*verifiedPartition) map[client.TopicPartition]int64 {
	names := make([]client.TopicPartition, len(partitions))
	for i, p := range partitions {
		names[i] = client.TopicPartition(p.name)
	}
	offsets, err := v.admin.ListOffsets(ctx, spec, names...)
	if failed, err := tool.ResourceErrors(err, "partition "); v.o.Context.Err() == nil {
		for _, tp := range names {
			v.warn("the offset of partition "+tp.String(), cmp.Or(err, failed[tp.String()]))
		}
	}
	return offsets
}

// verifyRound fetches from all replicas, and compares what all of them returned.
func (v *replicaVerifier) verifyRound(round int) (progressed bool, err error) {
	fetched := v.fetchReplicas(round)
	if err := v.o.Context.Err(); err != nil {
		return false, err
	}
	var outOfRange []*verifiedPartition
	for _, p := range v.partitions {
		data := make([]replicaData, len(p.replicas))
		for i, id := range p.replicas {
			r := fetched[replicaID{partition: p.name, broker: id}]
			v.warn(fmt.Sprintf("partition %s on broker %d", p.name, id), tool.CodeError(r.ErrorCode, nil))
			if kafka.ErrorCode(r.ErrorCode) == kafka.ErrOffsetOutOfRange {
				outOfRange = append(outOfRange, p)
			}
			data[i] = replicaData{highWatermark: r.HighWatermark, batches: r.RecordBatches}
		}
		before := p.offset
		err := p.compare(data, v.reportMismatch)
		if errors.Is(err, errVerificationFailed) {
			return false, err
		}
		v.warn("partition "+p.name.String(), err)
		progressed = progressed || p.offset != before
	}
	v.skipDeletedRecords(outOfRange)
	return progressed, nil
}

// skipDeletedRecords moves partitions to their log start offset if retention has deleted
// the records that were to be verified next.
func (v *replicaVerifier) skipDeletedRecords(partitions []*verifiedPartition) {
	if len(partitions) == 0 {
		return
	}
	ctx, cancel := context.WithTimeout(v.o.Context, verificationTimeout)
	defer cancel()
	offsets := v.listOffsets(ctx, client.EarliestOffset, partitions)
	for _, p := range partitions {
		p.offset = max(p.offset, offsets[client.TopicPartition(p.name)])
	}
}

// fetchRequests returns one request per broker. Each round begins with another partition,
// the same on all brokers, so that none starves when responses reach their size limit.
func (v *replicaVerifier) fetchRequests(round int) map[int32]*kmsg.FetchRequest {
	requests := map[int32]*kmsg.FetchRequest{}
	for i := range v.partitions {
		p := v.partitions[(round+i)%len(v.partitions)]
		partition := kmsg.NewFetchRequestTopicPartition()
		partition.Partition = p.name.Partition
		partition.FetchOffset = p.offset
		partition.PartitionMaxBytes = v.fetchSize
		for _, id := range p.replicas {
			req := requests[id]
			if req == nil {
				req = kmsg.NewPtrFetchRequest()
				req.ReplicaID = debuggingReplicaID
				req.ReplicaState.ID = debuggingReplicaID
				req.MaxWaitMillis = int32(v.maxWait.Milliseconds())
				req.MinBytes = 1
				req.MaxBytes = verificationFetchBytes
				requests[id] = req
			}
			if n := len(req.Topics); n == 0 || req.Topics[n-1].Topic != p.name.Topic {
				req.Topics = append(req.Topics, kmsg.FetchRequestTopic{Topic: p.name.Topic, TopicID: p.topicID})
			}
			topic := &req.Topics[len(req.Topics)-1]
			topic.Partitions = append(topic.Partitions, partition)
		}
	}
	return requests
}

// fetchReplicas fetches from all brokers in parallel. The replicas of a broker that failed
// have no entry.
func (v *replicaVerifier) fetchReplicas(round int) map[replicaID]kmsg.FetchResponseTopicPartition {
	requests := v.fetchRequests(round)
	brokers := sorting.Keys(requests)
	responses := make([]*kmsg.FetchResponse, len(brokers))
	errs := make([]error, len(brokers))
	ctx, cancel := context.WithTimeout(v.o.Context, v.maxWait+verificationTimeout)
	defer cancel()
	workers.Each(len(brokers), len(brokers), func(i int) {
		id := brokers[i]
		responses[i], errs[i] = requests[id].RequestWith(ctx, v.admin.Conn.Engine.Broker(int(id)))
		if errs[i] == nil {
			errs[i] = tool.CodeError(responses[i].ErrorCode, nil)
		}
	})
	fetched := map[replicaID]kmsg.FetchResponseTopicPartition{}
	if v.o.Context.Err() != nil {
		return fetched
	}
	names := map[[16]byte]string{}
	for _, p := range v.partitions {
		names[p.topicID] = p.name.Topic
	}
	for i, id := range brokers {
		v.warn(fmt.Sprintf("the replicas on broker %d", id), errs[i])
		if errs[i] != nil {
			continue
		}
		for _, t := range responses[i].Topics {
			if t.Topic == "" { // since version 13
				t.Topic = names[t.TopicID]
			}
			for _, p := range t.Partitions {
				fetched[replicaID{partition: kafka.TopicPartition{Topic: t.Topic, Partition: p.Partition}, broker: id}] = p
			}
		}
	}
	return fetched
}
