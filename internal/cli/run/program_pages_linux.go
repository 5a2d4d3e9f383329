package run

import (
	"errors"
	"fmt"
	"os"
	"reflect"
	"strings"

	"golang.org/x/sys/unix"
)

// unmapProgram gives up the process's hold on the pages of its executable. Starting runs the
// initialization of every linked package, and the kernel maps large runs of pages around each
// one that is touched, so most of the file stays mapped although little of it is used again.
// The pages remain in the page cache, and those in use come back by minor faults.
func unmapProgram() error {
	smaps, err := os.ReadFile("/proc/self/smaps")
	if err != nil {
		return err
	}
	for _, m := range unchangedMappings(string(smaps), reflect.ValueOf(unmapProgram).Pointer()) {
		if _, _, errno := unix.Syscall(unix.SYS_MADVISE, m.start, m.end-m.start, unix.MADV_DONTNEED); errno != 0 {
			err = errors.Join(err, errno)
		}
	}
	return err
}

type mapping struct {
	start, end uintptr
	file       string // device and inode
	unchanged  bool
}

// unchangedMappings returns the read-only mappings of the file that holds the address code, but
// for those with a page that differs from the file, such as a relocation or a breakpoint.
// Dropping such a page would undo the change.
func unchangedMappings(smaps string, code uintptr) (found []mapping) {
	var all []mapping
	var program string
	clean := 0 // of the two lines that show that the last mapping has no private page
	for line := range strings.Lines(smaps) {
		var m mapping
		switch f := strings.Fields(line); {
		case len(f) >= 5 && !strings.HasSuffix(f[0], ":"):
			if _, err := fmt.Sscanf(f[0], "%x-%x", &m.start, &m.end); err != nil {
				return nil
			}
			if clean = 0; f[4] != "0" && !strings.Contains(f[1], "w") {
				m.file = f[3] + " " + f[4]
			}
			if m.start <= code && code < m.end {
				program = m.file
			}
			all = append(all, m)
		case len(all) > 0 && len(f) == 3 && (f[0] == "Anonymous:" || f[0] == "Swap:") && f[1] == "0":
			clean++
			all[len(all)-1].unchanged = clean == 2
		}
	}
	for _, m := range all {
		if m.unchanged && m.file == program && program != "" {
			found = append(found, m)
		}
	}
	return found
}
