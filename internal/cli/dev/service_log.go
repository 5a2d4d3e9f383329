package dev

import "os"

// serviceLogBytes is the size from which a start rotates a service's log.
const serviceLogBytes = 10 << 20

// openServiceLog opens a log for appending, because it has the service's audit lines. A full one replaces PATH.1 first.
func openServiceLog(path string) (*os.File, error) {
	if info, err := os.Stat(path); err == nil && info.Size() >= serviceLogBytes {
		if err := os.Rename(path, path+".1"); err != nil {
			return nil, err
		}
	}
	return os.OpenFile(path, os.O_WRONLY|os.O_CREATE|os.O_APPEND, 0o644)
}
