package chans

import (
	"testing"
	"time"
)

func TestClosingEndsASleep(t *testing.T) {
	stop := make(chan struct{})
	if IsClosed(stop) || IsClosed(nil) || !Sleep(stop, time.Nanosecond) {
		t.Error("an open channel counts as closed")
	}
	close(stop)
	if !IsClosed(stop) || Sleep(stop, time.Hour) {
		t.Error("a closed channel counts as open")
	}
}

func TestWakeUpsDoNotAccumulate(t *testing.T) {
	wake := make(chan struct{}, 1)
	Wake(wake)
	Wake(wake)
	if len(wake) != 1 {
		t.Errorf("%d wake-ups are pending, want 1", len(wake))
	}
}
