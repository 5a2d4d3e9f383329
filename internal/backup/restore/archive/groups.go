package archive

import (
	"iter"
	"strings"

	"barnabas/internal/backup/state"
)

// IsOwnGroup reports whether a group is one in which restores keep their state. The positions of such a group are
// never restored.
//
// Suppose that a cluster was restored with gaps, and is then backed up. The backup copies the offsets of GapsGroup
// like any others, but their metadata describes the topics of that cluster alone. In another one they would appear
// as a user's group, and a promotion would commit them over the skipped ranges that it has just recorded.
func IsOwnGroup(group string) bool {
	return group == ProgressGroup || group == GapsGroup || group == WriterGroup
}

// WriterGroup is the group that chooses the writer of a standby. It has no positions of its own. If a source had some
// under that name, the standby would close the group, and so shut out its follower and every promotion.
const WriterGroup = "barnabas-standby"

// UserPositions yields the positions of a point, except those of the groups for which IsOwnGroup is true.
func UserPositions(p state.Point) iter.Seq2[state.PositionKey, state.Position] {
	return func(yield func(state.PositionKey, state.Position) bool) {
		for key, position := range p.Positions {
			if !IsOwnGroup(key.Group) && !yield(key, position) {
				return
			}
		}
	}
}

// ProgressGroup is the consumer group that records how far a restore at new offsets has come. Such a restore
// cannot choose the id of a topic, so the id cannot encode the origin. Instead the group commits an offset in
// partition 0 of the topic, with its progress as its metadata. The target deletes that offset together with
// the topic.
const ProgressGroup = "barnabas-restore"

// GapsGroup is the consumer group that records which offsets a restore has skipped because of a damaged object. It
// commits an offset in each such partition, with the skipped ranges as its metadata. A later run does not read the
// records that are restored already, so without this it would not know of the loss.
const GapsGroup = "barnabas-restore-gaps"

// IsStreamsTopic reports whether a name is that of an internal topic of an application: a changelog, a repartition
// topic, or a topic of a foreign-key join.
func IsStreamsTopic(application, topic string) bool {
	rest, found := strings.CutPrefix(topic, application+"-")
	if !found {
		return false
	}
	for _, suffix := range []string{"-changelog", "-repartition", "-subscription-registration-topic", "-subscription-response-topic"} {
		if strings.HasSuffix(rest, suffix) {
			return true
		}
	}
	return strings.HasSuffix(rest, "-topic") && strings.Contains(rest, "KTABLE-FK-JOIN-SUBSCRIPTION-")
}
