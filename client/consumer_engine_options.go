package client

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
)

// engineOption is a franz-go option by name, for kgo.Client.OptValue.
type engineOption struct {
	name string
	key  any
}

// ineffectiveOptions configure parts of franz-go that a Consumer does not use.
var ineffectiveOptions = []engineOption{
	{"AdjustFetchOffsetsFn", kgo.AdjustFetchOffsetsFn}, {"AutoCommitInterval", kgo.AutoCommitInterval},
	{"BalanceRacks", kgo.BalanceRacks}, {"ConsumeExcludeTopics", kgo.ConsumeExcludeTopics},
	{"ConsumePreferringLagFn", kgo.ConsumePreferringLagFn}, {"ConsumeRegex", kgo.ConsumeRegex},
	{"GroupProtocol", kgo.GroupProtocol}, {"KeepControlRecords", kgo.KeepControlRecords},
	{"KeepRetryableFetchErrors", kgo.KeepRetryableFetchErrors}, {"MaxConcurrentFetches", kgo.MaxConcurrentFetches},
	{"OnOffsetsFetched", kgo.OnOffsetsFetched}, {"OnPartitionsCallbackBlocked", kgo.OnPartitionsCallbackBlocked},
	{"RecheckPreferredReplicaInterval", kgo.RecheckPreferredReplicaInterval},
	{"ConsumeTopics", kgo.ConsumeTopics}, {"ConsumePartitions", kgo.ConsumePartitions},
	{"AutoCommitMarks", kgo.AutoCommitMarks}, {"GreedyAutoCommit", kgo.GreedyAutoCommit},
}

// applyEngineOptions handles the EngineOptions that readEngine does not. Options are
// opaque, so it compares the engine with a client that has only the properties. It returns
// the engine to use, and closes the given one if that is another or there is an error.
func applyEngineOptions(c *consumerConfig, engine *kgo.Client, ofProperties []kgo.Opt, s settings) (*kgo.Client, error) {
	if engine.OptValue(kgo.ShareGroup) != "" {
		engine.Close()
		return nil, errors.New("a Consumer cannot have the engine option ShareGroup")
	}
	// Only a client with topics fetches or joins its group.
	consumes := len(engine.OptValue(kgo.ConsumeTopics).([]string))+len(engine.OptValue(kgo.ConsumePartitions).(map[string]map[int32]kgo.Offset)) > 0
	if consumes {
		engine.Close()
	}
	plain, err := kgo.NewClient(ofProperties...)
	if err != nil {
		engine.Close()
		return nil, err
	}
	defer plain.Close()
	if ignored := adoptEngineOptions(c, engine, plain); len(ignored) > 0 {
		s.Log.Warn("these engine options have no effect on a Consumer", "options", ignored)
	}
	if consumes {
		return kgo.NewClient(slices.Concat(ofProperties, s.Engine, []kgo.Opt{kgo.ConsumeTopics(), kgo.ConsumePartitions(nil)})...)
	}
	return engine, nil
}

// adoptEngineOptions takes the settings in which engine differs from plain, and returns
// the sorted names of the options that have no effect.
func adoptEngineOptions(c *consumerConfig, engine, plain *kgo.Client) []string {
	isSet := func(key any) bool { return fmt.Sprint(engine.OptValue(key)) != fmt.Sprint(plain.OptValue(key)) }
	var ignored []string
	for _, o := range ineffectiveOptions {
		if isSet(o.key) {
			ignored = append(ignored, o.name)
		}
	}
	if isSet(kgo.ConsumerGroup) {
		c.group.GroupID = engine.OptValue(kgo.ConsumerGroup).(string)
		// They need this option, and franz-go does not reveal whether they were given.
		ignored = append(ignored, "any partition and commit callbacks")
	}
	if isSet(kgo.DisableAutoCommit) {
		c.autoCommit = 0
	}
	if isSet(kgo.InstanceID) {
		c.group.InstanceID = engine.OptValue(kgo.InstanceID).(string)
	}
	if isSet(kgo.ServerSideBalancer) {
		c.consumerProtocol = true
	}
	if c.consumerProtocol && isSet(kgo.Balancers) {
		ignored = append(ignored, "Balancers")
	}
	reset := engine.OptValue(kgo.ConsumeResetOffset).(kgo.Offset)
	policies := map[kgo.Offset]resetKind{kgo.NewOffset().AtStart(): toEarliest, kgo.NewOffset().AtEnd(): toLatest, kgo.NoResetOffset(): toNone}
	switch kind, ok := policies[reset]; {
	case reset == plain.OptValue(kgo.ConsumeResetOffset):
	case ok:
		c.reset = resetPolicy{kind: kind}
	default:
		ignored = append(ignored, "ConsumeResetOffset")
	}
	if engine.OptValue(kgo.ConsumeStartOffset) != reset {
		ignored = append(ignored, "ConsumeStartOffset")
	}
	if len(hooksOf[kgo.HookGroupManageError](engine)) > len(hooksOf[kgo.HookGroupManageError](plain)) {
		ignored = append(ignored, "HookGroupManageError")
	}
	slices.Sort(ignored)
	return ignored
}

