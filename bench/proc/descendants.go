package proc

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"syscall"
)

// KillDescendants kills the children of a process, and theirs.
func KillDescendants(pid int) error {
	found, err := children(pid)
	for _, child := range found {
		// A stopped child starts no more processes, and does not yet leave its own to init.
		err = errors.Join(err, signal(child, syscall.SIGSTOP), KillDescendants(child), signal(child, syscall.SIGKILL))
	}
	return err
}

func children(pid int) (pids []int, err error) {
	lists, err := filepath.Glob(fmt.Sprintf("/proc/%d/task/*/children", pid))
	if err != nil {
		return nil, err
	}
	for _, file := range lists {
		list, err := os.ReadFile(file)
		if err != nil {
			continue // the thread has ended
		}
		for field := range strings.FieldsSeq(string(list)) {
			child, err := strconv.Atoi(field)
			if err != nil {
				return pids, fmt.Errorf("%s: %w", file, err)
			}
			pids = append(pids, child)
		}
	}
	return pids, nil
}

// signal accepts that the process has ended.
func signal(pid int, s syscall.Signal) error {
	err := syscall.Kill(pid, s)
	if errors.Is(err, syscall.ESRCH) {
		return nil
	}
	return err
}
