package datadirs

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/kraft/quorum"
	"barnabas/internal/kraft/raft"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/peer"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// format formats the directories of a new node, or finishes a format that was interrupted.
// It refuses a directory that holds data: a new identity would disown it.
func (d *Set) format(o Options) error {
	c := o.Config
	if err := d.refuseStoredData(); err != nil {
		return err
	}
	if d.Metadata().meta.ClusterID != "" {
		return nil // verify names the directory that is not formatted
	}
	f := metalog.FormatOptions{
		FS: o.NewFS(), ClusterID: o.Cluster.ID, IgnoreFormatted: true, NodeID: c.Node.ID,
		LogDirs: c.Node.LogDirs, MetadataDir: c.Node.MetadataLogDir, Controller: c.Node.IsController,
		Levels: metalog.ServedLevels(kafka.LatestMetadataVersion), Now: o.Now, Random: rand.Reader,
		Records: o.Cluster.Credentials,
	}
	var err error
	f.Voters, err = d.firstVoters(o)
	if err != nil {
		return err
	}
	if len(c.Quorum.Voters) == 0 {
		f.KRaftVersion = raft.KRaftVersion1
	}
	if f.ClusterID == "" {
		f.ClusterID, err = d.newClusterID()
		if err != nil {
			return err
		}
	}
	n, err := metalog.Format(f)
	if err == nil {
		d.log.Info("formatted", "directories", n, "cluster", f.ClusterID, "metadata", filepath.Join(c.Node.MetadataLogDir, metalog.DirName))
	}
	return err
}

// refuseStoredData returns an error if a directory without meta.properties holds a log.
func (d *Set) refuseStoredData() error {
	for _, dir := range d.all {
		if dir.failed || dir.meta.ClusterID != "" {
			continue
		}
		found, err := findLog(dir.fs, dir.path)
		if err != nil {
			return fmt.Errorf("log directory %s: %w", dir.path, err)
		}
		if found != "" {
			return fmt.Errorf("log directory %s holds data (%s) but no meta.properties, so it is not formatted automatically: restore meta.properties, or run 'barnabas storage format' with the cluster's id, or empty the directory to start without the data", dir.path, found)
		}
	}
	return nil
}

// logName matches the directory of a partition or of the metadata log.
var logName = regexp.MustCompile(`-\d+(\.\w+-(delete|future|stray))?$`)

// findLog returns a segment or a metadata snapshot in a log directory, or "". The bootstrap
// snapshot does not count, because an interrupted format leaves it.
func findLog(fsys vfs.FS, dir string) (string, error) {
	entries, err := fsys.ReadDir(dir)
	if err != nil {
		return "", err
	}
	for _, e := range entries {
		if !logName.MatchString(e.Name) {
			continue
		}
		files, err := fsys.ReadDir(filepath.Join(dir, e.Name))
		if err != nil && !errors.Is(err, syscall.ENOTDIR) {
			return "", err
		}
		for _, f := range files {
			if ext := filepath.Ext(f.Name); ext == ".log" || (ext == ".checkpoint" && strings.Trim(f.Name, "0-") != ext && f.Name[0] <= '9') {
				return filepath.Join(e.Name, f.Name), nil
			}
		}
	}
	return "", nil
}

// firstVoters returns the voter set to write into a new metadata log. It is nil if the voters
// are static, or if the node is to learn them from a running cluster.
func (d *Set) firstVoters(o Options) (raft.VoterSet, error) {
	c := o.Config
	static := len(o.Config.Quorum.Voters) > 0
	if initial := o.Cluster.InitialControllers; len(initial) > 0 {
		if static {
			return nil, errors.New("initial controllers cannot be combined with controller.quorum.voters: use controller.quorum.bootstrap.servers instead, or give only the cluster id")
		}
		return d.initialVoters(o)
	}
	other, clustered := c.OtherController()
	switch {
	case clustered && o.Cluster.ID == "":
		return nil, fmt.Errorf("log directory %s is not formatted, and the configuration names another controller (%s), so formatting it alone would found a second cluster: give --cluster-id (or CLUSTER_ID) to join that cluster, and also --initial-controllers if it is new", fullPath(c.Node.MetadataLogDir), other)
	case clustered || static:
		return nil, nil
	}
	directory, err := kafka.RandomUUID(rand.Reader)
	return raft.VoterSet{{
		ID: c.Node.ID, Directory: directory,
		Endpoints:       quorum.ControllerEndpoints(c.Network, o.HostName()),
		MaxKRaftVersion: raft.KRaftVersion1,
	}}, err
}

