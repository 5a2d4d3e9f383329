package reassign

import (
	"encoding/binary"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/cli/tools/records"
	"barnabas/internal/cli/tooltest"
)

// jsonReaders returns the readers of users' JSON files, each reduced to text.
func jsonReaders() map[string]func([]byte) (string, error) {
	return map[string]func([]byte) (string, error){
		"plan": func(data []byte) (string, error) {
			plan, err := parseReassignmentPlan(data)
			if err != nil {
				return "", err
			}
			return formatPlan(plan.target, plan.logDirs)
		},
		"topics": func(data []byte) (string, error) {
			topics, err := parseTopicsToMove(data)
			return fmt.Sprint(topics), err
		},
		"election": func(data []byte) (string, error) {
			partitions, err := parseElectionFile(data)
			return fmt.Sprint(partitions), err
		},
		"offsets": func(data []byte) (string, error) {
			_, offsets, err := records.ParseOffsetFile(data)
			return fmt.Sprint(offsets), err
		},
	}
}

// anyJSONFile is valid input for all readers.
const anyJSONFile = `{"version": 1, "topics": [{"topic": "a"}],
 "partitions": [{"topic": "a", "partition": 2, "offset": 7, "replicas": [3, 0], "log_dirs": ["any", "/données"]}]}
`

func TestJSONFilesAreReadAsWindowsSavesThem(t *testing.T) {
	want := map[string]string{"topics": "[a]", "election": "[a-2]", "offsets": "map[a-2:7]",
		"plan": `{"version":1,"partitions":[{"topic":"a","partition":2,"replicas":[3,0],"log_dirs":["any","/données"]}]}`}
	crlf := strings.ReplaceAll(anyJSONFile, "\n", "\r\n")
	for encoding, data := range map[string][]byte{
		"UTF-8":             []byte(anyJSONFile),
		"UTF-8 with BOM":    []byte("\ufeff" + crlf),
		"UTF-16LE with BOM": tooltest.EncodeUTF16("\ufeff"+crlf, binary.LittleEndian),
		"UTF-16BE with BOM": tooltest.EncodeUTF16("\ufeff"+crlf, binary.BigEndian),
	} {
		for name, read := range jsonReaders() {
			if got, err := read(data); err != nil || got != want[name] {
				t.Errorf("%s in %s: %s, %v", name, encoding, got, err)
			}
		}
	}
}

func TestMistakesInJSONFilesAreLocated(t *testing.T) {
	for _, c := range []struct{ reader, text, want string }{
		{"plan", " \n", "the file is empty"},
		{"plan", "Current partition replica assignment\n{}", "line 1, column 1: invalid character 'C'"},
		{"plan", "{\"partitions\": [\n  {},\n]}", "line 2, column 5: remove the comma before ']'"},
		{"plan", `{“partitions”: []}`, "line 1, column 2: invalid character U+201C '“'"},
		{"plan", `{"partitions": [`, "unexpected end of JSON input"},
		{"plan", `{"partitions": []} {"partitions": []}`, "column 20: invalid character '{' after top-level value"},
		{"plan", `{"partitions": [{"topic": "a", "partition": "0"}]}`, "Expected an integer at line 1, column 45, field partitions.0.partition, but found string"},
		{"plan", `{"partitions": [{"topic": "a", "partition": 4294967296}]}`, "but found number 4294967296"},
		{"plan", `{"partitions": [{"topic": "a", "replicas": [1]}]}`, "Entry 1 of partitions needs"},
		{"plan", `{"partitions": [{"topic": "a", "partition": 0, "replicas": [1, null]}]}`, "Entry 1 of partitions needs"},
		{"plan", `{"partitions": [{"topic": "a", "partition": 0, "replicas": [1], "log_dirs": [null]}]}`, `must be an absolute path or "any"`},
		{"plan", `{"partitions": [{"topic": "a", "partition": 0, "replicas": [1], "log_dirs": ["Any"]}]}`, `"Any" in log_dirs of partition a-0 must be`},
		{"plan", `{"topics": [{"topic": "a"}]}`, `missing "partitions" field`},
		{"plan", "{\"partitions\": [{\"topic\": \"caf\xe9\"}]}", "line 1: byte 0xE9 is not valid UTF-8"},
		{"plan", "\xff\xfe{", "line 1: the text is not valid UTF-16LE"},
		{"plan", "{\x00}\x00", "is UTF-16 without a byte-order mark"},
		{"topics", `{"topics": ["a"]}`, "Expected an object at line 1, column 13, field topics.0, but found string"},
		{"topics", `{"topics": {}}`, "Expected an array at line 1, column 12, field topics, but found object"},
		{"topics", `{"topics": [{"topic": true}]}`, "Expected a string at line 1, column 23, field topics.0.topic, but found true"},
		{"topics", `{"partitions": []}`, `missing "topics" field`},
		{"election", `[]`, "Expected an object at line 1, column 1, but found array"},
		{"election", `{"partitions": [{"topic": "a"}]}`, "Entry 1 of partitions needs"},
	} {
		if got, err := jsonReaders()[c.reader]([]byte(c.text)); err == nil || !strings.Contains(err.Error(), c.want) {
			t.Errorf("%s %q: %q, %v; want an error with %q", c.reader, c.text, got, err, c.want)
		}
	}
}

func FuzzJSONFiles(f *testing.F) {
	f.Add([]byte(anyJSONFile))
	f.Add(tooltest.EncodeUTF16(anyJSONFile, binary.BigEndian))
	f.Fuzz(func(t *testing.T, data []byte) {
		readers := jsonReaders()
		for name, read := range readers {
			text, err := read(data)
			if err != nil || name != "plan" {
				continue
			}
			if again, err := read([]byte(text)); err != nil || again != text {
				t.Errorf("the printed plan %s reads back as %s, %v", text, again, err)
			}
		}
	})
}
