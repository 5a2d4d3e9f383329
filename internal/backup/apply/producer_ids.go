package apply

import (
	"context"
	"fmt"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/retry"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// A broker takes a batch for a retry if it has stored one with the same producer id and sequence, and then
// acknowledges it without storing it. A producer that outlives a move keeps the id that the source gave it, so
// the target must never issue that id.
//
// No request tells how many ids a cluster has issued, and a point knows only those of open transactions. So the
// floor comes from the clock. A cluster that counts from 0 never reaches it, and one that got its own floor in
// this way stays below it unless it issues a million ids a second.

const (
	// producerIDsPerSecond keeps the ids below 2^53 until the year 2242, so that tools which read JSON numbers as
	// floats show them exactly.
	producerIDsPerSecond = 1 << 20
	// producerIDMargin is left above a known id, in case the clock is behind the one that made the source's floor.
	producerIDMargin = 1 << 30
	// brokerTimeout is the time for one broker, after which the brokers are listed again. One that has just died
	// is listed until its session ends.
	brokerTimeout = 5 * time.Second
)

// KnownProducerID returns the highest producer id that the source of a point is known to have reached, or 0.
func KnownProducerID(point *state.State) kafka.ProducerID {
	known := parseFloor(point.Cluster.Defaults[kafka.ProducerIDFloorKey])
	for _, partition := range point.Partitions {
		for _, transaction := range partition.Transactions {
			// No floor can be above an id near the end of the range, and the target will not count that far.
			if transaction.Producer < kafka.MaxProducerIDFloor {
				known = max(known, transaction.Producer)
			}
		}
	}
	return known
}

// FloorAbove returns the lowest producer id for a cluster that takes over from one that has reached a known id.
func FloorAbove(known kafka.ProducerID, now time.Time) kafka.ProducerID {
	byClock := kafka.ProducerID(now.Unix()) * producerIDsPerSecond
	return min(max(byClock, known+producerIDMargin), kafka.MaxProducerIDFloor)
}

// parseFloor returns 0 for a value that is not set, or that no broker would use.
func parseFloor(value string) kafka.ProducerID {
	floor, err := strconv.ParseInt(value, 10, 64)
	if err != nil || floor < 0 || kafka.ProducerID(floor) > kafka.MaxProducerIDFloor {
		return 0
	}
	return kafka.ProducerID(floor)
}

// ProducerIDFloor reads the floor of a cluster. It is 0 if none is set.
func ProducerIDFloor(ctx context.Context, cluster *inspect.Cluster) (kafka.ProducerID, error) {
	configs, err := cluster.Configs(ctx, client.BrokerConfigs, []string{""})
	if err != nil {
		return 0, fmt.Errorf("read %s: %w", kafka.ProducerIDFloorKey, err)
	}
	return parseFloor(configs[""].Effective[kafka.ProducerIDFloorKey]), nil
}

// SetProducerIDFloor returns the change that gives a cluster a floor.
func SetProducerIDFloor(floor kafka.ProducerID) client.ConfigChanges {
	return client.ConfigChanges{client.BrokerConfigs(""): {client.Set(kafka.ProducerIDFloorKey, strconv.FormatInt(int64(floor), 10))}}
}

// RaiseProducerIDs returns when no live broker issues a producer id below a floor. It keeps a higher floor.
func RaiseProducerIDs(ctx context.Context, cluster *inspect.Cluster, floor kafka.ProducerID) error {
	current, err := ProducerIDFloor(ctx, cluster)
	if err != nil {
		return err
	}
	if current < floor {
		if err := cluster.Admin.AlterConfigs(ctx, SetProducerIDFloor(floor)); err != nil {
			return fmt.Errorf("set %s: %w", kafka.ProducerIDFloorKey, err)
		}
	}
	deadline := time.Now().Add(cluster.Conn.Timeout)
	for {
		err := checkProducerIDs(ctx, cluster.Conn, floor)
		if err == nil || time.Now().After(deadline) || !retry.Sleep(ctx, adminconn.RetryPause) {
			return err
		}
	}
}

// checkProducerIDs takes an id from each live broker. That shows that the broker has dropped its earlier block,
// and that the controller honors the floor. A broker that is not listed reads the floor before it serves clients again.
func checkProducerIDs(ctx context.Context, conn *adminconn.Conn, floor kafka.ProducerID) error {
	metadata, err := conn.Metadata(ctx, []string{})
	if err != nil {
		return err
	}
	for _, broker := range metadata.Brokers {
		attempt, cancel := context.WithTimeout(ctx, brokerTimeout)
		response, err := kmsg.NewPtrInitProducerIDRequest().RequestWith(attempt, conn.ToNode(broker.NodeID))
		cancel()
		if err == nil {
			err = adminconn.ResponseError(response.ErrorCode, nil)
		}
		if err != nil {
			return fmt.Errorf("get a producer id from broker %d: %w", broker.NodeID, err)
		}
		if kafka.ProducerID(response.ProducerID) < floor {
			return fmt.Errorf("broker %d issues the producer id %d, which the source may have issued too; upgrade all nodes, and do not set %s for single ones",
				broker.NodeID, response.ProducerID, kafka.ProducerIDFloorKey)
		}
	}
	return nil
}
