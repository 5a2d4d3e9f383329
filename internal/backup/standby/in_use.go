package standby

import (
	"context"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
)

// refuseClusterInUse keeps a follower with a wrong address from giving a working cluster the source's ACLs and quotas.
// The topics of a registry and of Connect do not count, because those may run on a standby before its first point.
func refuseClusterInUse(ctx context.Context, cluster *inspect.Cluster) error {
	topics, err := readTopics(ctx, cluster, nil)
	if err != nil {
		return err
	}
	for _, name := range sorting.Keys(topics) {
		if topics[name].followed || isServiceTopic(name) {
			continue
		}
		ranges, err := cluster.Ranges(ctx, topics[name].Topic)
		if err != nil {
			return fmt.Errorf("check that topic %s of the standby is empty: %w", name, err)
		}
		for _, r := range ranges {
			if r.End > r.Start {
				return fmt.Errorf("bootstrap.servers names a cluster that is in use, because its topic %s has records. "+
					"Check the address. A standby must begin without records, except those of a registry and of Connect", name)
			}
		}
	}
	return nil
}

// isServiceTopic reports whether a name is one that Kafka's coordinators, a registry or Connect use.
func isServiceTopic(name string) bool {
	return adminops.ServiceState(kmsg.MetadataResponseTopic{Topic: &name}) != ""
}
