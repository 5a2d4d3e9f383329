package restore

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/base/ptr"
	"barnabas/internal/objectstore"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog/bucket"
)

// errSameStore is the refusal of a target that shares its objects with the source.
var errSameStore = errors.New("--from and --storage-config name the same store and prefix, and a restore of tiered topics never writes to its source; " +
	"give the new cluster its own rsm.config.key.prefix")

func (r *resolution) checkTarget(ctx context.Context) (err error) {
	cluster := r.options.Cluster
	if err := r.readTopicDefaults(ctx); err != nil {
		return err
	}
	r.brokers, err = cluster.Brokers(ctx)
	if err != nil {
		return err
	}
	if r.options.Target != nil {
		if !r.brokers.Described {
			return errors.New("a restore with --storage-config needs DESCRIBE_CONFIGS on the cluster")
		}
		if err := cluster.CheckStore(ctx, r.options.Target, r.brokers, &inspect.Catalog{}); err != nil {
			return fmt.Errorf("--storage-config: %w", err)
		}
	}
	imports := false
	if !r.options.NewOffsets {
		imports, err = importer.Supported(ctx, cluster)
	}
	if errors.Is(err, client.ErrClusterAuthorization) {
		return fmt.Errorf("%w; --new-offsets restores without that right", err)
	}
	if err != nil {
		return err
	}
	r.NewOffsets = !imports
	r.existing, err = cluster.Topics(ctx)
	return err
}

// readTopicDefaults asks what a new topic would inherit. With a bucket, the target must also accept
// the keys that a tiered topic is created with.
func (r *resolution) readTopicDefaults(ctx context.Context) (err error) {
	probe := client.NewTopic{Name: "barnabas-restore-probe", Partitions: 1, ReplicationFactor: 1}
	if r.options.Target != nil {
		probe.Configs = map[string]string{kafka.RestoreLeaderEpochKey: "1"}
	}
	r.defaults, err = validate(ctx, r.options.Cluster, probe)
	if errors.Is(err, kerr.PolicyViolation) || errors.Is(err, kerr.InvalidReplicationFactor) {
		// Managed clusters prescribe the replication factor.
		probe.ReplicationFactor = 0
		r.defaults, err = validate(ctx, r.options.Cluster, probe)
	}
	if errors.Is(err, kerr.InvalidConfig) && r.options.Target != nil {
		return fmt.Errorf("only a Barnabas cluster can take the remote segments of tiered topics; omit --storage-config to restore the others: %w", err)
	}
	if err != nil {
		return fmt.Errorf("the target does not accept a restored topic: %w", err)
	}
	r.configFilter = &configFilter{results: map[string]error{}, validate: func(ctx context.Context, configs map[string]string) error {
		topic := probe
		topic.Configs = configs
		_, err := validate(ctx, r.options.Cluster, topic)
		return err
	}}
	return nil
}

// validate asks the controller whether it would create a topic, and returns its whole configuration.
func validate(ctx context.Context, cluster *inspect.Cluster, t client.NewTopic) (map[string]string, error) {
	topic := kmsg.CreateTopicsRequestTopic{Topic: t.Name, NumPartitions: t.Partitions, ReplicationFactor: cmp.Or(t.ReplicationFactor, -1)}
	for name, value := range t.Configs {
		topic.Configs = append(topic.Configs, kmsg.CreateTopicsRequestTopicConfig{Name: name, Value: &value})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.ValidateOnly = true
	request.Topics = append(request.Topics, topic)
	response, err := request.RequestWith(ctx, adminconn.Route(cluster.Conn.Controller))
	if err != nil {
		return nil, err
	}
	if len(response.Topics) != 1 {
		return nil, errors.New("the response to CreateTopics lacks the topic")
	}
	row := response.Topics[0]
	configs := map[string]string{}
	for _, c := range row.Configs {
		configs[c.Name] = ptr.Value(c.Value)
	}
	return configs, cmp.Or(adminconn.ResponseError(row.ErrorCode, row.ErrorMessage), adminconn.ResponseError(row.ConfigErrorCode, nil))
}

// isRefusal reports whether the cluster has responded with an error that a repetition would get too.
func isRefusal(err error) bool {
	var code *kerr.Error
	return errors.As(err, &code) && !errors.Is(err, client.ErrTimeout)
}

// checkSeparate refuses a target that has the source's objects. It compares objects, because one store
// can have many addresses. A target's prefix that extends the source's within a name is refused too.
func (r *resolution) checkSeparate(ctx context.Context) error {
	source := r.options.Source
	target := r.options.Target
	rest, nested := strings.CutPrefix(target.Prefix(), source.Prefix())
	if nested && rest != "" && !strings.Contains(rest, "/") {
		_, found, err := firstObject(ctx, source, rest+inspect.MarkerDir)
		if err != nil {
			return archive.SourceError(err)
		}
		if found {
			return errors.New("the target's objects would look like topics of the source; give the new cluster an rsm.config.key.prefix that ends in a slash")
		}
	}
	// Markers are skipped, because brokers rewrite them and two clusters may have one cluster id.
	for entry, err := range source.List(ctx, "") {
		if err != nil {
			return archive.SourceError(err)
		}
		if _, _, segment := bucket.ParseName(entry.Key); !segment && !strings.HasPrefix(entry.Key, generation.Dir) {
			continue
		}
		inTarget, found, err := firstObject(ctx, target, entry.Key)
		if err != nil {
			return fmt.Errorf("--storage-config: %w", err)
		}
		isSameObject := inTarget.Key == entry.Key && inTarget.Size == entry.Size && inTarget.Modified.Equal(entry.Modified)
		if found && isSameObject {
			return errSameStore
		}
		break
	}
	return nil
}

func firstObject(ctx context.Context, b *bucket.Bucket, begin string) (objectstore.Entry, bool, error) {
	for entry, err := range b.List(ctx, begin) {
		return entry, err == nil, err
	}
	return objectstore.Entry{}, false, nil
}
