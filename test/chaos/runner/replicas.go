package runner

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"os"
	"path/filepath"
	"slices"
	"strconv"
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
	return segmentsIn(dir)
}

// segmentsIn is segments for a replica's directory.
func segmentsIn(dir string) []string {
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

// The positions of fields in a record batch.
const (
	batchLengthAt     = 8
	batchPrefixBytes  = 12
	leaderEpochAt     = 12
	checksumAt        = 17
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

// baseOffset returns the offset in the name of a segment.
func baseOffset(segment string) (int64, error) {
	return strconv.ParseInt(strings.TrimSuffix(filepath.Base(segment), ".log"), 10, 64)
}

// storedBatch is a record batch in a segment.
type storedBatch []byte

func (b storedBatch) first() int64 { return int64(binary.BigEndian.Uint64(b)) }
func (b storedBatch) end() int64 {
	return b.first() + int64(binary.BigEndian.Uint32(b[lastOffsetDeltaAt:])) + 1
}
func (b storedBatch) epoch() int32     { return int32(binary.BigEndian.Uint32(b[leaderEpochAt:])) }
func (b storedBatch) checksum() uint32 { return binary.BigEndian.Uint32(b[checksumAt:]) }

// storedLog is the intact batches of a replica.
type storedLog []storedBatch

// readLog reads the node's replica.
func (n *node) readLog(p partition) (storedLog, error) { return readSegments(n.segments(p)) }

// readSegments reads each segment up to its first torn or damaged batch.
func readSegments(segments []string) (log storedLog, err error) {
	for _, segment := range segments {
		data, err := os.ReadFile(segment)
		if err != nil {
			return nil, err
		}
		for len(data) >= lastOffsetDeltaAt+4 {
			size := batchPrefixBytes + int(binary.BigEndian.Uint32(data[batchLengthAt:]))
			if size < lastOffsetDeltaAt+4 || size > len(data) {
				break
			}
			b := storedBatch(data[:size])
			if crc32.Checksum(b[checksumAt+4:], crc32.MakeTable(crc32.Castagnoli)) != b.checksum() {
				break
			}
			log = append(log, b)
			data = data[size:]
		}
	}
	return log, nil
}

// last returns the offset after the log and its last leader epoch, or 0 and -1.
func (l storedLog) last() (end int64, epoch int32) {
	if len(l) == 0 {
		return 0, -1
	}
	return l[len(l)-1].end(), l[len(l)-1].epoch()
}
