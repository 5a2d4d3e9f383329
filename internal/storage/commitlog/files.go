package commitlog

import (
	"errors"
	"io/fs"
	"path/filepath"
	"strconv"
	"strings"

	"barnabas/internal/base/vfs"
	"barnabas/internal/protocol/kafka"
)

// Suffixes of the files in a replica's folder.
const (
	logSuffix       = ".log"
	indexSuffix     = ".index"
	timeIndexSuffix = ".timeindex"
	txnIndexSuffix  = ".txnindex"
	snapshotSuffix  = ".snapshot"
	deletedSuffix   = ".deleted" // waits for removal
	cleanedSuffix   = ".cleaned" // output of a cleaning that did not finish
	swapSuffix      = ".swap"    // finished output that has to take its place

	// raftDeletedSuffix marks metadata snapshots, whose owner removes them.
	raftDeletedSuffix = ".checkpoint" + deletedSuffix

	epochFileName = "leader-epoch-checkpoint"
)

// segmentSuffixes are the files that belong to one segment.
var segmentSuffixes = [...]string{logSuffix, indexSuffix, timeIndexSuffix, txnIndexSuffix}

// fileName is the name of a file that belongs to an offset.
func fileName(base kafka.Offset, suffix string) string {
	digits := paddedOffset(base)
	return string(digits[:]) + suffix
}

// paddedOffset formats an offset, which is not negative, with leading zeros.
func paddedOffset(o kafka.Offset) (digits [20]byte) {
	for i, rest := len(digits)-1, uint64(o); i >= 0; i, rest = i-1, rest/10 {
		digits[i] = '0' + byte(rest%10)
	}
	return digits
}

func joinPath(dir, name string) string { return dir + string(filepath.Separator) + name }

func filePath(dir string, base kafka.Offset, suffix string) string {
	digits := paddedOffset(base)
	return dir + string(filepath.Separator) + string(digits[:]) + suffix
}

// parseName splits a file name into offset and suffix. ok is false for names that
// do not begin with an offset.
func parseName(name string) (base kafka.Offset, suffix string, ok bool) {
	digits, _, found := strings.Cut(name, ".")
	n, err := strconv.ParseUint(digits, 10, 63)
	if !found || err != nil {
		return 0, "", false
	}
	return kafka.Offset(n), name[len(digits):], true
}

// IsDiskError tells an error of the file system from one about the bytes that another replica sent.
func IsDiskError(err error) bool {
	var system *fs.PathError
	return errors.As(err, &system) || vfs.IsFull(err)
}
