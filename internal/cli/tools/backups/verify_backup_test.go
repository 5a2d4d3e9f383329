package backups

import (
	"bytes"
	"compress/gzip"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestVerifyBackupNamesADamagedOrMissingObject(t *testing.T) {
	t.Parallel()
	s := startSite(t)
	s.create("table", 1, "cleanup.policy=compact")
	s.createTiered("logs", 1)
	s.send(s.producer(nil), "table", "pad")
	s.addTieredPoint()
	check(t, s.node.Stop())
	verify := "verify-backup --from file://" + s.dir
	runOffline(t, verify+" --read-data", 0, "1 restore point and 1 pack", "remote segments of 1 tiered topic", "The backup is intact")

	pack := must(filepath.Glob(s.dir + "/_backup/journal/packs/*"))[0]
	data := must(os.ReadFile(pack))
	data[500] ^= 1
	check(t, os.WriteFile(pack, data, 0o600))
	runOffline(t, verify, 0, "add --read-data")
	runOffline(t, verify+" --read-data", 3, filepath.Base(pack), "is damaged: 1 problem")
	check(t, os.Remove(pack))
	runOffline(t, verify+" -o json", 3, filepath.Base(pack), `"problems": [`)

	entry := must(filepath.Glob(s.dir + "/_backup/journal/entries/*"))[0]
	check(t, os.Truncate(entry, 10))
	runOffline(t, verify, 3, filepath.Base(entry))
	runOffline(t, "restore-points --from file://"+s.dir, 1, filepath.Base(entry))
}

// writeOldIndex writes the index of a generation of 0.3, with further JSON members.
func writeOldIndex(t *testing.T, dir string, number int, members string) (path string) {
	var packed bytes.Buffer
	w := gzip.NewWriter(&packed)
	_, err := fmt.Fprintf(w, `{"version":1,"generation":%d,"time":"2026-12-0%[1]dT00:00:00Z","clusterId":"old"%s}`, number, members)
	path = filepath.Join(dir, "_backup", fmt.Sprintf("%010d", number), "index.json.gz")
	check(t, errors.Join(err, w.Close(), os.MkdirAll(filepath.Dir(path), 0o700), os.WriteFile(path, packed.Bytes(), 0o600)))
	return path
}

func TestGenerationsOfTheLastReleaseAreListedAndVerified(t *testing.T) {
	dir := t.TempDir()
	from := " --from file://" + dir
	first := writeOldIndex(t, dir, 1, "")
	runOffline(t, "verify-backup"+from, 0, "1 generation of release 0.3")
	writeOldIndex(t, dir, 2, `,"lacks":["group g"]`)
	runOffline(t, "verify-backup"+from, 2, "the newest point, 2, lacks group g")
	runOffline(t, "restore-points"+from, 0, "2 restore points of cluster old", "Generations of release 0.3", "2026-12-02T00:00:00.000Z", "lacks group g")

	hash := strings.Repeat("a", 64)
	writeOldIndex(t, dir, 3, `,"topics":[{"name":"t","id":"AAAAAAAAAAAAAAAAAAAAAg","records":"copied","partitions":[{"end":1,"object":{"sha256":"`+hash+`","count":1}}]}]`)
	check(t, os.Truncate(first, 10))
	runOffline(t, "verify-backup"+from, 3, hash+".log", "0000000001/index.json.gz", "2 problems")
	runOffline(t, "restore-points"+from, 0, "cannot read generation 1", "Newest: 3 of")
}
