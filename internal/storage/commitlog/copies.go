package commitlog

import (
	"cmp"
	"fmt"
	"slices"

	"barnabas/internal/base/sorting"
)

// Copy is one of several directories that a node has of one replica.
type Copy struct {
	Outline
	Path     string
	Assigned bool  // the metadata names its log directory
	Err      error // why Outline is incomplete
}

func (c Copy) String() string {
	switch {
	case c.Err != nil:
		return fmt.Sprintf("%s (its end cannot be read: %v)", c.Path, c.Err)
	case c.Empty():
		return fmt.Sprintf("%s (empty at offset %d)", c.Path, c.End)
	}
	return fmt.Sprintf("%s (start offset %d, end offset %d, last epoch %d)", c.Path, c.Start, c.End, c.Last.LeaderEpoch)
}

// ChooseCopy returns the copy to keep, and whether it is known to have every record of the others.
//
// Suppose that a broker ran without one of its disks, created its sole replica again on another, and took
// new records from offset 0. Neither copy then has all records. In such a case the result is the one that
// was in use last, whose offsets clients have seen last: the assigned one, or else that with the latest
// leader epoch and then the highest end.
func ChooseCopy(copies []Copy) (keep Copy, complete bool) {
	ranked := sorting.SortedStableFunc(slices.Values(copies), func(a, b Copy) int {
		switch {
		case a.Assigned:
			return -1
		case b.Assigned:
			return 1
		}
		return cmp.Or(cmp.Compare(b.Last.LeaderEpoch, a.Last.LeaderEpoch), cmp.Compare(b.End, a.End))
	})
	for _, c := range ranked {
		if c.continuesAll(copies) {
			return c, true
		}
	}
	return ranked[0], false
}

// continuesAll reports whether c is known to be the same as each other copy, or a later state of it.
func (c Copy) continuesAll(copies []Copy) bool {
	return !slices.ContainsFunc(copies, func(other Copy) bool {
		switch {
		case other.Path == c.Path:
			return false
		case other.Err != nil:
			return true
		case other.Empty() && other.End == 0:
			return false // also if the end of c is torn
		}
		ok, err := c.Continues(other.Outline)
		return !ok || err != nil
	})
}
