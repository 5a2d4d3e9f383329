package runtime

import (
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
)

// A producer's request for metadata creates a missing topic, and needs a permission on it.
func TestSizeOfASourceDoesNotCreateItAgain(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t, testnode.AutoCreateTopics()).Addr())
	r.change(r.activate)
	stepUntil(t, "the task runs", r.step, func() bool { return len(r.thread.tasks) == 1 })
	exists := func() bool {
		described, err := r.describe(t.Context(), []string{r.in.Topic})
		check(t, err)
		return len(described) > 0
	}
	check(t, r.admin.DeleteTopics(t.Context(), r.in.Topic))
	testwait.Until(t, "the source is deleted", func() bool { return !exists() })
	if n := r.thread.tasks[0].Partitions(r.in.Topic); n != 2 || exists() {
		t.Errorf("the source has %d partitions; it exists again: %v", n, exists())
	}
}
