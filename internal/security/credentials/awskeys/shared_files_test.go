package awskeys

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// The SDK finds no profile in such a file, and would go on to the machine's role.
func TestASharedFileThatTheSDKCannotDecodeIsRefused(t *testing.T) {
	for name, c := range map[string]struct {
		content string
		refused bool
	}{
		"LF":              {content: "[default]\nregion = x\n"},
		"CRLF":            {content: "[default]\r\nregion = x\r\n"},
		"empty":           {},
		"CR":              {content: "[default]\rregion = x\r", refused: true},
		"byte-order mark": {content: "\uFEFF[default]\nregion = x\n", refused: true},
		"UTF-16":          {content: "\xff\xfe[\x00d\x00]\x00\n\x00", refused: true},
	} {
		path := filepath.Join(t.TempDir(), "credentials")
		if err := os.WriteFile(path, []byte(c.content), 0o600); err != nil {
			t.Fatal(err)
		}
		err := checkSharedFile(path, path)
		if (err != nil) != c.refused || (c.refused && !strings.Contains(err.Error(), "save it as UTF-8")) {
			t.Errorf("%s: got %v", name, err)
		}
	}
}
