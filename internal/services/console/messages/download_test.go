package messages_test

import (
	"bytes"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/config"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/services/console/access"
	"barnabas/kafkatest"
)

const downloadPath = "/api/topics/t/download"

// at selects offsets of partition 0.
func at(offsets ...int) (records []object) {
	for _, offset := range offsets {
		records = append(records, object{"partition": 0, "offset": offset})
	}
	return records
}

func TestADownloadHasTheLinesOfConsumeInTheOrderOfOffsets(t *testing.T) {
	t.Parallel()
	c := startWithRegistry(t)
	id, _ := c.register("t-value", "AVRO", `{"type":"record","name":"R","fields":[{"name":"n","type":"long"}]}`)
	records := []client.Record{
		{Key: []byte(`{"id": 1}`), Value: []byte(`{"n":12345678901234567890, "x":1.10}`)},
		{Key: []byte(`{"id": 1}`)},
		{Key: []byte{}, Value: []byte{}},
		{Key: []byte{0xff, 0}, Value: []byte("{\n\t\"indented\": true\n}")},
		{Value: []byte{0, 0, 0, 0, id, 14}},
		{Value: []byte{0, 0, 0, 0, id + 1, 14}}, // of an unknown schema
		// A preview has neither all of this value nor all of these headers.
		{Value: bytes.Repeat([]byte("long "), 2000), Headers: slices.Repeat([]client.Header{{Key: "h", Value: []byte("1")}, {Key: "h"}, {Key: "\xff", Value: []byte{0x80}}}, 4)},
	}
	now := time.Now()
	write(t, c.producer, len(records), func(i int) client.ProducerRecord {
		return client.ProducerRecord{Key: records[i].Key, Value: records[i].Value, Headers: records[i].Headers, Timestamp: now}
	})
	registry := registryclient.New(registryclient.Config{URLs: []string{c.registry}})
	defer registry.Close()
	for _, format := range []string{"auto", "hex"} {
		decoder, err := recordtext.NewDecoder(recordline.NewFinder(registry), recordtext.Part{}, recordtext.Part{Format: format})
		check(t, err)
		var want []byte
		for i, r := range records {
			r.Topic = "t"
			r.Offset = int64(i)
			r.Timestamp = now
			candidate := decoder.Candidate(t.Context(), &r)
			want = append(new(recordline.Writer).Append(want, &candidate), '\n')
		}
		c.Must("POST", downloadPath, object{"records": at(6, 5, 4, 3, 2, 1, 0, 3), "valueFormat": format}, nil)
		if !bytes.Equal(c.Body, want) {
			t.Errorf("with the format %s the download is\n%s\nwant\n%s", format, c.Body, want)
		}
		if decoded := bytes.Contains(c.Body, []byte(`{"n":7}`)); decoded != (format == "auto") {
			t.Errorf("with the format %s, the Avro record is decoded: %t", format, decoded)
		}
	}
}

func TestADownloadIsRefusedInsteadOfBeingShort(t *testing.T) {
	t.Parallel()
	const mib = 1 << 20
	c, producer := start(t, 1, client.Properties{"max.request.size": "20000000", "compression.type": "lz4"}, kafkatest.Config("message.max.bytes", "20000000"))
	// The values are in hex in a line, so three of 11 MiB exceed the limit of a download.
	sizes := []int{1, 1, 16*mib + 1, 11 * mib, 11 * mib, 11 * mib}
	write(t, producer, len(sizes), func(i int) client.ProducerRecord {
		return client.ProducerRecord{Value: bytes.Repeat([]byte{0xff}, sizes[i])}
	})
	refused := func(records []object, status int, reason string) {
		t.Helper()
		if got := c.Do("POST", downloadPath, object{"records": records}, nil); got != status || !strings.Contains(string(c.Body), reason) {
			t.Errorf("status %d: %.200s; want %d: %s", got, c.Body, status, reason)
		}
	}
	refused(nil, 400, "Select 1 to 2000")
	refused(at(make([]int, 2001)...), 400, "Select 1 to 2000")
	refused(at(0, 6), 404, "no record at offset 6")
	refused([]object{{"partition": 1, "offset": 0}}, 404, "no partition 1")
	refused([]object{{"partition": 0, "offset": 1, "timestampMs": 5}}, 409, "another record is now at offset 1")
	refused(at(0, 2), 400, "offset 2 of partition 0 has more than 16 MiB")
	refused(at(3, 4, 5), 400, "the lines have more than 64 MiB")

	c.Must("POST", downloadPath, object{"records": at(0, 1)}, nil)
	c.Must("DELETE", "/api/topics/t/records", nil, nil)
	refused(at(1), 404, "no record at offset 1")
	if status := c.Do("GET", "/api/topics/t/records/0/1", nil, nil); status != 404 {
		t.Errorf("a single record of an emptied partition: status %d: %s", status, c.Body)
	}
	write(t, producer, 1, func(int) client.ProducerRecord { return client.ProducerRecord{Value: []byte("new")} })
	refused(at(1, 6), 404, "no record at offset 1")
}

func TestADownloadNeedsThePermissionToRead(t *testing.T) {
	t.Parallel()
	c, producer := start(t, 1, nil, kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("allow.everyone.if.no.acl.found", "true"))
	write(t, producer, 1, func(int) client.ProducerRecord { return client.ProducerRecord{Value: []byte("secret")} })
	c.Must("POST", downloadPath, object{"records": at(0)}, nil)
	c.Must("POST", "/api/acls", []access.ACL{{
		Principal: "User:ANONYMOUS", Host: "*", Permission: "ALLOW", ResourceType: "TOPIC", PatternType: "LITERAL", Name: "t", Operations: []string{"DESCRIBE"},
	}}, nil)
	c.Until("the refusal of a download", func() bool { return c.Do("POST", downloadPath, object{"records": at(0)}, nil) == 403 })
}
