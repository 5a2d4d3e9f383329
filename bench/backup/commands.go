package main

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"time"

	"barnabas/bench/load"
	"barnabas/test/kit"
)

const (
	recordBytes = 1000
	// topicPartitions is the size of each topic.
	topicPartitions = 100
)

func (t *trial) lastClusterID() string { return fmt.Sprintf("bench%016dA", t.nodes) }

// startNode starts an empty cluster of one node, with an id of its own.
func (t *trial) startNode() (*kit.Node, error) {
	t.nodes++
	cluster, err := kit.NewCluster(t.server, filepath.Join(t.dir, fmt.Sprint("cluster-", t.nodes)),
		kit.ClusterOptions{Combined: 1, ID: t.lastClusterID(), Properties: []string{"barnabas.scrub.enable=false"}})
	if err != nil {
		return nil, err
	}
	cluster.EndWith(t)
	return cluster.Nodes[0], cluster.Start()
}

// discard kills a node and removes its files, so that the kernel does not write them later.
func discard(n *kit.Node) error { return errors.Join(n.Kill(), os.RemoveAll(n.DataDir())) }

// source is a node whose partitions all have the same batches.
type source struct {
	*kit.Node
	topics load.Many
	// prefix is that of its backup in the bucket.
	prefix string
	// end is that of each partition, and bytes the size of all batches.
	end, bytes int64
}

func topicName(number int) string { return fmt.Sprint("topic-", number) }

func (t *trial) startSource(partitions int) (*source, error) {
	node, err := t.startNode()
	if err != nil {
		return nil, err
	}
	s := &source{Node: node, prefix: fmt.Sprint("cluster-", t.nodes), topics: load.Many{Addresses: []string{node.Address()}, Deadline: time.Now().Add(time.Hour)}}
	for first := 0; first < partitions && err == nil; first += topicPartitions {
		err = s.topics.Create(topicName(first/topicPartitions), min(topicPartitions, partitions-first))
	}
	return s, err
}

// write appends a batch to each partition.
func (s *source) write(batchBytes int) error {
	records, size, err := s.topics.Write(batchBytes, recordBytes)
	s.end += records
	s.bytes += size
	return err
}

// checkCopy fails unless each partition of another node has the source's end offset.
func (s *source) checkCopy(target *kit.Node) error {
	topics := s.topics
	topics.Addresses = []string{target.Address()}
	topics.Deadline = time.Now().Add(time.Minute)
	if err := topics.WaitServing(s.end); err != nil {
		return fmt.Errorf("waiting for the restored partitions to end at %d: %w", s.end, err)
	}
	return nil
}

// newBackup prepares "barnabas backup" for a source, with a prefix of its own.
func (t *trial) newBackup(s *source, settings ...string) (*kit.Service, error) {
	settings = append(settings, "bootstrap.servers="+s.Address())
	return t.server.NewService(t, t.dir, "backup", append(settings, t.storeOf(s)...)...)
}

// storeOf returns the properties that name the store of a source's backup.
func (t *trial) storeOf(s *source) []string { return t.minio.BackupStore(bucketName, s.prefix) }

// awaitProtection waits for a complete round that began at a time or later. Its requests cost the
// backup CPU time, so their pauses grow with the wait.
func awaitProtection(backup *kit.Service, since time.Time) error {
	for began := time.Now(); ; time.Sleep(2*time.Millisecond + time.Since(began)/10) {
		status, response, err := backup.Call("GET /status", "", "")
		var report struct{ ProtectedUntil time.Time }
		if status == http.StatusOK && json.Unmarshal([]byte(response), &report) == nil && !report.ProtectedUntil.Before(since) {
			return nil
		}
		if time.Since(began) > kit.Patience {
			return errors.Join(err, fmt.Errorf("the backup has no complete round: %s", response))
		}
	}
}

// restoreRun is a running "cluster restore".
type restoreRun struct {
	*exec.Cmd
	output bytes.Buffer
}

func (t *trial) startRestore(backup *kit.Service, target *kit.Node) (*restoreRun, error) {
	r := &restoreRun{Cmd: exec.Command(t.server.Binary, "cluster", "restore", "--bootstrap-server", target.Address(), "--from", backup.Properties(), "--execute")}
	r.Stdout = &r.output
	r.Stderr = &r.output
	return r, r.Start()
}

func (r *restoreRun) wait() error {
	if err := r.Wait(); err != nil {
		return fmt.Errorf("cluster restore: %w\n%s", err, &r.output)
	}
	return nil
}
