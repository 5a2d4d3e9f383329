package traffic

import (
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/kafkatest"
)

func TestEachGroupGetsEachRecordOnce(t *testing.T) {
	node := kafkatest.Start(t, kafkatest.Topic("t", 3))
	flow, err := Start([]string{node.Addr()}, "t", 0, 2)
	if err != nil {
		t.Fatal(err)
	}
	defer flow.Close()
	got, err := flow.OfferFor(1000, 100*time.Millisecond)
	const unmeasured = 500
	if err != nil || len(got.Publish) < 100 || got.Records != len(got.Publish)+unmeasured || len(got.EndToEnd) != 2*len(got.Publish) {
		t.Fatalf("%d records, %d and %d latencies: %v", got.Records, len(got.Publish), len(got.EndToEnd), err)
	}
	_, err = flow.Offer(1000, func() error {
		flooded, err := Flood{Address: node.Addr(), Topic: "t", BatchBytes: 16 << 10, Codec: kgo.ZstdCompression(), Records: 1}.Run()
		if flooded.Requests != 1 {
			t.Errorf("%d batches for one record", flooded.Requests)
		}
		return err
	})
	if err == nil || !strings.Contains(err.Error(), "which are not the") {
		t.Errorf("a record that the flow has not sent: %v", err)
	}
}
