package backups

import (
	"cmp"
	"fmt"
	"strconv"
	"time"

	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/tool"
)

// lostRange is offsets of a partition that were deleted before the backup had copied them. Last is inclusive.
type lostRange struct {
	Topic     string    `json:"topic"`
	Partition int32     `json:"partition"`
	First     int64     `json:"firstOffset"`
	Last      int64     `json:"lastOffset"`
	Offsets   int64     `json:"offsets"`
	Since     time.Time `json:"since,omitzero"`
	Noticed   time.Time `json:"noticed"`
}

// lostRangesOf returns the ranges that a point names, oldest first. The result is never nil.
func lostRangesOf(p state.Point) []lostRange {
	all := []lostRange{}
	for id, ranges := range p.Lost {
		for _, r := range ranges {
			all = append(all, lostRange{Topic: r.Name, Partition: id.Partition, First: int64(r.From), Last: int64(r.To - 1), Offsets: r.Offsets,
				Since: r.Since.UTC(), Noticed: r.Noticed.UTC()})
		}
	}
	sorting.SortFunc(all, func(a, b lostRange) int {
		return cmp.Or(a.Noticed.Compare(b.Noticed), cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
	})
	return all
}

func printLostRanges(s *session, ranges []lostRange) {
	printSection(s, "Offsets that were deleted before they were copied, and are in no restore point", []string{"TOPIC", "PARTITION", "RANGE", "LOST", "NOTICED"}, ranges,
		func(r lostRange) []string {
			return []string{tool.Printable(r.Topic), strconv.Itoa(int(r.Partition)), fmt.Sprintf("%d to %d", r.First, r.Last), strconv.FormatInt(r.Offsets, 10), formatTime(r.Noticed)}
		})
}