// readEngine reads the settings that both a property and an EngineOption can give.
func readEngine(c *consumerConfig, engine *kgo.Client) {
	c.isolation = engine.OptValue(kgo.FetchIsolationLevel).(int8)
	c.metadataAge = engine.OptValue(kgo.MetadataMaxAge).(time.Duration)
	c.autoCreate = engine.OptValue(kgo.AllowAutoTopicCreation).(bool)
	c.rack = engine.OptValue(kgo.Rack).(string)
	c.pollLimit = engine.OptValue(kgo.RebalanceTimeout).(time.Duration)
	c.sessionTimeout = engine.OptValue(kgo.SessionTimeout).(time.Duration)
	c.heartbeatInterval = max(engine.OptValue(kgo.HeartbeatInterval).(time.Duration), time.Millisecond)
	backoff := engine.OptValue(kgo.RetryBackoffFn).(func(int) time.Duration)
	c.backoff = func(failures int) time.Duration { return max(backoff(failures), time.Millisecond) }
	c.fetching = fetchConfig{
		maxWait:           engine.OptValue(kgo.FetchMaxWait).(time.Duration),
		minBytes:          engine.OptValue(kgo.FetchMinBytes).(int32),
		maxBytes:          engine.OptValue(kgo.FetchMaxBytes).(int32),
		maxPartitionBytes: engine.OptValue(kgo.FetchMaxPartitionBytes).(int32),
		sessions:          !engine.OptValue(kgo.DisableFetchSessions).(bool),
		decompressor:      engine.OptValue(kgo.WithDecompressor).(kgo.Decompressor),
		skipsCRC:          engine.OptValue(kgo.DisableFetchCRCValidation).(bool),
		pools:             engine.OptValue(kgo.WithPools).([]kgo.Pool),
	}
	if c.isolation == 1 {
		c.fetching.isolation = kgo.ReadCommitted()
	}
	c.hooks = consumerHooks{
		batchRead:  hooksOf[kgo.HookFetchBatchRead](engine),
		buffered:   hooksOf[kgo.HookFetchRecordBuffered](engine),
		unbuffered: hooksOf[kgo.HookFetchRecordUnbuffered](engine),
		pollStart:  hooksOf[kgo.HookPollStart](engine),
	}
}

// decodeOptions returns the options for decoding a fetched partition. Their type leads to kgo.Client,
// so fetchConfig does not name it; see adminconn.Engine.
func decodeOptions(c *fetchConfig) kgo.ProcessFetchPartitionOpts {
	return kgo.ProcessFetchPartitionOpts{DisableCRCValidation: c.skipsCRC, IsolationLevel: c.isolation, Pools: c.pools}
}

// consumerHooks are the franz-go hooks that the Consumer calls itself, never with mu held.
type consumerHooks struct {
	batchRead  []kgo.HookFetchBatchRead
	buffered   []kgo.HookFetchRecordBuffered
	unbuffered []kgo.HookFetchRecordUnbuffered
	pollStart  []kgo.HookPollStart
}

func hooksOf[H any](engine *kgo.Client) (hooks []H) {
	for _, hook := range engine.OptValue(kgo.WithHooks).([]kgo.Hook) {
		if h, ok := hook.(H); ok {
			hooks = append(hooks, h)
		}
	}
	return hooks
}

func (h *consumerHooks) onPollStart(ctx context.Context) {
	for _, hook := range h.pollStart {
		hook.OnPollStart(ctx)
	}
}

func (h *consumerHooks) onBuffered(records []*Record) {
	for _, hook := range h.buffered {
		for _, record := range records {
			hook.OnFetchRecordBuffered(record)
		}
	}
}

func (h *consumerHooks) onPolled(records *Records) {
	for _, hook := range h.unbuffered {
		for _, p := range records.partitions {
			for _, record := range p.records {
				hook.OnFetchRecordUnbuffered(record, true)
			}
		}
	}
}

// discardLocked reports fetched records that no poll will return.
func (c *Consumer) discardLocked(records []*Record) {
	if len(c.hooks.unbuffered) == 0 || len(records) == 0 {
		return
	}
	c.tasks.Go(func() {
		for _, hook := range c.hooks.unbuffered {
			for _, record := range records {
				hook.OnFetchRecordUnbuffered(record, false)
			}
		}
	})
}
