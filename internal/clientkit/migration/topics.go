package migration

import (
	"context"
	"errors"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
	"barnabas/internal/protocol/adminconn"
)

// topicsPerRequest bounds the size of a DescribeConfigs response, which has every key of each topic.
const topicsPerRequest = 500

func (r *review) checkTopics(ctx context.Context) {
	r.checkHiddenTopics(ctx)
	route := r.oldestBroker()
	for chunk := range slices.Chunk(r.state.Topics(), topicsPerRequest) {
		req := kmsg.NewPtrDescribeConfigsRequest()
		for _, topic := range chunk {
			req.Resources = append(req.Resources, kmsg.DescribeConfigsRequestResource{ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: topic})
		}
		resp, err := req.RequestWith(ctx, route)
		if err != nil {
			r.unread("topics", "topic settings", err)
			return
		}
		for _, resource := range resp.Resources {
			err := adminconn.ResponseError(resource.ErrorCode, nil)
			if err != nil && !errors.Is(err, kerr.UnknownTopicOrPartition) {
				r.unread("topics", "topic settings", err, resource.ResourceName)
			}
			overrides := map[string]string{}
			inForce := map[string]string{}
			for _, entry := range resource.Configs {
				inForce[entry.Name] = ptr.Value(entry.Value)
				if entry.Source == kmsg.ConfigSourceDynamicTopicConfig {
					overrides[entry.Name] = ptr.Value(entry.Value)
				}
			}
			r.checkTopic(resource.ResourceName, overrides, inForce)
		}
	}
}

// oldestBroker prefers a broker before 4.0, because later ones do not show the keys that were removed.
func (r *review) oldestBroker() kmsg.Requestor {
	for _, n := range r.nodes {
		if n.route != nil && n.isBefore4() {
			return n.route
		}
	}
	return r.anyBroker()
}

// checkHiddenTopics finds replicas of topics that Metadata omits, as it does without a permission.
func (r *review) checkHiddenTopics(ctx context.Context) {
	const what = "whether this principal sees all topics"
	r.state.ReadLogDirs(ctx, func(id int32) kmsg.Requestor { return r.limited(r.conn.ToNode(id)) })
	for _, b := range r.state.Brokers {
		if b.DirsErr != nil {
			r.unread("topics", what, b.DirsErr)
		}
		if b.Unlisted > 0 {
			r.add(Finding{Severity: Unknown, Check: "topics", Problem: "Not checked: topics that this principal does not see, or that were created or deleted meanwhile.",
				Action: "Use a principal with Describe and DescribeConfigs on all topics, and run this check again."})
		}
	}
}

func (r *review) checkTopic(topic string, overrides, inForce map[string]string) {
	e := topicEntity(topic)
	for _, name := range sorting.Keys(overrides) {
		value := overrides[name]
		switch k := config.TopicKeys().Lookup(name); {
		case name == differenceKey && value != "":
			r.add(Finding{Severity: Change, Check: "topics", Problem: differenceProblem, Affected: []string{topic}, Action: differenceAction,
				Commands: []Command{r.alterDifference(e, "", value, inForce)}})
		case k == nil || k.Status != config.Honoured:
			r.addHarmless(name + " (topics)")
		case k.Validate(value) != nil:
			r.add(r.invalidValue("topics", e, topic, name, k.Validate(value)))
		case name == "remote.storage.enable" && strings.EqualFold(strings.TrimSpace(value), "true"):
			r.checkTieredTopic(topic)
		}
	}
}