// initialVoters returns the initial controllers if this node is one of them and is new.
//
// An initial controller that the cluster already knows has lost its disk. With its old
// directory id it would vote as if it still had the records that it acknowledged, so it gets
// a new id and joins as an observer. So does the only initial controller of a cluster that is
// running without it, which would otherwise elect itself.
func (d *Set) initialVoters(o Options) (raft.VoterSet, error) {
	c := o.Config
	if _, listed := o.Cluster.InitialControllers.ByID(c.Node.ID); !listed {
		return nil, nil
	}
	if !c.Node.IsController {
		return nil, fmt.Errorf("node %d is one of the initial controllers, but process.roles lacks controller", c.Node.ID)
	}
	for address, running := range describeControllers(otherControllers(o), o.Peers) {
		if running.ClusterID != o.Cluster.ID {
			return nil, fmt.Errorf("the controller at %s belongs to cluster %q, not to %q", address, running.ClusterID, o.Cluster.ID)
		}
		known := slices.ContainsFunc(running.Brokers, func(b kmsg.DescribeClusterResponseBroker) bool { return kafka.BrokerID(b.NodeID) == c.Node.ID })
		if known || (len(o.Cluster.InitialControllers) == 1 && len(running.Brokers) > 0) {
			d.log.Warn("this controller was part of the cluster and has lost its metadata log; it joins as an observer with a new directory id. It replaces its old voter entry unless controller.quorum.auto.join.enable is false or its address has changed; then use 'barnabas metadata-quorum remove-controller' and 'add-controller'", "reported_by", address)
			return nil, nil
		}
	}
	return namedEndpoints(o.Cluster.InitialControllers, c), nil
}

// namedEndpoints is a copy of voters whose endpoints have the name of the controller listener.
func namedEndpoints(voters raft.VoterSet, c *config.Broker) raft.VoterSet {
	voters = slices.Clone(voters)
	for i := range voters {
		e := voters[i].Endpoints[0]
		e.Listener = c.Network.ControllerListenerNames[0]
		voters[i].Endpoints = []raft.Endpoint{e}
	}
	return voters
}

// otherControllers are the addresses of the other initial controllers and of the bootstrap
// servers, which include the controllers that were added later.
func otherControllers(o Options) []string {
	addresses := o.Cluster.Addresses()
	own := addresses[slices.Index(o.Cluster.InitialControllers.IDs(), o.Config.Node.ID)]
	for _, server := range o.Config.Quorum.BootstrapServers {
		addresses = append(addresses, server.String())
	}
	sorting.Sort(addresses)
	return slices.DeleteFunc(slices.Compact(addresses), func(address string) bool { return address == own })
}

// describeTimeout bounds the wait for controllers that neither respond nor refuse.
const describeTimeout = 2 * time.Second

// describeControllers returns, by address, what the controllers that are running report
// about their cluster.
func describeControllers(addresses []string, peers peer.Options) map[string]*kmsg.DescribeClusterResponse {
	ctx, cancel := context.WithTimeout(context.Background(), describeTimeout)
	defer cancel()
	var mu sync.Mutex
	var asking sync.WaitGroup
	out := map[string]*kmsg.DescribeClusterResponse{}
	for _, address := range addresses {
		asking.Go(func() {
			client := peer.NewClient(address, peers)
			defer client.Close()
			req := kmsg.NewPtrDescribeClusterRequest()
			req.EndpointType = 2 // controllers
			resp, _ := client.Do(ctx, req)
			if r, ok := resp.(*kmsg.DescribeClusterResponse); ok && r.ClusterID != "" {
				mu.Lock()
				defer mu.Unlock()
				out[address] = r
			}
		})
	}
	asking.Wait()
	return out
}

// newClusterID is that of a directory which is formatted already, else a new one.
func (d *Set) newClusterID() (string, error) {
	for _, dir := range d.all {
		if dir.meta.ClusterID != "" {
			return dir.meta.ClusterID, nil
		}
	}
	id, err := kafka.RandomUUID(rand.Reader)
	return id.String(), err
}
