package clickhouse

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"strings"

	"barnabas/client"
)

// A plan is the metadata of a partition's committed offset:
//
//	barnabas-clickhouse 1 TOPIC-ID OFFSET END GROUP FIRST STOP NONCE DEFINITION
//	barnabas-clickhouse 1 q1Sh-9_ISia_zwGINzRvyQ 90 200 d4ace30bbbca85cc 100 150 2a 7f
//
// Its parts are:
//
//   - 1 is the version of the format.
//   - TOPIC-ID is the topic's id, or "-" if the brokers have none.
//   - OFFSET and END are the window: the records from the committed offset to before END.
//   - GROUP is the id of the group that is being inserted.
//   - The insert has that group's records from FIRST to before STOP. If they are equal, no insert is in doubt.
//   - NONCE is a random number of the task that planned the insert.
//   - DEFINITION is the cityHash64 of the table's create_table_query, or 0 if it has changed between attempts.
//
// Offsets are decimal. GROUP, NONCE and DEFINITION are hexadecimal.
//
// A group is the records of a window that have the same format and the same topic after transforms. Its id is the
// 64-bit FNV-1a hash of one letter and that topic. The letter is b for RowBinary, j for JSON, c for CSV or t for
// TSV. Groups are inserted in the order of their ids.
//
// A task that finds a plan reads to END. It skips the groups with lower ids and the group's records before FIRST,
// and repeats the insert with the insert_deduplication_token TOPIC-ID-PARTITION-FIRST-STOP-GROUP-NONCE, in which a
// missing topic id is empty.
//
// A task ignores a plan with another topic id, or whose OFFSET is not the committed one. It fails on a damaged plan
// or another version. Without exactlyOnce it ignores all plans, and may repeat the window's rows.
const (
	planPrefix = "barnabas-clickhouse "
	planFormat = planPrefix + "1 %s %d %d %x %d %d %x %x"
)

// insertRange identifies an insert: the records of a group with offsets from first to before stop.
type insertRange struct {
	group       uint64
	first, stop int64
	nonce       uint64
	// definition is that of the table at every attempt, or zero if it has changed between them.
	definition uint64
}

// plan says how far a window has got. Groups with a lower id are done, as are the records of the group before first.
// An empty range means that no insert is in doubt.
type plan struct {
	end int64
	insertRange
}

func newNonce() uint64 { return rand.Uint64() }

// token returns the insert_deduplication_token.
func (r *insertRange) token(topicID string, partition int32) string {
	return fmt.Sprintf("%s-%d-%d-%d-%x-%x", topicID, partition, r.first, r.stop, r.group, r.nonce)
}

func (p *plan) encode(offset int64, topicID string) client.OffsetAndMetadata {
	text := fmt.Sprintf(planFormat, cmp.Or(topicID, "-"), offset, p.end, p.group, p.first, p.stop, p.nonce, p.definition)
	return client.OffsetAndMetadata{Offset: offset, Metadata: text}
}

// decodePlan returns nil for other metadata, and for the plan of another topic or offset, which a tool may have copied.
func decodePlan(committed client.OffsetAndMetadata, topicID string) (*plan, error) {
	if !strings.HasPrefix(committed.Metadata, planPrefix) {
		return nil, nil
	}
	var p plan
	var id string
	var offset int64
	_, err := fmt.Sscanf(committed.Metadata, planFormat, &id, &offset, &p.end, &p.group, &p.first, &p.stop, &p.nonce, &p.definition)
	if err != nil || offset > p.first || p.first > p.stop || p.stop > p.end {
		return nil, fmt.Errorf("the offset metadata %.200q is damaged or from a later release; "+
			"setting the connector's offsets removes it, and may repeat rows", committed.Metadata)
	}
	if id != cmp.Or(topicID, "-") || offset != committed.Offset {
		return nil, nil
	}
	return &p, nil
}
