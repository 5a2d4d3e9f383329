package audit

import (
	"cmp"

	"barnabas/internal/base/phrase"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// partitionCodes are the error codes of a response, by partition.
type partitionCodes map[kafka.TopicPartition]int16

func partition(topic string, index int32) kafka.TopicPartition {
	return kafka.TopicPartition{Topic: topic, Partition: index}
}

func createTopics(req *kmsg.CreateTopicsRequest, resp *kmsg.CreateTopicsResponse, emit emit) {
	if req.ValidateOnly {
		return
	}
	results := map[string]*kmsg.CreateTopicsResponseTopic{}
	for i := range resp.Topics {
		results[resp.Topics[i].Topic] = &resp.Topics[i]
	}
	for _, t := range req.Topics {
		result := results[t.Topic]
		if result == nil {
			continue
		}
		// The response has the defaults filled in, but only from version 5 on and with the right to describe them.
		d := details{"partitions": max(t.NumPartitions, result.NumPartitions), "replication_factor": max(t.ReplicationFactor, result.ReplicationFactor)}
		for _, c := range t.Configs {
			d.addConfig("set", kmsg.ConfigResourceTypeTopic, c.Name, c.Value)
		}
		emit(topicPrefix+t.Topic, d, result.ErrorCode)
	}
}

func deleteTopics(resp *kmsg.DeleteTopicsResponse, emit emit) {
	for _, t := range resp.Topics {
		emit(topicPrefix+valueOr(t.Topic, kafka.UUID(t.TopicID).String()), nil, t.ErrorCode)
	}
}

func valueOr(text *string, otherwise string) string {
	if text == nil {
		return otherwise
	}
	return *text
}

func createPartitions(req *kmsg.CreatePartitionsRequest, resp *kmsg.CreatePartitionsResponse, emit emit) {
	if req.ValidateOnly {
		return
	}
	counts := map[string]int32{}
	for _, t := range req.Topics {
		counts[t.Topic] = t.Count
	}
	for _, t := range resp.Topics {
		emit(topicPrefix+t.Topic, details{"partitions": counts[t.Topic]}, t.ErrorCode)
	}
}

func deleteRecords(req *kmsg.DeleteRecordsRequest, resp *kmsg.DeleteRecordsResponse, emit emit) {
	offsets := map[kafka.TopicPartition]int64{}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			offsets[partition(t.Topic, p.Partition)] = p.Offset
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			before := max(offsets[partition(t.Topic, p.Partition)], p.LowWatermark) // a request may say -1 for the end
			emit(topicPrefix+t.Topic, details{"partition": p.Partition, "before_offset": before}, p.ErrorCode)
		}
	}
}

func reassignPartitions(req *kmsg.AlterPartitionAssignmentsRequest, resp *kmsg.AlterPartitionAssignmentsResponse, emit emit) {
	codes := partitionCodes{}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			codes[partition(t.Topic, p.Partition)] = p.ErrorCode
		}
	}
	for _, t := range req.Topics {
		for _, p := range t.Partitions {
			emit(topicPrefix+t.Topic, details{"partition": p.Partition, "replicas": p.Replicas}, cmp.Or(resp.ErrorCode, codes[partition(t.Topic, p.Partition)]))
		}
	}
}

func moveReplicas(req *kmsg.AlterReplicaLogDirsRequest, resp *kmsg.AlterReplicaLogDirsResponse, emit emit) {
	dirs := map[kafka.TopicPartition]string{}
	for _, d := range req.Dirs {
		for _, t := range d.Topics {
			for _, index := range t.Partitions {
				dirs[partition(t.Topic, index)] = d.Dir
			}
		}
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			emit(topicPrefix+t.Topic, details{"partition": p.Partition, "log_dir": phrase.Shorten(dirs[partition(t.Topic, p.Partition)], maxText)}, p.ErrorCode)
		}
	}
}

func electLeaders(req *kmsg.ElectLeadersRequest, resp *kmsg.ElectLeadersResponse, emit emit) {
	election := "preferred"
	if req.ElectionType != 0 {
		election = "unclean"
	}
	if resp.ErrorCode != 0 {
		emit(cluster, details{"election": election}, resp.ErrorCode)
		return
	}
	for _, t := range resp.Topics {
		for _, p := range t.Partitions {
			if kafka.ErrorCode(p.ErrorCode) != kafka.ErrElectionNotNeeded {
				emit(topicPrefix+t.Topic, details{"partition": p.Partition, "election": election}, p.ErrorCode)
			}
		}
	}
}

// writeMarkers describes transactions that are ended by hand. The response has the markers in the request's order.
func writeMarkers(req *kmsg.WriteTxnMarkersRequest, resp *kmsg.WriteTxnMarkersResponse, emit emit) {
	for i, m := range resp.Markers[:min(len(req.Markers), len(resp.Markers))] {
		for _, t := range m.Topics {
			for _, p := range t.Partitions {
				emit(topicPrefix+t.Topic, details{"partition": p.Partition, "producer_id": m.ProducerID, "commit": req.Markers[i].Committed}, p.ErrorCode)
			}
		}
	}
}
