package standby

import (
	"context"
	"fmt"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/protocol/kafka"
)

// A topic that a client creates by asking for it would block the source's topic of that name. So brokers create
// none while the standby has kafka.StandbyKey. The key is on the state topic, and not among the cluster's defaults,
// so no backup has it and no restore changes it, and it goes when an operator deletes the state.
//
// It stays through promotions of single topics, because the source still creates topics then. Their applications
// get an error for a missing topic, and can create it with CreateTopics.

// awaitsPromotion reports whether a point has anything that a further promotion would open.
func (s *savedState) awaitsPromotion(point state.Point) bool {
	if s.isWholePromoted() {
		return false
	}
	promoted := map[string]bool{}
	for name := range s.promotedByName {
		promoted[name] = true
	}
	for _, t := range point.Topics {
		if isFollowable(t) && !promoted[t.Name] {
			return true
		}
	}
	return len(promoted) == 0
}

func (r *round) followStandbyKey(ctx context.Context) error {
	wanted := r.saved.awaitsPromotion(r.point)
	if r.hasStandbyKey != nil && *r.hasStandbyKey == wanted {
		return nil
	}
	switch err := setStandbyKey(ctx, r.cluster, wanted); {
	case isRefusal(err):
		r.warn("Clients may create topics that block those of the source, because the standby refuses to %v", err)
	case err != nil:
		return err
	default:
		r.hasStandbyKey = &wanted
	}
	return nil
}

// setStandbyKey sets or removes the key, and waits until a broker shows that.
func setStandbyKey(ctx context.Context, cluster *inspect.Cluster, wanted bool) error {
	change := client.Unset(kafka.StandbyKey)
	if wanted {
		change = client.Set(kafka.StandbyKey, "true")
	}
	if err := cluster.Admin.AlterConfigs(ctx, client.ConfigChanges{client.TopicConfigs(kafka.StandbyStateTopic): {change}}); err != nil {
		return fmt.Errorf("change %s of topic %s: %w", kafka.StandbyKey, kafka.StandbyStateTopic, err)
	}
	return await(ctx, cluster, func() error {
		configs, err := cluster.Configs(ctx, client.TopicConfigs, []string{kafka.StandbyStateTopic})
		if err == nil && inspect.IsTrue(configs[kafka.StandbyStateTopic].Own[kafka.StandbyKey]) != wanted {
			return errNotVisible
		}
		return err
	})
}
