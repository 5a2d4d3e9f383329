package importer

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// probeTimeout is the time for one broker, after which the brokers are listed again. One that has just
// died is listed until its session ends.
const probeTimeout = 10 * time.Second

// ErrOldNodes means that a cluster would ignore or refuse some of the keys that a restore sets.
var ErrOldNodes = errors.New("the cluster has nodes of an earlier Barnabas release; upgrade its nodes first")

// Supported reports whether every live broker serves imports, and the active controller accepts restoring and followed
// topics. A cluster with nodes of an earlier Barnabas release is an error, because it only needs an upgrade to keep
// the offsets. It changes nothing. If only ALTER on the cluster is missing, the error says so and wraps
// client.ErrClusterAuthorization.
func Supported(ctx context.Context, cluster *inspect.Cluster) (bool, error) {
	ok, err := askBrokers(ctx, cluster)
	if !ok {
		return false, err
	}
	ok, err = controllerAccepts(ctx, cluster.Conn, TopicKey, kafka.RestoreFollowsKey, kafka.RestoreReadableKey)
	if ok || err != nil {
		return ok, err
	}
	isBarnabas, err := controllerAccepts(ctx, cluster.Conn, TopicKey)
	if isBarnabas {
		return false, fmt.Errorf("the active controller: %w", ErrOldNodes)
	}
	return false, err
}

// askBrokers repeats brokersImport while a broker cannot be reached.
func askBrokers(ctx context.Context, cluster *inspect.Cluster) (bool, error) {
	conn, err := connect(cluster)
	if err != nil {
		return false, err
	}
	defer conn.Close()
	deadline := time.Now().Add(conn.Timeout)
	for {
		ok, err := conn.brokersImport(ctx)
		if !adminconn.IsUnreachable(err) || time.Now().After(deadline) || !retry.Sleep(ctx, adminconn.RetryPause) {
			return ok, err
		}
	}
}

// brokersImport reports whether all listed brokers declare kafka.ImportLevel. One that does not decides it,
// also if others cannot be reached.
func (c *connection) brokersImport(ctx context.Context) (bool, error) {
	metadata, err := c.Metadata(ctx, []string{})
	if err != nil {
		return false, err
	}
	if len(metadata.Brokers) == 0 {
		return false, errors.New("the cluster has no live broker")
	}
	isImport := func(f kmsg.ApiVersionsResponseSupportedFeature) bool { return f.Name == kafka.FeatureImport }
	var failure error
	for _, b := range metadata.Brokers {
		attempt, cancel := context.WithTimeout(ctx, probeTimeout)
		versions, err := adminconn.APIVersionsRequest().RequestWith(attempt, c.Engine.Broker(int(b.NodeID)))
		cancel()
		// A response with an error lists no features. Only UNSUPPORTED_VERSION shows that the broker is an old one.
		if err == nil && kafka.ErrorCode(versions.ErrorCode) != kafka.ErrUnsupportedVersion {
			err = adminconn.ResponseError(versions.ErrorCode, nil)
		}
		if err != nil {
			failure = fmt.Errorf("broker %d: %w", b.NodeID, err)
			continue
		}
		i := slices.IndexFunc(versions.SupportedFeatures, isImport)
		if i < 0 {
			return false, nil
		}
		if versions.SupportedFeatures[i].MaxVersion < kafka.ImportLevel {
			return false, fmt.Errorf("broker %d: %w", b.NodeID, ErrOldNodes)
		}
	}
	return failure == nil, failure
}

// controllerAccepts validates the creation of a topic with some keys.
func controllerAccepts(ctx context.Context, conn *adminconn.Conn, keys ...string) (bool, error) {
	var configs []kmsg.CreateTopicsRequestTopicConfig
	for _, key := range keys {
		configs = append(configs, kmsg.CreateTopicsRequestTopicConfig{Name: key, Value: new("true")})
	}
	request := kmsg.NewPtrCreateTopicsRequest()
	request.ValidateOnly = true
	request.Topics = []kmsg.CreateTopicsRequestTopic{{
		Topic:             "barnabas-import-" + rand.Text(),
		NumPartitions:     1,
		ReplicationFactor: 1,
		Configs:           configs,
	}}
	response, err := request.RequestWith(ctx, adminconn.Route(conn.Any))
	if err != nil {
		return false, err
	}
	if len(response.Topics) != 1 {
		return false, errors.New("the response to CreateTopics lacks the topic")
	}
	switch result := &response.Topics[0]; kafka.ErrorCode(result.ErrorCode) {
	case kafka.ErrInvalidConfig:
		return false, nil
	case kafka.ErrNone:
		return true, nil
	case kafka.ErrTopicAuthorizationFailed:
		// The client may create only certain names. An old controller refuses the first of those.
		return true, nil
	default:
		return false, adminconn.ResponseError(result.ErrorCode, result.ErrorMessage)
	}
}
