package apply

import (
	"context"
	"errors"

	"barnabas/client"
	"barnabas/internal/backup/importer"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/protocol/kafka"
)

// Ends has the log ends of some partitions.
type Ends = map[kafka.TopicPartition]kafka.Offset

// AddBatches takes the next batches of a partition, and does not keep their memory.
type AddBatches func(kafka.TopicPartition, []byte) error

// Tail is how a partition ends after its records: its log end is raised to End, and then it gets any Batches.
type Tail struct {
	Partition kafka.TopicPartition
	End       kafka.Offset
	Batches   []byte
}

// Import describes the records that some partitions of held topics get.
type Import struct {
	Partitions []kafka.TopicPartition
	// Begin gets the log ends before anything is appended, and can refuse them.
	Begin func(Ends) error
	// Read passes the missing batches to add, and returns the tails of the partitions that have one.
	Read func(add AddBatches) ([]Tail, error)
	// KeepsPartial waits for the replicas to get what was appended before an error.
	KeepsPartial bool
}

// Records runs an import, and returns the log ends once the replicas have its batches. With KeepsPartial, it can
// return both the ends and an error. The ends are nil if they are not known.
func Records(ctx context.Context, cluster *inspect.Cluster, i Import) (Ends, error) {
	target, err := importer.Open(ctx, cluster, i.Partitions)
	if err != nil {
		return nil, err
	}
	defer target.Close()
	if err := i.Begin(target.Ends()); err != nil {
		return nil, err
	}
	appendErr := i.appendTo(ctx, target)
	if appendErr != nil && !i.KeepsPartial {
		return nil, appendErr
	}
	if err := target.Flush(ctx); err != nil {
		return nil, err
	}
	return target.Ends(), appendErr
}

func (i Import) appendTo(ctx context.Context, target *importer.Importer) error {
	tails, err := i.Read(func(partition kafka.TopicPartition, batches []byte) error {
		return target.Append(ctx, partition, batches)
	})
	if err != nil {
		return err
	}
	for _, tail := range tails {
		if err := target.RaiseEnd(ctx, tail.Partition, tail.End); err != nil {
			return err
		}
		if err := target.Append(ctx, tail.Partition, tail.Batches); err != nil {
			return err
		}
	}
	return nil
}

// LogStarts deletes the records below some offsets. It sends no request if there are none. The requests have the
// client id of imports, because brokers let no other client delete from a followed topic.
func LogStarts(ctx context.Context, cluster *inspect.Cluster, starts map[client.TopicPartition]int64) error {
	if len(starts) == 0 {
		return nil
	}
	admin, err := cluster.NewAdmin(client.Properties{"client.id": importer.ClientID})
	if err != nil {
		return err
	}
	_, err = admin.DeleteRecords(ctx, starts)
	return errors.Join(err, admin.Close())
}
