package messages_test

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/clientkit/partitioner"
	"barnabas/internal/services/console/consoletest"
)

// mixedEncodings lets a test put several encodings into one topic.
var mixedEncodings = []string{"keyEncoding", "valueEncoding"}

func asText(text string) object { return object{"format": "text", "text": text} }

// expectRefusal fails unless a record is refused with this code and text, and the topic t stays as it is.
func expectRefusal(t *testing.T, c *consoletest.Console, record object, code int, text string) {
	t.Helper()
	before := len(search(t, c, object{"limit": 500}).Messages)
	c.Do("POST", "/api/topics/t/records", record, nil)
	if body := string(c.Body); !strings.Contains(body, fmt.Sprintf(`"error_code":%d,`, code)) || !strings.Contains(body, text) {
		t.Errorf("%v: %s", record, body)
	}
	if after := len(search(t, c, object{"limit": 500}).Messages); after != before {
		t.Errorf("%v was written", record)
	}
}

func writeKeys(t *testing.T, producer *client.Producer, partitionOf func(i int, key []byte) int32) {
	t.Helper()
	write(t, producer, 40, func(i int) client.ProducerRecord {
		key := fmt.Append(nil, "user-", i)
		return client.ProducerRecord{Key: key, Value: key, Partition: new(partitionOf(i, key))}
	})
}

func TestAKeyIsPlacedAsTheTopicsOtherKeysAre(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 6, nil)
	writeKeys(t, producer, func(_ int, key []byte) int32 { return partitioner.Librdkafka.Partition(key, 6) })
	var at struct{ Partition int32 }
	for i := range 6 {
		key := fmt.Sprint("new-", i)
		c.Must("POST", "/api/topics/t/records", object{"key": asText(key), "value": asText("v")}, &at)
		if want := partitioner.Librdkafka.Partition([]byte(key), 6); at.Partition != want {
			t.Errorf("%s is in partition %d, want %d", key, at.Partition, want)
		}
	}
}

func TestAKeyThatCannotBePlacedNeedsAPartition(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 6, nil)
	writeKeys(t, producer, func(i int, _ []byte) int32 { return int32(i % 6) })
	record := object{"key": asText("new"), "value": asText("v")}
	expectRefusal(t, c, record, 422, "Choose the partition")
	record["partition"] = 4
	var at struct{ Partition int32 }
	c.Must("POST", "/api/topics/t/records", record, &at)
	if at.Partition != 4 {
		t.Errorf("it is in partition %d", at.Partition)
	}
}

func TestPlainTextAmongRecordsWithSchemasNeedsConsent(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil)
	framed := []byte("\x00\x00\x00\x00\x01\x0aalice")
	write(t, producer, 5, func(int) client.ProducerRecord { return client.ProducerRecord{Key: framed, Value: framed} })
	record := object{"key": asText("bob"), "value": asText("plain"), "allow": []string{"valueEncoding", "expiry"}}
	expectRefusal(t, c, record, 42201, "recent keys have a schema")
	record["allow"] = []string{"keyEncoding", "expiry"}
	expectRefusal(t, c, record, 42202, "recent values have a schema")
	record["allow"] = mixedEncodings
	c.Must("POST", "/api/topics/t/records", record, nil)
}

func TestARecordIsComparedWithItsTopicsConfiguration(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil)
	c.Must("PATCH", "/api/topics/t/configs", object{"cleanup.policy": "compact,delete", "retention.ms": "0"}, nil)
	record := object{"key": asText("k")}
	expectRefusal(t, c, record, 42203, "would expire at once")
	record["allow"] = []string{"expiry"}
	expectRefusal(t, c, object{"allow": record["allow"]}, 400, "Nothing was written, because a compacted topic needs a key")
	c.Must("POST", "/api/topics/t/records", record, nil)
}
