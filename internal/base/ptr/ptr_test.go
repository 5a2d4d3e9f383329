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

func TestEqualComparesValues(t *testing.T) {
	if !Equal[int](nil, nil) || !Equal(new(1), new(1)) {
		t.Error("equal values differ")
	}
	if Equal(new(1), new(2)) || Equal(nil, new(0)) || Equal(new(0), nil) {
		t.Error("different values are equal")
	}
}
