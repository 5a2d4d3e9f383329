package recordline

import (
	"bytes"
	"encoding/json"
	"strconv"
)

const sourcePartitionsName = `"sourcePartitions"`

// AppendSourcePartitions adds the size of the record's topic to the line with which dst ends.
func AppendSourcePartitions(dst []byte, partitions int) []byte {
	dst = append(dst[:len(dst)-1], ","+sourcePartitionsName+":"...)
	dst = strconv.AppendInt(dst, int64(partitions), 10)
	return append(dst, '}')
}

// SourcePartitions returns the size of the topic that a line comes from, or 0 if the line does not have it.
func SourcePartitions(text []byte) int {
	var l struct {
		SourcePartitions int `json:"sourcePartitions"`
	}
	if !bytes.Contains(text, []byte(sourcePartitionsName)) || json.Unmarshal(text, &l) != nil {
		return 0
	}
	return l.SourcePartitions
}
