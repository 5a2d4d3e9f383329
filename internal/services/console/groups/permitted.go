package groups

import (
	"context"
	"errors"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

// authorizerMaxAge is long, because an authorizer is added only with a restart.
const authorizerMaxAge = 5 * time.Minute

// mayHideTopics is false only if the cluster is known to have no authorizer. A coordinator leaves out the
// offsets of the topics that a user may not describe, and does not say so.
func mayHideTopics(r *backend.Request) bool {
	ctx, cancel := context.WithTimeout(r.Context(), maxRefreshWait)
	defer cancel()
	admin := r.Admin
	open, err := backend.CachedUntil(ctx, r.Session, "no authorizer", authorizerMaxAge, func(ctx context.Context) (bool, error) {
		// The filter only keeps the response small.
		_, err := admin.DescribeACLs(ctx, client.ACLFilter{ResourceType: "TOPIC", ResourceName: new(kafka.ConsumerOffsetsTopic), PatternType: "LITERAL"})
		switch {
		case errors.Is(err, kerr.SecurityDisabled):
			return true, nil
		case errors.Is(err, client.ErrClusterAuthorization):
			return false, nil
		}
		return false, err
	})
	return err != nil || !open
}
