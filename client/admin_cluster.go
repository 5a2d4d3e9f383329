package client

import (
	"cmp"
	"context"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// Node is a broker or a controller.
type Node struct {
	ID   int32
	Host string
	Port int32
	Rack string
}

// Cluster describes a cluster (describeCluster).
type Cluster struct {
	ID string
	// Controller is the active controller with bootstrap.controllers. Brokers name any
	// live broker here. It is -1 if unknown.
	Controller int32
	Nodes      []Node // sorted by id
}

// DescribeCluster returns the live brokers, or with bootstrap.controllers the registered
// controllers.
func (a *Admin) DescribeCluster(ctx context.Context) (c Cluster, err error) {
	err = a.callAnyEndpoint(ctx, "describeCluster", func(ctx context.Context) error {
		c, err = a.describeCluster(ctx)
		return err
	})
	return c, err
}

func (a *Admin) describeCluster(ctx context.Context) (Cluster, error) {
	if a.conn.Controllers {
		r, err := a.conn.DescribeCluster(ctx)
		if err != nil {
			return Cluster{}, err
		}
		c := Cluster{ID: r.ClusterID, Controller: r.ControllerID}
		for _, n := range r.Brokers {
			c.Nodes = append(c.Nodes, Node{ID: n.NodeID, Host: n.Host, Port: n.Port, Rack: ptr.Value(n.Rack)})
		}
		return c, nil
	}
	m, err := a.conn.Metadata(ctx, []string{})
	if err != nil {
		return Cluster{}, err
	}
	c := Cluster{ID: ptr.Value(m.ClusterID), Controller: m.ControllerID}
	for _, n := range m.Brokers {
		c.Nodes = append(c.Nodes, Node{ID: n.NodeID, Host: n.Host, Port: n.Port, Rack: ptr.Value(n.Rack)})
	}
	return c, nil
}

// Feature holds the levels of a feature that a node supports, and the level in use.
type Feature struct {
	Min, Max  int16
	Finalized int16 // 0 if the feature is disabled
}

// DescribeFeatures returns the features of the cluster (describeFeatures).
func (a *Admin) DescribeFeatures(ctx context.Context) (features map[string]Feature, err error) {
	err = a.callAnyEndpoint(ctx, "describeFeatures", func(ctx context.Context) error {
		r, err := adminconn.APIVersionsRequest().RequestWith(ctx, a.controller())
		if err != nil {
			return err
		}
		features = make(map[string]Feature)
		for _, f := range r.SupportedFeatures {
			features[f.Name] = Feature{Min: f.MinVersion, Max: f.MaxVersion}
		}
		for _, f := range r.FinalizedFeatures {
			one := features[f.Name]
			one.Finalized = f.MaxVersionLevel
			features[f.Name] = one
		}
		return kerr.ErrorForCode(r.ErrorCode)
	})
	return features, err
}

// UpgradeType is the direction in which UpdateFeatures may move a level
// (FeatureUpdate.UpgradeType).
type UpgradeType int8

// The types of upgrades.
const (
	Upgrade         UpgradeType = iota + 1 // only up
	SafeDowngrade                          // also down, if no metadata is lost
	UnsafeDowngrade                        // also down, even if metadata is lost
)

// UpdateFeatures sets the levels of features, all or none of them (updateFeatures). Level
// 0 disables a feature.
func (a *Admin) UpdateFeatures(ctx context.Context, how UpgradeType, levels map[string]int16) error {
	return a.updateFeatures(ctx, applyChange, how, levels)
}

// UpdateFeatures validates Admin.UpdateFeatures.
func (v Validator) UpdateFeatures(ctx context.Context, how UpgradeType, levels map[string]int16) error {
	return v.admin.updateFeatures(ctx, validateChange, how, levels)
}

func (a *Admin) updateFeatures(ctx context.Context, mode changeMode, how UpgradeType, levels map[string]int16) error {
	return a.callAnyEndpoint(ctx, "updateFeatures", func(ctx context.Context) error {
		request := kmsg.NewPtrUpdateFeaturesRequest()
		request.TimeoutMillis = a.timeoutMs()
		request.ValidateOnly = mode == validateChange
		for _, name := range sorting.Keys(levels) {
			u := kmsg.NewUpdateFeaturesRequestFeatureUpdate()
			u.Feature = name
			u.MaxVersionLevel = levels[name]
			u.UpgradeType = int8(how)
			u.AllowDowngrade = how != Upgrade
			request.FeatureUpdates = append(request.FeatureUpdates, u)
		}
		route := a.controller()
		if request.ValidateOnly {
			route = a.controllerAtLeast(1, "validate-only feature updates")
		}
		r, err := request.RequestWith(ctx, route)
		if err != nil {
			return err
		}
		var all refusals
		for _, f := range r.Results {
			all.addCode("feature "+f.Feature, f.ErrorCode, f.ErrorMessage)
		}
		all.addCode("features", r.ErrorCode, r.ErrorMessage)
		return all.join()
	})
}

func (a *Admin) controllerAtLeast(version int16, feature string) adminconn.Route {
	return func(ctx context.Context, req kmsg.Request) (kmsg.Response, error) {
		return a.conn.ControllerAtLeast(ctx, req, version, feature)
	}
}

// LogDir is a log directory of a broker.
type LogDir struct {
	Broker   int32
	Path     string
	Total    int64 // bytes of the volume, -1 if the broker does not report it
	Usable   int64 // free bytes of the volume, -1 if the broker does not report it
	Replicas map[TopicPartition]ReplicaInfo
	Err      error // KAFKA_STORAGE_ERROR if the directory is offline
}

// ReplicaInfo is a replica in a log directory.
type ReplicaInfo struct {
	Size   int64 // bytes
	Lag    int64 // records
	Future bool  // it is being moved here from another directory
}

// DescribeLogDirs returns the log directories of brokers, or of all live brokers if none is
// named (describeLogDirs), sorted by broker and path.
func (a *Admin) DescribeLogDirs(ctx context.Context, brokers ...int32) (dirs []LogDir, err error) {
	err = a.call(ctx, "describeLogDirs", func(ctx context.Context) error {
		ids := slices.Compact(sorting.Sorted(slices.Values(brokers)))
		if len(ids) == 0 {
			cluster, err := a.describeCluster(ctx)
			if err != nil {
				return err
			}
			for _, n := range cluster.Nodes {
				ids = append(ids, n.ID)
			}
		}
		found := make([][]LogDir, len(ids))
		failed := make([]error, len(ids))
		inParallel(len(ids), func(i int) { found[i], failed[i] = a.logDirsOf(ctx, ids[i]) })
		dirs = slices.Concat(found...)
		var all refusals
		for i, id := range ids {
			all.add(fmt.Sprint("broker ", id), failed[i], "")
		}
		return all.join()
	})
	return dirs, err
}

func (a *Admin) logDirsOf(ctx context.Context, broker int32) ([]LogDir, error) {
	r, err := kmsg.NewPtrDescribeLogDirsRequest().RequestWith(ctx, a.conn.ToNode(broker))
	if err != nil {
		return nil, err
	}
	var dirs []LogDir
	for _, d := range r.Dirs {
		dir := LogDir{Broker: broker, Path: d.Dir, Total: d.TotalBytes, Usable: d.UsableBytes, Err: kerr.ErrorForCode(d.ErrorCode), Replicas: map[TopicPartition]ReplicaInfo{}}
		for _, t := range d.Topics {
			for _, p := range t.Partitions {
				dir.Replicas[TopicPartition{Topic: t.Topic, Partition: p.Partition}] = ReplicaInfo{Size: p.Size, Lag: p.OffsetLag, Future: p.IsFuture}
			}
		}
		dirs = append(dirs, dir)
	}
	sorting.SortFunc(dirs, func(a, b LogDir) int { return cmp.Compare(a.Path, b.Path) })
	return dirs, kerr.ErrorForCode(r.ErrorCode)
}
