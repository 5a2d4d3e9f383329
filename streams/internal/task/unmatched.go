package task

import "time"

// Unmatched counts the records that one inner lookup or join of a task drops for lack of a row or a partner.
type Unmatched struct {
	task     *Task
	operator string
	logged   bool
}

// NewUnmatched returns the counter of an operator.
func (t *Task) NewUnmatched(operator string) *Unmatched {
	return &Unmatched{task: t, operator: operator}
}

// Add counts records, and logs the first with its origin, which may be the zero value.
func (u *Unmatched) Add(records int64, origin Origin, timestampMs int64) {
	t := u.task
	t.config.Counters.Unmatched.Add(records)
	if u.logged {
		return
	}
	u.logged = true
	details := []any{"operator", u.operator, "task", t.id.String(), "timestamp", time.UnixMilli(timestampMs).UTC()}
	if topic, offset := origin.Record(); topic != "" {
		details = append(details, "topic", topic, "partition", t.id.Partition, "offset", offset)
	}
	t.config.Log.Info("an inner join has dropped a record without a match; records_unmatched_total counts all such records", details...)
}
