package sharestate

import (
	"testing"

	"barnabas/internal/protocol/kafka"
)

// KAFKA-20183: the key was split at the first colon.
func TestCoordinatorKeyIsSplitAtItsLastTwoColons(t *testing.T) {
	const text = "a:b:AQAAAAAAAAAAAAAAAAAAAA:7"
	want := Key{Group: "a:b", TopicID: kafka.UUID{1}, Partition: 7}
	if got, ok := ParseCoordinatorKey(text); !ok || got != want || want.CoordinatorKey() != text {
		t.Errorf("parsed as %+v, %v; printed as %s", got, ok, want.CoordinatorKey())
	}
	for _, bad := range []string{"", "g:7", " :AQAAAAAAAAAAAAAAAAAAAA:7", "g:topic:7", "g:AQAAAAAAAAAAAAAAAAAAAA:x"} {
		if key, ok := ParseCoordinatorKey(bad); ok {
			t.Errorf("%q was parsed as %+v", bad, key)
		}
	}
}
