package vfs

import (
	"testing"

	"golang.org/x/sys/unix"
)

func TestSpaceIsCountedInFragments(t *testing.T) {
	for name, s := range map[string]unix.Statfs_t{
		"ext4":             {Bsize: 4096, Frsize: 4096, Blocks: 1000, Bfree: 500, Bavail: 400},
		"virtiofs":         {Bsize: 1 << 20, Frsize: 4096, Blocks: 1000, Bfree: 500, Bavail: 400},
		"no fragment size": {Bsize: 4096, Blocks: 1000, Bfree: 500, Bavail: 400},
	} {
		if total, usable := spaceOf(&s); total != 4_096_000 || usable != 1_638_400 {
			t.Errorf("%s: %d bytes, of which %d are usable", name, total, usable)
		}
	}
}
