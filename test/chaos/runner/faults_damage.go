package runner

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"

	"barnabas/test/chaos/workload"
)

const metadataDir = "__cluster_metadata-0"

// fileKind is one kind of file in a log directory.
type fileKind struct {
	name     string
	pattern  string // relative to the log directory
	metadata bool   // it belongs to the metadata log, not to a partition
}

func fileKinds() []fileKind {
	return []fileKind{
		{name: "segment", pattern: "*/*.log"},
		{name: "index", pattern: "*/*.index"},
		{name: "timeindex", pattern: "*/*.timeindex"},
		{name: "txnindex", pattern: "*/*.txnindex"},
		{name: "producer-snapshot", pattern: "*/*.snapshot"},
		{name: "leader-epochs", pattern: "*/leader-epoch-checkpoint"},
		{name: "partition-metadata", pattern: "*/partition.metadata"},
		{name: "checkpoint", pattern: "*-checkpoint"},
		{name: "meta-properties", pattern: "meta.properties"},
		{name: "metadata-log", pattern: "*/*.log", metadata: true},
		{name: "metadata-snapshot", pattern: "*/*.checkpoint", metadata: true},
		{name: "quorum-state", pattern: "*/quorum-state", metadata: true},
	}
}

// files lists the files of this kind that are not empty, leaving out those of replicas
// that are deleted or soon will be.
func (k fileKind) files(dir string) ([]string, error) {
	files, err := filepath.Glob(filepath.Join(dir, k.pattern))
	return slices.DeleteFunc(files, func(file string) bool {
		parent := filepath.Base(filepath.Dir(file))
		info, err := os.Stat(file)
		return err != nil || info.Size() == 0 || (parent == metadataDir) != k.metadata || strings.Contains(parent, ".") || workload.IsChurned(parent)
	}), err
}

// damage is a flipped bit.
type damage struct {
	file    string
	at      int64
	damaged []byte // the file up to and including the changed byte
}

// flip stops a node, cleanly or not, flips one bit of one file and starts the node.
func (k fileKind) flip(in *injection) error {
	n, signal := in.node, []syscall.Signal{syscall.SIGTERM, syscall.SIGKILL}[in.rng.IntN(2)]
	if err := n.stop(signal); err != nil {
		return err
	}
	files, err := k.files(n.DataDir())
	if err != nil {
		return err
	}
	if len(files) == 0 {
		in.missed = true
		in.logf("node %d has no such file", n.id)
		return n.start()
	}
	file := files[in.rng.IntN(len(files))]
	content, err := os.ReadFile(file)
	if err != nil {
		return err
	}
	at, bit := in.rng.IntN(len(content)), in.rng.IntN(8)
	content[at] ^= 1 << bit
	in.logf("node %d (%s): bit %d of byte %d of %d in %s", n.id, signal, bit, at, len(content), strings.TrimPrefix(file, n.DataDir()+"/"))
	f, err := os.OpenFile(file, os.O_WRONLY, 0)
	if err != nil {
		return err
	}
	_, err = f.WriteAt(content[at:at+1], int64(at))
	if err := errors.Join(err, f.Sync(), f.Close()); err != nil {
		return err
	}
	in.damage = &damage{file: file, at: int64(at), damaged: content[:at+1]}
	return n.start()
}

// repaired returns an error while the file still starts with the damaged bytes.
func (d *damage) repaired() error {
	content, err := os.ReadFile(d.file)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case bytes.HasPrefix(content, d.damaged):
		return fmt.Errorf("byte %d of %s is not repaired", d.at, d.file)
	}
	return err
}
