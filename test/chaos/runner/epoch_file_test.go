package runner

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"
)

func TestOnlyAnEpochStartWithinAGapMayStayFlipped(t *testing.T) {
	whole := logOf("a0", "b0", "c0", "d2", "e2", "f2", "g2", "h4")
	compacted := storedLog{whole[0], whole[1], whole[5], whole[6], whole[7]}
	for name, c := range map[string]struct {
		log      storedLog
		file     string
		accepted bool
	}{
		"a start within the gap":      {log: compacted, file: "0\n3\n0 0\n2 4\n4 7\n", accepted: true},
		"the same without a gap":      {log: whole, file: "0\n3\n0 0\n2 4\n4 7\n"},
		"a log that is not compacted": {log: whole, file: "0\n3\n0 0\n2 3\n4 7\n"},
		"a start before the gap":      {log: compacted, file: "0\n3\n0 0\n2 1\n4 7\n"},
		"a start after the gap":       {log: compacted, file: "0\n3\n0 0\n2 6\n4 7\n"},
		"a wrong epoch":               {log: compacted, file: "0\n3\n0 0\n3 5\n4 7\n"},
		"epochs that go down":         {log: compacted, file: "0\n4\n0 0\n3 3\n2 5\n4 7\n"},
		"a wrong count":               {log: compacted, file: "0\n2\n0 0\n2 5\n4 7\n"},
		"a wrong version":             {log: compacted, file: "1\n3\n0 0\n2 5\n4 7\n"},
		"a letter after an offset":    {log: compacted, file: "0\n3\n0 0\n2 5u\n4 7\n"},
	} {
		t.Run(name, func(t *testing.T) {
			dir := t.TempDir()
			var segment bytes.Buffer
			for _, b := range c.log {
				segment.Write(b)
			}
			for file, content := range map[string]string{epochFileName: c.file, "00000000000000000000.log": segment.String()} {
				if err := os.WriteFile(filepath.Join(dir, file), []byte(content), 0o644); err != nil {
					t.Fatal(err)
				}
			}
			d := damage{file: filepath.Join(dir, epochFileName), damaged: []byte(c.file)}
			if err := d.repairedAfterStop(); (err == nil) != c.accepted {
				t.Errorf("got %v; want it accepted: %t", err, c.accepted)
			}
			if d.repaired() == nil {
				t.Error("a running node may keep the flipped bit")
			}
		})
	}
}
