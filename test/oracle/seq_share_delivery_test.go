package oracle

import (
	"flag"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

var recordDeliveries = flag.Bool("record-deliveries", false, "write Apache Kafka's answers into the delivery scripts")

// deliveryScripts matches scripts of one share partition. A line is "command" or "command => answer",
// with the answer that Apache Kafka gave; share_player_test.go has the commands. Package inflight
// replays the scripts in its directory without a server.
var deliveryScripts = []string{"../../internal/broker/share/inflight/testdata/*.txt", "testdata/deadletters/*.txt"}

// markerScripts are recorded too, but not played on Barnabas, which archives transaction markers that
// Apache Kafka delivers again.
const markerScripts = "../../internal/broker/share/inflight/testdata/delivered_markers/*.txt"

func deliveryScriptFiles(more ...string) (files []string) {
	for _, pattern := range append(more, deliveryScripts...) {
		found, err := filepath.Glob(pattern)
		if err != nil || len(found) == 0 {
			panic(fmt.Sprintf("no script matches %s: %v", pattern, err))
		}
		files = append(files, found...)
	}
	return files
}

func deliveryName(file string) string {
	return "share-delivery/" + strings.TrimSuffix(filepath.Base(file), ".txt")
}

// shareDeliverySequences play each script. Both servers must give the recorded answers.
func shareDeliverySequences() (list []sequence) {
	for _, file := range deliveryScriptFiles() {
		list = append(list, sequence{name: deliveryName(file), run: func(s *Session) {
			script, err := os.ReadFile(file)
			check(err)
			recorded := strings.Split(string(script), "\n")
			for i, line := range playShareScript(s, recorded) {
				if line != recorded[i] {
					check(fmt.Errorf("%s:%d\n  recorded: %s\n  now:      %s", file, i+1, recorded[i], line))
				}
			}
		}})
	}
	return list
}

// TestRecordDeliveryScripts records the responses of Apache Kafka 4.4 that the tests of share groups replay:
//
//	go test -run RecordDeliveryScripts . -record-deliveries
func TestRecordDeliveryScripts(t *testing.T) {
	if !*recordDeliveries {
		t.Skip("needs -record-deliveries")
	}
	apache := startApache(t)
	for _, file := range deliveryScriptFiles(markerScripts) {
		_, err := runSequence(apache, sequence{name: deliveryName(file), run: func(s *Session) { recordShareScript(s, file) }})
		if err != nil {
			t.Errorf("%s: %v", file, err)
		}
	}
}

func recordShareScript(s *Session, file string) {
	script, err := os.ReadFile(file)
	check(err)
	lines := playShareScript(s, strings.Split(string(script), "\n"))
	check(os.WriteFile(file, []byte(strings.Join(lines, "\n")), 0o644))
}
