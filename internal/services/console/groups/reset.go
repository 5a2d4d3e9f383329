package groups

import (
	"cmp"
	"errors"
	"time"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// Reset selects partitions and a scenario for their new offsets.
type Reset struct {
	// Topic is empty for all partitions that the group has offsets of.
	Topic string `json:"topic"`
	// Partitions is empty for all partitions of Topic.
	Partitions []int32 `json:"partitions"`
	// To is "earliest", "latest", "time", "offset" or "shift".
	To string `json:"to" openapi:"required"`
	// Value is the time in Unix milliseconds, the offset, or the distance of a shift.
	Value *int64 `json:"value"`
}

// Change is the new offset of a partition. A request to set offsets needs the first three fields.
type Change struct {
	Topic     string              `json:"topic" openapi:"required"`
	Partition int32               `json:"partition" openapi:"required"`
	Offset    *int64              `json:"offset" openapi:"required"`
	Committed *int64              `json:"committed"`
	End       int64               `json:"end"`
	Adjusted  adminops.Adjustment `json:"adjusted"`
	// Lag is that of the group at Offset.
	Lag int64 `json:"lag"`
	// Skipped and Repeated count the offsets that the group passes over or reads again. Without a
	// committed offset, the whole log is unread.
	Skipped  int64 `json:"skipped"`
	Repeated int64 `json:"repeated"`
}

// Preview holds the offsets that a reset leads to.
type Preview struct {
	Changes []Change      `json:"changes"`
	Basis   backend.Basis `json:"basis"`
}

// maxValue is the largest integer that a browser represents exactly. It keeps a shift from overflowing.
const maxValue = 1<<53 - 1

func previewReset(r *backend.Request, reset Reset) (any, error) {
	_, committed, err := currentOffsets(r)
	if err != nil {
		return nil, err
	}
	partitions, err := reset.selected(r, committed)
	if err != nil {
		return nil, err
	}
	basis, err := resetBasis(r, partitions, committed)
	if err != nil {
		return nil, err
	}
	list := adminops.ListerOf(r.Context(), r.Admin)
	offsets, err := reset.compute(list, partitions, committed)
	if err != nil {
		return nil, err
	}
	starts, startsErr := list(client.EarliestOffset, partitions)
	ends, endsErr := list(client.LatestOffset, partitions)
	l := logs{starts: starts, ends: ends, gaps: restoredGaps(r)}
	preview := Preview{Changes: make([]Change, len(offsets)), Basis: basis}
	for i, n := range offsets {
		preview.Changes[i] = l.changeOf(n, committed)
	}
	return preview, cmp.Or(startsErr, endsErr)
}

func (l logs) changeOf(n adminops.NewOffset, committed client.Offsets) Change {
	p := n.Partition
	change := Change{Topic: p.Topic, Partition: p.Partition, Offset: &n.Offset, End: l.ends[p], Adjusted: n.Adjusted, Lag: l.gaps.Count(p, n.Offset, l.ends[p])}
	if c, ok := committed[p]; ok {
		change.Committed = unlessNegative(c.Offset)
	}
	firstUnread := min(max(ptr.Value(change.Committed), l.starts[p]), l.ends[p])
	if n.Offset > firstUnread {
		change.Skipped = l.gaps.Count(p, firstUnread, n.Offset)
	} else {
		change.Repeated = l.gaps.Count(p, n.Offset, firstUnread)
	}
	return change
}

// selected returns the partitions of a reset, sorted. All of them exist and have a leader.
func (reset Reset) selected(r *backend.Request, committed client.Offsets) ([]client.TopicPartition, error) {
	leaders, err := leaders(r)
	if err != nil {
		return nil, err
	}
	selection := adminops.Selection{Partitions: reset.Partitions}
	if reset.Topic != "" {
		selection.Topics = []string{reset.Topic}
	}
	partitions, err := selection.Resolve(leaders, committed)
	if len(partitions) > maxPartitions {
		return nil, httpd.Errorf(400, "A reset has at most %d partitions. Reset one topic at a time.", maxPartitions)
	}
	return partitions, err
}

func (reset Reset) compute(list adminops.OffsetLister, partitions []client.TopicPartition, committed client.Offsets) ([]adminops.NewOffset, error) {
	value := ptr.Value(reset.Value)
	switch {
	case reset.To == "earliest":
		return list.LogStart(partitions)
	case reset.To == "latest":
		return list.OrLogEnd(partitions, nil)
	case reset.To != "time" && reset.To != "offset" && reset.To != "shift":
		return nil, httpd.Errorf(400, "to must be earliest, latest, time, offset or shift.")
	case reset.Value == nil || value > maxValue || value < -maxValue:
		return nil, httpd.Errorf(400, "The %s needs a value of less than 2^53.", reset.To)
	case reset.To != "shift" && value < 0:
		return nil, httpd.Errorf(400, "The %s must not be negative.", reset.To)
	case reset.To == "time":
		return list.AtTime(partitions, time.UnixMilli(value))
	case reset.To == "offset":
		return list.Clamped(partitions, func(client.TopicPartition) int64 { return value })
	}
	return list.Shifted(partitions, committed, value)
}

// setOffsets commits the offsets of a preview, so that the user gets exactly what was shown.
func setOffsets(r *backend.Request, changes []Change) (any, error) {
	if len(changes) == 0 || len(changes) > maxPartitions {
		return nil, httpd.Errorf(400, "A reset has 1 to %d partitions.", maxPartitions)
	}
	offsets := offsetMap{}
	for _, c := range changes {
		if c.Offset == nil || *c.Offset < 0 {
			return nil, httpd.Errorf(400, "The partition %s-%d needs an offset of 0 or more.", c.Topic, c.Partition)
		}
		offsets[client.TopicPartition{Topic: c.Topic, Partition: c.Partition}] = *c.Offset
	}
	store, committed, err := currentOffsets(r)
	if err != nil {
		return nil, err
	}
	basis, err := resetBasis(r, adminops.SortedPartitions(offsets), committed)
	if err != nil {
		return nil, err
	}
	if err := r.Require(basis, "The group's position"); err != nil {
		return nil, err
	}
	err = store.Alter(r.Context(), offsets)
	if errors.Is(err, client.ErrUnknownMember) || errors.Is(err, client.ErrGroupNotEmpty) {
		return nil, httpd.Errorf(409, "The group has members. Stop its consumers, then reset the offsets.")
	}
	return nil, err
}
