package backend

import (
	"context"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
)

// Register registers a schema for records of a topic. The registry may not know the caller
// or its rights, so a caller must be allowed to write to the topic, and must not name the subject of
// another topic.
func (b *Backend) Register(ctx context.Context, topic, subject string, d registryclient.Definition) (*registryclient.Schema, error) {
	registry, err := b.Registry()
	if err != nil {
		return nil, err
	}
	if b.Config.Login != nil {
		for _, suffix := range []string{"-key", "-value"} {
			if strings.HasSuffix(strings.TrimSpace(subject), suffix) && subject != topic+suffix {
				return nil, httpd.Errorf(CodeNotAuthorized, "The subject %q belongs to another topic.", subject)
			}
		}
		if err := b.checkWrite(ctx, topic); err != nil {
			return nil, HTTPError(err, codeTopicNotFound)
		}
	}
	return registry.Register(ctx, subject, d, false)
}

const codeTopicNotFound = 40401

// checkWrite returns an error unless the caller has Write on a topic. A success is cached with the
// topic's Target.
func (b *Backend) checkWrite(ctx context.Context, topic string) error {
	target, err := b.Target(ctx, topic, 0)
	if err != nil || target.writable.Load() {
		return err
	}
	allowed, err := b.TopicOperations(ctx, topic)
	if err != nil {
		return err
	}
	if !slices.Contains(allowed[topic], "WRITE") {
		return httpd.Errorf(CodeNotAuthorized, "Registering a schema needs Write on topic %s.", topic)
	}
	target.writable.Store(true)
	return nil
}

// TopicOperations returns the names of the operations that the caller may perform on each topic.
func (b *Backend) TopicOperations(ctx context.Context, topics ...string) (map[string][]string, error) {
	request := adminconn.MetadataRequest(topics)
	request.IncludeTopicAuthorizedOperations = true
	response, err := b.Conn.Any(ctx, request)
	if err != nil {
		return nil, err
	}
	allowed := map[string][]string{}
	for _, t := range response.(*kmsg.MetadataResponse).Topics {
		if t.ErrorCode != 0 || t.Topic == nil {
			continue
		}
		for code, name := range adminconn.Operations() {
			if t.AuthorizedOperations&(1<<code) != 0 {
				allowed[*t.Topic] = append(allowed[*t.Topic], name)
			}
		}
	}
	return allowed, nil
}
