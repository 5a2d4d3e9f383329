package doctor

import (
	"context"
	"regexp"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// hideForeignTopics drops the samples about topics that the user may not describe, because admin listeners
// know no ACLs. A stray's topic may not exist, so a broker is asked about each name that the metadata lacks.
func (e *exam) hideForeignTopics(ctx context.Context) {
	label := regexp.MustCompile(`[{,]topic="([^"]+)"`)
	listed := e.state.Topics()
	foreign := map[string]bool{}
	for _, scrape := range e.scrapes {
		for _, samples := range scrape.samples {
			for _, s := range samples {
				if m := label.FindStringSubmatch(s.labels); m != nil {
					if _, found := slices.BinarySearch(listed, m[1]); !found {
						foreign[m[1]] = true
					}
				}
			}
		}
	}
	if err := e.dropDescribable(ctx, foreign); err != nil {
		e.skipped("the damage and the strays of some topics", err)
	}
	for _, scrape := range e.scrapes {
		for name, samples := range scrape.samples {
			scrape.samples[name] = slices.DeleteFunc(samples, func(s sample) bool {
				m := label.FindStringSubmatch(s.labels)
				return m != nil && foreign[m[1]]
			})
		}
	}
}

// dropDescribable removes the topics that the user may describe, and returns why any remain.
func (e *exam) dropDescribable(ctx context.Context, topics map[string]bool) error {
	if len(topics) == 0 {
		return nil
	}
	metadata, err := adminconn.MetadataRequest(sorting.Keys(topics)).RequestWith(ctx, e.bootstrap)
	if err != nil {
		return err
	}
	for _, t := range metadata.Topics {
		if t.ErrorCode == 0 || t.ErrorCode == kerr.UnknownTopicOrPartition.Code {
			delete(topics, ptr.Value(t.Topic))
		}
	}
	if len(topics) > 0 {
		return kerr.TopicAuthorizationFailed
	}
	return nil
}
