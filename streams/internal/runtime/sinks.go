package runtime

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"sync"

	"barnabas/client"
)

// missingSinks has the output topics that were missing at the start of a membership, and that the brokers will
// not create. The tasks may never write them, so they run until one does.
type missingSinks struct {
	mu sync.Mutex
	// needed is guarded by mu. It has an entry for each of the topics, which is true once a task has a record for it.
	needed map[string]bool
}

// checkSinks warns of the output topics that are missing, and remembers them.
func (in *Instance) checkSinks(ctx context.Context) error {
	missing, err := in.findMissingSinks(ctx, in.sinkTopics())
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		in.config.Log.Warn("output topics do not exist; create them, or the application will wait at its first record for one of them", "topics", missing)
	}
	in.missingSinks.mu.Lock()
	defer in.missingSinks.mu.Unlock()
	in.missingSinks.needed = map[string]bool{}
	for _, name := range missing {
		in.missingSinks.needed[name] = false
	}
	return nil
}

// need notes that a task has a record for a topic, and reports whether that was missing.
func (s *missingSinks) need(topic string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	_, missing := s.needed[topic]
	if missing {
		s.needed[topic] = true
	}
	return missing
}

// checkSink fails the output if a topic is still missing. The producer would silently block the thread for max.block.ms.
func (o *output) checkSink(topic string) {
	if o.err() == nil && o.missingSinks.need(topic) {
		o.failWith("write to "+topic, o.checkNeededSinks(o.working))
	}
}

// checkNeededSinks returns a transient error while a topic is missing that a task has a record for. A thread
// opens no output meanwhile, so its tasks stay stopped and do not repeat their other output at each attempt.
func (in *Instance) checkNeededSinks(ctx context.Context) error {
	s := &in.missingSinks
	s.mu.Lock()
	names := slices.DeleteFunc(slices.Sorted(maps.Keys(s.needed)), func(name string) bool { return !s.needed[name] })
	s.mu.Unlock()
	missing, err := in.findMissingSinks(ctx, names)
	if err != nil {
		return err
	}
	if len(missing) > 0 {
		return fromCluster("check the output topics", fmt.Errorf("these output topics do not exist: %v; create them", missing))
	}
	s.mu.Lock()
	defer s.mu.Unlock()
	for _, name := range names {
		delete(s.needed, name)
	}
	return nil
}

// findMissingSinks returns those of the topics that certainly do not exist and will not be created by the
// brokers. It logs the ones that it is unsure of. Its error is transient.
func (in *Instance) findMissingSinks(ctx context.Context, names []string) ([]string, error) {
	described, err := in.describe(ctx, names)
	if isTransient(err) {
		return nil, err
	}
	if err != nil {
		// The application may never write the topic that it is not allowed to describe.
		in.config.Log.Warn("could not check the output topics", "error", err)
		return nil, nil
	}
	missing := slices.DeleteFunc(slices.Clone(names), func(name string) bool { _, exists := described[name]; return exists })
	if len(missing) == 0 {
		return nil, nil
	}
	switch creates, err := in.brokerCreatesTopics(ctx); {
	case err != nil:
		in.config.Log.Warn("output topics do not exist; create them, unless the brokers have auto.create.topics.enable=true", "topics", missing, "error", err)
		return nil, nil
	case creates:
		in.config.Log.Info("output topics do not exist; the brokers will create them with their defaults", "topics", missing)
		return nil, nil
	}
	return missing, nil
}

// sinkTopics returns the sorted names of the user's sink topics and the dead letter topic.
func (in *Instance) sinkTopics() []string {
	names := []string{in.config.DeadLetterTopic}
	for _, sub := range in.topology.Subtopologies {
		for _, sink := range sub.Sinks {
			if !sink.Topic.Internal {
				names = append(names, sink.Topic.Name)
			}
		}
	}
	slices.Sort(names)
	return slices.DeleteFunc(slices.Compact(names), func(name string) bool { return name == "" })
}

// brokerCreatesTopics reports whether any broker has auto.create.topics.enable. It reads the setting,
// because a trial would create topics that may never be written.
func (in *Instance) brokerCreatesTopics(ctx context.Context) (bool, error) {
	ctx, cancel := context.WithTimeout(ctx, missingTopicWait)
	defer cancel()
	cluster, err := in.admin.DescribeCluster(ctx)
	if err != nil {
		return false, err
	}
	for _, node := range cluster.Nodes {
		resource := client.BrokerConfigs(strconv.Itoa(int(node.ID)))
		described, err := in.admin.DescribeConfigs(ctx, resource)
		if err != nil {
			return false, err
		}
		i := slices.IndexFunc(described[resource], func(e client.ConfigEntry) bool { return e.Name == "auto.create.topics.enable" })
		if i < 0 {
			return false, fmt.Errorf("broker %d does not report auto.create.topics.enable", node.ID)
		}
		if described[resource][i].Value != "false" {
			return true, nil
		}
	}
	return false, nil
}
