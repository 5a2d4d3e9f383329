package runtime

import (
	"context"
	"fmt"
	"slices"
	"strconv"

	"barnabas/client"
)

// checkSinks returns a transient error if a topic that the tasks may write is missing and the brokers
// will not create it. Without the check its first record would silently block a thread for max.block.ms.
func (in *Instance) checkSinks(ctx context.Context) error {
	names := in.sinkTopics()
	described, err := in.describe(ctx, names)
	if err != nil {
		if isTransient(err) {
			return err
		}
		// The application may never write the topic that it is not allowed to describe.
		in.config.Log.Warn("could not check the output topics", "error", err)
		return nil
	}
	missing := slices.DeleteFunc(names, func(name string) bool { _, exists := described[name]; return exists })
	if len(missing) == 0 {
		return nil
	}
	switch creates, err := in.brokerCreatesTopics(ctx); {
	case err != nil:
		in.config.Log.Warn("output topics do not exist; create them, unless the brokers have auto.create.topics.enable=true", "topics", missing, "error", err)
		return nil
	case creates:
		in.config.Log.Info("output topics do not exist; the brokers will create them with their defaults", "topics", missing)
		return nil
	}
	_, missing, err = in.awaitTopics(ctx, missing)
	if err != nil || len(missing) == 0 {
		return err
	}
	return fromCluster("check the output topics", fmt.Errorf("these output topics do not exist: %v; create them", missing))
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
		entries, err := in.admin.DescribeConfigs(ctx, client.BrokerConfigs(strconv.Itoa(int(node.ID))))
		if err != nil {
			return false, err
		}
		i := slices.IndexFunc(entries, func(e client.ConfigEntry) bool { return e.Name == "auto.create.topics.enable" })
		if i < 0 {
			return false, fmt.Errorf("broker %d does not report auto.create.topics.enable", node.ID)
		}
		if entries[i].Value != "false" {
			return true, nil
		}
	}
	return false, nil
}
