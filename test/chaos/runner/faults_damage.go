package runner

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/test/chaos/workload"
)

const metadataDir = "__cluster_metadata-0"

// fileKind is one kind of file in a log directory.
type fileKind struct {
	name     string
	pattern  string // relative to the log directory
	metadata bool   // it belongs to the metadata log, not to a partition
	// ambiguous says that a flipped bit can look like an edit, so the node may ask which it is.
	ambiguous bool
}

func fileKinds() []fileKind {
	return []fileKind{
		{name: "segment", pattern: "*/*.log"},
		{name: "index", pattern: "*/*.index"},
		{name: "timeindex", pattern: "*/*.timeindex"},
		{name: "txnindex", pattern: "*/*.txnindex"},
		{name: "producer-snapshot", pattern: "*/*.snapshot"},
		{name: "leader-epochs", pattern: "*/" + epochFileName},
		{name: "partition-metadata", pattern: "*/partition.metadata"},
		{name: "checkpoint", pattern: "*-checkpoint"},
		{name: "meta-properties", pattern: "meta.properties", ambiguous: true},
		{name: "metadata-log", pattern: "*/*.log", metadata: true},
		{name: "metadata-index", pattern: "*/*index", metadata: true},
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
	bit     int
	damaged []byte // the file up to and including the changed byte
}

// flip changes one bit of one file, while the node runs or after a stop or a kill.
func (k fileKind) flip(in *injection) error {
	n := in.node
	if in.rng.IntN(2) == 0 {
		return k.flipOne(in, func(file string) string { return n.roleFor(in.ctx, file) }, (*damage).repaired)
	}
	signal := in.drawSignal()
	if err := n.stop(signal); err != nil {
		return err
	}
	if err := k.flipOne(in, func(string) string { return signal.String() + " node" }, (*damage).repairedAfterStop); err != nil {
		return err
	}
	if k.ambiguous {
		return startDamaged(in)
	}
	return n.start()
}

func (k fileKind) flipOne(in *injection, roleFor func(file string) string, repaired func(*damage) error) error {
	var files []string
	for _, dir := range in.node.logDirs() {
		found, err := k.files(dir)
		if err != nil {
			return err
		}
		files = append(files, found...)
	}
	for _, i := range in.rng.Perm(len(files)) {
		role := roleFor(files[i])
		d, err := flipBit(files[i], in.rng)
		if err != nil {
			return err
		}
		if d != nil {
			in.repaired = func() error { return repaired(d) }
			in.logf("node %d (%s): bit %d of byte %d in %s", in.node.id, role, d.bit, len(d.damaged)-1, strings.TrimPrefix(d.file, in.node.Dir+"/"))
			in.report.count(in.report.Flips, role)
			return nil
		}
	}
	in.missed = true
	in.logf("node %d has no such file", in.node.id)
	return nil
}

// flipBit changes a file in place. It returns no damage if the file has just been removed
// or emptied.
func flipBit(file string, rng *rand.Rand) (_ *damage, err error) {
	f, err := os.OpenFile(file, os.O_RDWR, 0)
	if errors.Is(err, os.ErrNotExist) {
		return nil, nil
	} else if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, f.Close()) }()
	content, err := io.ReadAll(f)
	if err != nil || len(content) == 0 {
		return nil, err
	}
	at := rng.IntN(len(content))
	bit := rng.IntN(8)
	content[at] ^= 1 << bit
	_, err = f.WriteAt(content[at:at+1], int64(at))
	return &damage{file: file, bit: bit, damaged: content[:at+1]}, errors.Join(err, f.Sync())
}

// roleFor returns what a running node is to the log that a file belongs to.
func (n *node) roleFor(ctx context.Context, file string) string {
	parent := filepath.Base(filepath.Dir(file))
	if parent == metadataDir {
		return "controller"
	}
	ctx, cancel := context.WithTimeout(ctx, time.Second)
	defer cancel()
	resp, err := request[*kmsg.MetadataResponse](ctx, n.Address(), kmsg.NewPtrMetadataRequest())
	if err != nil {
		return "broker"
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			switch {
			case fmt.Sprint(*t.Topic, "-", p.Partition) != parent:
			case p.Leader == n.ID:
				return "leader"
			default:
				return "follower"
			}
		}
	}
	return "broker"
}

// repaired returns an error while the file still starts with the damaged bytes.
func (d *damage) repaired() error {
	content, err := os.ReadFile(d.file)
	switch {
	case errors.Is(err, os.ErrNotExist):
		return nil
	case bytes.HasPrefix(content, d.damaged):
		return fmt.Errorf("byte %d of %s is not repaired", len(d.damaged)-1, d.file)
	}
	return err
}
