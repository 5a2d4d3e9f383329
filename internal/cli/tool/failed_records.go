package tool

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"sync"

	"barnabas/client"
	"barnabas/internal/base/sorting"
)

// maxReported bounds the failures that are printed one by one, and the reasons that the
// summary lists.
const maxReported = 10

// FailedRecords counts the records that a tool could not deliver. The zero value is ready,
// and it is safe for concurrent use.
type FailedRecords struct {
	mu      sync.Mutex
	count   int64         // guarded by mu
	reasons []reasonCount // guarded by mu
}

type reasonCount struct {
	reason string
	first  error
	count  int64
}

// Add counts a failure and prints the first few. The record is named by a unit and a
// number, as in "line 7".
func (f *FailedRecords) Add(o IO, unit string, number int64, err error) {
	f.mu.Lock()
	defer f.mu.Unlock()
	f.count++
	switch {
	case f.count <= maxReported:
		o.Errorf("Cannot deliver %s %d: %s\n", unit, number, Message(err))
	case f.count == maxReported+1:
		o.Errorf("Further failures are only counted.\n")
	}
	reason := reasonOf(err)
	if i := slices.IndexFunc(f.reasons, func(r reasonCount) bool { return r.reason == reason }); i >= 0 {
		f.reasons[i].count++
	} else if len(f.reasons) < maxReported {
		f.reasons = append(f.reasons, reasonCount{reason: reason, first: err, count: 1})
	}
}

func reasonOf(err error) string {
	if _, name := client.Code(err); name != "" {
		return name
	}
	if errors.Is(err, context.Canceled) {
		return "interrupted"
	}
	return err.Error()
}

// Err returns nil if no record failed. Otherwise it says how many of the total did, and why.
func (f *FailedRecords) Err(total int64) error {
	f.mu.Lock()
	defer f.mu.Unlock()
	if f.count == 0 {
		return nil
	}
	sorting.SortStableFunc(f.reasons, func(a, b reasonCount) int { return cmp.Compare(b.count, a.count) })
	var parts []string
	for _, r := range f.reasons {
		parts = append(parts, fmt.Sprintf("%s: %d", r.reason, r.count))
	}
	return WithHint(Plain("%d of %d records were not delivered (%s).", f.count, total, strings.Join(parts, ", ")), "%s", hintFor(f.reasons[0].first))
}
