package topic

import (
	"fmt"
	"math"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
)

// losses describes the edits after which a topic can delete records that it keeps now. Brokers do not
// reliably report the value that applies once a key is deleted, so that value counts as the worst.
func losses(current map[string]setting, changed edits) (all []string) {
	for _, key := range sorting.Keys(changed) {
		now := current[key]
		next := changed[key]
		switch {
		case next == nil && !now.isSetOnTopic(), !canDelete(key, now.Value, next), !hasEffect(key, current, changed):
		case next == nil:
			all = append(all, fmt.Sprintf("%s from %s to the cluster's default", key, now.Value))
		default:
			all = append(all, fmt.Sprintf("%s from %s to %s", key, now.Value, *next))
		}
	}
	return all
}

// canDelete compares two values of a key. next is nil if it is unknown.
func canDelete(key, now string, next *string) bool {
	switch key {
	case "retention.ms", "retention.bytes", "delete.retention.ms", "min.compaction.lag.ms":
		return next == nil || limit(*next) < limit(now)
	case "cleanup.policy":
		gains := func(policy string) bool { return mayHave(next, policy) && !mayHave(&now, policy) }
		return gains("delete") || gains("compact")
	case "remote.storage.enable":
		return isTrue(now) && (next == nil || !isTrue(*next))
	}
	return false
}

// hasEffect reports whether the cleanup policy after the edits uses a key.
func hasEffect(key string, current map[string]setting, changed edits) bool {
	policy, edited := changed["cleanup.policy"]
	if !edited {
		policy = new(current["cleanup.policy"].Value)
	}
	switch key {
	case "retention.ms", "retention.bytes":
		return mayHave(policy, "delete")
	case "delete.retention.ms", "min.compaction.lag.ms":
		return mayHave(policy, "compact")
	}
	return true
}

func mayHave(policies *string, policy string) bool {
	return policies == nil || strings.Contains(*policies, policy)
}

func isTrue(value string) bool { return strings.EqualFold(strings.TrimSpace(value), "true") }

// limit returns the highest number for a negative one, which means no limit, and 0 for a text that
// is no number.
func limit(value string) int64 {
	n, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
	switch {
	case err != nil:
		return 0
	case n < 0:
		return math.MaxInt64
	}
	return n
}
