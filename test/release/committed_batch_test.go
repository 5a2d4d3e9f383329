package release

import (
	"os"
	"path/filepath"
	"regexp"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const committedBatchesFile = "committed-batch-checkpoint"

var lossReport = regexp.MustCompile(`committed records are lost.* (partition=\S+ first_offset=\d+ last_offset=\d+)`)

// TestReleasedCommittedBatchesAreUsed opens a directory in which an old copy has replaced the topic
// shortened and the high watermarks. Only the release's record of the last committed batches then
// shows that records are missing there, and that none is missing in the topic intact.
func TestReleasedCommittedBatchesAreUsed(t *testing.T) {
	t.Parallel()
	b := binary(t)
	eachReleaseInParallel(t, since("0.4"), func(t *testing.T, r release) {
		archive := r.file("committed-batches.tar.gz")
		if recording() {
			recordCommittedBatches(t, b, archive)
		}
		node := openDirectory(t, b, archive)
		expectValues(t, node, "intact", items(1, 3)...)
		expectValues(t, node, "shortened", "item-1")
		testwait.Contains(t, logOf(t, node), "committed records are lost")
		check(t, node.Stop())
		var losses []string
		for _, m := range lossReport.FindAllStringSubmatch(logOf(t, node)(), -1) {
			losses = append(losses, m[1])
		}
		expectLines(t, losses, []string{"partition=shortened-0 first_offset=1 last_offset=2"})
		expectNoDamage(t, node)
	})
}

func recordCommittedBatches(t *testing.T, b *kit.Barnabas, archive string) {
	node := startNewNode(t, b)
	topics := []string{"intact", "shortened"}
	for _, topic := range topics {
		createTopic(t, kadm.NewClient(newClient(t, node.Address())), topic, 1)
		produceValue(t, node, topic, "item-1")
	}
	check(t, node.Stop())
	old := t.TempDir()
	replaced := []string{"shortened-0", "replication-offset-checkpoint", "recovery-point-offset-checkpoint"}
	pack(t, filepath.Join(old, "copy.tar.gz"), node.DataDir(), replaced...)

	check(t, node.Start())
	for _, topic := range topics {
		for _, item := range items(2, 3) {
			produceValue(t, node, topic, item)
		}
	}
	check(t, node.Stop())
	for _, name := range replaced {
		check(t, os.RemoveAll(filepath.Join(node.DataDir(), name)))
	}
	unpack(t, filepath.Join(old, "copy.tar.gz"), node.DataDir())
	requireFile(t, filepath.Join(node.DataDir(), committedBatchesFile))
	pack(t, archive, node.Dir, "data")
}
