package proc

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"syscall"
	"time"
)

// compilerTime is the CPU time of the living threads of a JVM's just-in-time compilers, and 0 for
// any other process.
func compilerTime(pid int) (sum time.Duration, err error) {
	threads, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*", pid))
	if err != nil {
		return 0, err
	}
	for _, thread := range threads {
		spent, err := compilerThreadTime(thread)
		if err != nil && !errors.Is(err, os.ErrNotExist) && !errors.Is(err, syscall.ESRCH) { // the thread may have ended
			return 0, err
		}
		sum += spent
	}
	return sum, nil
}

func compilerThreadTime(thread string) (time.Duration, error) {
	name, err := os.ReadFile(filepath.Join(thread, "comm"))
	if err != nil || !bytes.Contains(name, []byte(" CompilerThre")) { // Linux keeps 15 bytes of "C2 CompilerThread0"
		return 0, err
	}
	stat, err := os.ReadFile(filepath.Join(thread, "schedstat"))
	if err != nil {
		return 0, err
	}
	var spent time.Duration
	_, err = fmt.Sscan(string(stat), &spent)
	return spent, err
}
