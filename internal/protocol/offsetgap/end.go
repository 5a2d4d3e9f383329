package offsetgap

import (
	"cmp"
	"fmt"
	"strconv"
	"strings"

	"barnabas/internal/protocol/kafka"
)

const endVersion = "1"

// MaxPending is the largest distance from End.Records to End.Next. Every 2^31 unused offsets take a segment.
const MaxPending kafka.Offset = 1 << 45

// End says how a restored partition continues. The zero value is that of a partition that was never restored.
type End struct {
	// Records is the offset after the restored records.
	Records kafka.Offset
	// Next is the lowest offset that a new record may get. The log ends below it until it gets that record.
	Next kafka.Offset
}

// Encode returns the value of a kafka.RestoreEndKey.
func (e End) Encode() string { return fmt.Sprintf("%s %d %d", endVersion, e.Records, e.Next) }

// DecodeEnd reads the value of a kafka.RestoreEndKey. ok is false if it is malformed or has another version.
func DecodeEnd(text string) (e End, ok bool) {
	words := strings.Split(text, " ")
	if len(words) != 3 || words[0] != endVersion {
		return End{}, false
	}
	records, recordsErr := strconv.ParseUint(words[1], 10, 62)
	next, nextErr := strconv.ParseUint(words[2], 10, 62)
	if cmp.Or(recordsErr, nextErr) != nil || next < records || kafka.Offset(next-records) > MaxPending {
		return End{}, false
	}
	return End{Records: kafka.Offset(records), Next: kafka.Offset(next)}, true
}

// PartitionOfEndKey returns the partition that a kafka.RestoreEndKey names. ok is false for any other key.
func PartitionOfEndKey(key string) (partition int32, ok bool) {
	n, err := strconv.ParseUint(strings.TrimPrefix(key, kafka.RestoreEndPrefix), 10, 31)
	return int32(n), err == nil && key == kafka.RestoreEndKey(int32(n))
}
