package replica

import (
	"math"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/offsetgap"
	"barnabas/internal/storage/commitlog"
)

// A restore stores an offsetgap.End for each partition before it releases a topic (invariant 18), or when it creates
// one from remote segments.
//
// The offsets from End.Records to End.Next may have been issued by the lost cluster, so no new record gets one. But
// the log ends with its restored records until the first new batch arrives, because many programs load a topic until
// they get the record just below the end offset. Meanwhile a consumer whose position is in that range waits as at
// the log end. Nothing records that the gap was filled: it is pending whenever the log ends below End.Next, and so
// after a truncation, a crash or a failover too.
//
// A restored log has none of the source's leader epochs, and a partition that was loaded again has none of those
// before its reset. By the usual rule they would end at the log start, where a consumer that validates its position
// would then continue. For consumers they end with the imported records instead. Replicas get the usual response.

// importEnds returns the ends of a released topic by partition, from the keys that are set on it.
func importEnds(id kafka.UUID, overrides map[string]string) map[int32]offsetgap.End {
	ends := map[int32]offsetgap.End{}
	// A topic that 0.5 has released, or one from remote segments without a margin, has only its gaps, and its log is past them.
	if restore := offsetgap.Decode(id, overrides[kafka.RestoreGapsKey]); !restore.Source.IsZero() {
		for partition, shared := range restore.Shared {
			ends[partition] = offsetgap.End{Records: shared}
		}
	}
	for key, text := range overrides {
		partition, isEndKey := offsetgap.PartitionOfEndKey(key)
		if end, ok := offsetgap.DecodeEnd(text); isEndKey && ok {
			ends[partition] = end
		}
	}
	return ends
}

// importEnd returns how a partition continues. A held topic has only imported records, however long it gets.
func (s *settings) importEnd(partition int32) offsetgap.End {
	if s.topic.RestoreInProgress {
		return offsetgap.End{Records: math.MaxInt64}
	}
	return s.importEnds[partition]
}

// logOf returns the configuration of a partition's log.
func (s *settings) logOf(partition int32) *commitlog.Config {
	next := s.importEnd(partition).Next
	if next == 0 {
		return s.log
	}
	own := *s.log
	own.MinNextOffset = next
	return &own
}
