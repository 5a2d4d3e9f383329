package ptr

import "testing"

func TestEmptyTextIsNull(t *testing.T) {
	if OrNil("") != nil || Value[string](nil) != "" {
		t.Error("the empty text and nil do not convert to each other")
	}
	if got := Value(OrNil("rack")); got != "rack" {
		t.Errorf("got %q, want rack", got)
	}
}
