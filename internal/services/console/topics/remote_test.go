package topics_test

import (
	"io/fs"
	"path/filepath"
	"testing"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// uploadedBytes returns the size of the segments in a store, or of those found before one disappeared.
func uploadedBytes(store string) (total int64) {
	_ = filepath.WalkDir(store, func(path string, entry fs.DirEntry, err error) error {
		if err != nil || filepath.Ext(path) != ".log" {
			return err
		}
		info, err := entry.Info()
		if err == nil {
			total += info.Size()
		}
		return err
	})
	return total
}

func TestRemoteSizeIsThatOfTheUploadedSegments(t *testing.T) {
	t.Parallel()
	store := t.TempDir()
	node := testnode.Start(t, kafkatest.Tiered(store), testnode.Retention(), kafkatest.Config("barnabas.admin.listener", "127.0.0.1:0"),
		kafkatest.Topic("t", 1, "remote.storage.enable=true", "local.retention.ms=1"))
	producer, err := kgo.NewClient(kgo.SeedBrokers(node.Addr()), kgo.DefaultProduceTopic("t"))
	if err != nil {
		t.Fatal(err)
	}
	defer producer.Close()
	if err := producer.ProduceSync(t.Context(), kgo.StringRecord("old")).FirstErr(); err != nil {
		t.Fatal(err)
	}
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr()})
	var topic struct{ Tiered bool }
	c.Must("GET", "/api/topics/t", nil, &topic)
	if !topic.Tiered {
		t.Error("the topic is not marked as tiered")
	}
	c.Until("the remote size", func() bool {
		var report struct {
			Partitions []struct {
				Facts struct{ Remote struct{ Bytes int64 } }
			}
		}
		c.Must("GET", "/api/topics/t/retention", nil, &report)
		want := uploadedBytes(store)
		return want > 0 && len(report.Partitions) == 1 && report.Partitions[0].Facts.Remote.Bytes == want
	})
}
