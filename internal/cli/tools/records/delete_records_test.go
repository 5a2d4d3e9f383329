package records

import (
	"fmt"
	"testing"
)

func TestFilesOfOffsets(t *testing.T) {
	for text, want := range map[string]string{
		`{"partitions":[{"topic":"b","partition":1,"offset":5},{"topic":"a","partition":0,"offset":-1}],"version":1}`: "[b-1 a-0] map[a-0:-1 b-1:5]",
		`{"partitions":[]}`: "[] map[]",
		`{"partitions":[{"topic":"t","partition":0,"offset":"4"}],"version":1}`: `Expected an integer at line 1, column 52, field partitions.0.offset, but found string "4"`,
		`{"bad":1}`:                     "Missing partitions field",
		`nonsense`:                      "The input string is not a valid JSON: line 1, column 2: invalid character 'o' in literal null (expecting 'u')",
		`{"partitions":[],"version":2}`: "Not supported version field value 2",
		`{"partitions":[{"topic":"a","partition":0,"offset":1},{"topic":"a","partition":0,"offset":2}]}`: "Offset json file contains duplicate topic partitions: a-0",
		`{"partitions":[{"topic":"a","offset":1}]}`:                                                      "Entry 1 of partitions needs the fields topic, partition and offset",
		`{"partitions":[{"topic":"a","partition":4294967296,"offset":1}]}`:                               "Expected an integer at line 1, column 41, field partitions.0.partition, but found number 4294967296",
	} {
		order, offsets, err := ParseOffsetFile([]byte(text))
		got := fmt.Sprint(order, " ", offsets)
		if err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s: %s, want %s", text, got, want)
		}
	}
}
