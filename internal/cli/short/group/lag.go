package group

import (
	"fmt"

	"barnabas/internal/base/phrase"
	"barnabas/internal/base/ptr"
	"barnabas/internal/cli/short"
)

// lagBound sums the known lags, and reports whether a partition may add to them.
func lagBound(partitions []position) (sum int64, incomplete bool) {
	for _, p := range partitions {
		sum += ptr.Value(p.Lag)
		incomplete = incomplete || p.lagUnknown
	}
	return sum, incomplete
}

func (d description) lagText() string {
	switch {
	case !d.LagIncomplete:
		return short.Number(d.Lag)
	case d.MinLag > 0:
		return fmt.Sprint("at least ", d.MinLag)
	}
	return "unknown"
}

// warnOfOffsets names the partitions whose committed offset is outside the log.
func (d description) warnOfOffsets(c *short.Call) {
	if names := d.partitionsWhere(func(p position) bool { return p.belowStart }); names != "" {
		c.Warnf("The committed offset of the group %q is below the log start offset in %s. Unread records may have been deleted.", d.Name, names)
	}
	if names := d.partitionsWhere(func(p position) bool { return p.beyondEnd }); names != "" {
		c.Warnf("The committed offset of the group %q is beyond the log end offset in %s. Records may be skipped; move it with barnabas group seek.", d.Name, names)
	}
}

func (d description) partitionsWhere(is func(position) bool) string {
	var names []string
	for _, p := range d.Partitions {
		if is(p) {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
	}
	return phrase.FirstFew(names, 3, ", ")
}
