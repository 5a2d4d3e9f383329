package runner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/test/kit"
)

// partition is a partition and its assignment.
type partition struct {
	topic    string
	index    int32
	replicas []int32
}

func (p partition) String() string { return fmt.Sprint(p.topic, "-", p.index) }

// replicaDir returns the directory of the node's replica, or "".
func (n *node) replicaDir(p partition) string {
	for _, dir := range n.logDirs() {
		if _, err := os.Stat(filepath.Join(dir, p.String())); err == nil {
			return filepath.Join(dir, p.String())
		}
	}
	return ""
}

// segments returns the segments of the node's replica that are not empty, the oldest first.
func (n *node) segments(p partition) []string {
	dir := n.replicaDir(p)
	if dir == "" {
		return nil
	}
	files, _ := filepath.Glob(filepath.Join(dir, "*.log")) // the pattern is valid
	return slices.DeleteFunc(files, func(file string) bool {
		info, err := os.Stat(file)
		return err != nil || info.Size() == 0
	})
}

// isPipelineTopic reports whether a topic or a replica's directory belongs to a pipeline.
func isPipelineTopic(name string) bool {
	return strings.Contains(name, "-inputs") || strings.Contains(name, "-outputs")
}

// checkLogsComplete returns an error while a replica of a pipeline's topic lacks offsets below
// its end. Those topics are neither compacted nor cut. Being in sync covers only the end of a log.
func (n *node) checkLogsComplete() error {
	for _, logDir := range n.logDirs() {
		entries, err := os.ReadDir(logDir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if isPipelineTopic(e.Name()) && !strings.Contains(e.Name(), ".") {
				if err := n.checkContiguous(filepath.Join(logDir, e.Name())); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// The fields of a record batch that give its extent.
const (
	batchLengthAt     = 8
	batchPrefixBytes  = 12
	lastOffsetDeltaAt = 23
)

// checkContiguous returns an error unless a log has every offset from 0 to its end, or from its
// first segment if it is tiered.
func (n *node) checkContiguous(dir string) error {
	files, err := filepath.Glob(filepath.Join(dir, "*.log"))
	if err != nil {
		return err
	}
	var next uint64
	if n.tiered {
		start, err := kit.LocalStart(dir)
		if err != nil {
			return err
		}
		next = uint64(start)
	}
	for _, file := range files {
		data, err := os.ReadFile(file)
		if err != nil {
			return err
		}
		for len(data) >= lastOffsetDeltaAt+4 {
			if base := binary.BigEndian.Uint64(data); base != next {
				return fmt.Errorf("%s has offset %d where %d is due", file, base, next)
			}
			next += uint64(binary.BigEndian.Uint32(data[lastOffsetDeltaAt:])) + 1
			data = data[min(len(data), batchPrefixBytes+int(binary.BigEndian.Uint32(data[batchLengthAt:]))):]
		}
	}
	return nil
}

// compareReplicas compares all replicas on disk. The kit knows one log directory for a node,
// so it is shown one with links to the replicas of all.
func (c *cluster) compareReplicas() (kit.Comparison, error) {
	linked := &kit.Cluster{}
	for _, n := range c.nodes {
		view := &kit.Node{ID: n.ID, Dir: filepath.Join(n.Dir, "links"), Host: n.host(), Port: n.Port, Controller: n.Controller}
		if err := linkEntries(view.DataDir(), n.logDirs()); err != nil {
			return kit.Comparison{}, err
		}
		linked.Nodes = append(linked.Nodes, view)
	}
	return linked.CompareReplicas()
}

// linkEntries fills a new directory with links to the subdirectories of others.
func linkEntries(links string, dirs []string) error {
	if err := errors.Join(os.RemoveAll(links), os.MkdirAll(links, 0o755)); err != nil {
		return err
	}
	for _, dir := range dirs {
		entries, err := os.ReadDir(dir)
		if err != nil {
			return err
		}
		for _, e := range entries {
			if !e.IsDir() {
				continue
			}
			if err := os.Symlink(filepath.Join(dir, e.Name()), filepath.Join(links, e.Name())); err != nil {
				return err
			}
		}
	}
	return nil
}
