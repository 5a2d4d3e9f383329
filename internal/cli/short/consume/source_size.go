package consume

import (
	"slices"

	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
)

// jsonLines formats whole records. Once no partitioner explains the keys so far, as after partitions were added,
// lines with a key also have the size of the topic. Without it, produce could not tell a faithful copy from one
// into a topic of another size.
type jsonLines struct {
	writer     recordline.Writer
	partitions int
	fitting    []partitioner.Name
}

func (j *jsonLines) append(dst []byte, c *recordtext.Candidate) []byte {
	dst = j.writer.Append(dst, c)
	r := c.Record
	if len(r.Key) == 0 {
		return dst
	}
	j.fitting = slices.DeleteFunc(j.fitting, func(by partitioner.Name) bool { return by.Partition(r.Key, j.partitions) != r.Partition })
	if len(j.fitting) > 0 {
		return dst
	}
	return recordline.AppendSourcePartitions(dst, j.partitions)
}
