package certs

import (
	"os"
	"time"
)

const (
	// checkInterval is how often the files of stores are checked for changes.
	checkInterval = time.Second
	// settleTime is how long a file must be left alone before it is read. A PEM file that is being
	// written in place can be valid and still lack its last certificates.
	settleTime = 500 * time.Millisecond
)

// watch calls refresh periodically until stop closes, except while a file is being written.
func watch(stop <-chan struct{}, paths func() [2]string, refresh func(now time.Time)) {
	ticker := time.NewTicker(checkInterval)
	defer ticker.Stop()
	for {
		select {
		case <-ticker.C:
			if now := time.Now(); settled(paths(), now) {
				refresh(now)
			}
		case <-stop:
			return
		}
	}
}

func settled(paths [2]string, now time.Time) bool {
	for _, path := range paths {
		if info, err := os.Stat(path); err == nil && now.Sub(info.ModTime()).Abs() < settleTime {
			return false
		}
	}
	return true
}
