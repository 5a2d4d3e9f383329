package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
)

// keepLogs moves the logs of this life's servers out of the folder that is removed when it ends.
func (s *side) keepLogs() error {
	if s.node == nil && s.cluster == nil {
		return nil
	}
	dir, err := os.MkdirTemp(s.dir, "barnabas-failed-"+s.workload+"-")
	if err != nil {
		return err
	}
	logf("  the logs of %s are in %s", s.name, dir)
	for _, n := range s.living() {
		err = errors.Join(err, os.Rename(n.LogFile(), filepath.Join(dir, fmt.Sprintf("node-%d.log", n.ID))))
	}
	return err
}
