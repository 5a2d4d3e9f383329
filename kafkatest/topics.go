package kafkatest

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/node"
)

// topic is one to make.
type topic struct {
	name       string
	partitions int
	configs    []string // "key=value"
}

func (t topic) request(replicas int16) (kmsg.CreateTopicsRequestTopic, error) {
	r := kmsg.NewCreateTopicsRequestTopic()
	r.Topic, r.NumPartitions, r.ReplicationFactor = t.name, int32(t.partitions), replicas
	if t.partitions == 0 {
		r.NumPartitions = -1
	}
	for _, pair := range t.configs {
		key, value, ok := strings.Cut(pair, "=")
		if !ok {
			return r, fmt.Errorf("topic %s: %q is not key=value", t.name, pair)
		}
		c := kmsg.NewCreateTopicsRequestTopicConfig()
		c.Name, c.Value = key, &value
		r.Configs = append(r.Configs, c)
	}
	return r, nil
}

// createTopics creates topics inside the node, so it needs no credentials, and waits until the
// node knows them. A topic that exists in the data of an earlier node is left as it is.
func createTopics(ctx context.Context, n *node.Node, topics []topic, replicas int16) (err error) {
	if len(topics) == 0 {
		return nil
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	for _, t := range topics {
		r, err := t.request(replicas)
		if err != nil {
			return err
		}
		request.Topics = append(request.Topics, r)
	}
	response, err := n.CreateTopics(request)
	if err != nil {
		return fmt.Errorf("topics: %w", err)
	}
	var errs []error
	for _, t := range response.Topics {
		if e := kerr.ErrorForCode(t.ErrorCode); e != nil && !errors.Is(e, kerr.TopicAlreadyExists) {
			errs = append(errs, fmt.Errorf("topic %s: %w: %s", t.Topic, e, ptr.Value(t.ErrorMessage)))
		}
	}
	for _, t := range topics {
		for len(errs) == 0 && n.Image().Topics.ByName(t.name) == nil {
			if ctx.Err() != nil {
				return fmt.Errorf("topic %s: %w", t.name, ctx.Err())
			}
			time.Sleep(time.Millisecond)
		}
	}
	return errors.Join(errs...)
}
