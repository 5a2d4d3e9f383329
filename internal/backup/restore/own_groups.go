package restore

import (
	"iter"

	"barnabas/internal/backup/state"
)

// IsOwnGroup reports whether a group is one in which restores keep their state. The positions of such a group are
// never restored (invariant 14).
//
// Suppose that a cluster was restored with gaps, and is then backed up. The backup copies the offsets of gapsGroup
// like any others, but their metadata describes the topics of that cluster alone. In another one they would appear
// as a user's group, and a promotion would commit them over the skipped ranges that it has just recorded.
func IsOwnGroup(group string) bool { return group == progressGroup || group == gapsGroup }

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
