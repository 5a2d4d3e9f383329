package messages

import (
	"context"
	"slices"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/clientkit/topicfit"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// configTimeout leaves most of a request's time for the write.
	configTimeout = 3 * time.Second
	// A record expires at once if the topic keeps it for less than this.
	minRetention = time.Second
)

// objection is a reason to refuse a record that the user can overrule.
type objection struct {
	// name overrules it in a request's allow, and code is the error code of the refusal.
	name string
	code int
}

var (
	keyEncoding   = objection{name: "keyEncoding", code: 42201}
	valueEncoding = objection{name: "valueEncoding", code: 42202}
	expiry        = objection{name: "expiry", code: 42203}
)

const keyRequired = "a compacted topic needs a key in every record. Enter a key."

// unless returns the refusal, or nil if the user has overruled the objection.
func (o objection) unless(allowed []string, reason string) error {
	if slices.Contains(allowed, o.name) {
		return nil
	}
	return httpd.Errorf(o.code, "Nothing was written, because %s.", reason)
}

// fitToTopic gives a record the partition that the topic's other producers give its key, unless it has one.
// It fails if the record does not suit the topic.
func fitToTopic(r *backend.Request, record *client.ProducerRecord, partitions int, allowed []string) error {
	if err := checkConfig(r, record, allowed); err != nil {
		return err
	}
	recent, _ := topicfit.ReadSample(r.Context(), r.Conn.Engine, record.Topic)
	if err := checkEncodings(r, record, recent, allowed); err != nil {
		return err
	}
	if record.Partition != nil || record.Key == nil {
		return nil
	}
	partition, err := topicfit.NewPlacement(recent, partitions).Partition(record.Key, record.Value)
	if err != nil {
		return httpd.Errorf(422, "Nothing was written, because %v. Choose the partition.", err)
	}
	record.Partition = &partition
	return nil
}

func checkConfig(r *backend.Request, record *client.ProducerRecord, allowed []string) error {
	ctx, cancel := context.WithTimeout(r.Context(), configTimeout)
	defer cancel()
	config := topicfit.ReadConfig(ctx, r.Admin, record.Topic)
	if record.Key == nil && strings.Contains(config["cleanup.policy"], "compact") {
		return httpd.Errorf(400, "Nothing was written, because %s", keyRequired)
	}
	if now := time.Now(); config.Expires(now, now.Add(minRetention)) {
		return expiry.unless(allowed, "the topic's retention.ms is "+config["retention.ms"]+", so the record would expire at once")
	}
	return nil
}

func checkEncodings(r *backend.Request, record *client.ProducerRecord, recent []client.Record, allowed []string) error {
	isSchema := func(ref lookup.Ref) bool {
		registry, err := r.Schemas()
		if err == nil {
			_, err = ref.Fetch(r.Context(), registry, "")
		}
		return err == nil
	}
	for _, part := range []struct {
		objection
		usual *topicfit.Encoding
		data  []byte
	}{
		{objection: keyEncoding, usual: topicfit.KeyEncoding(recent), data: record.Key},
		{objection: valueEncoding, usual: topicfit.ValueEncoding(recent), data: record.Value},
	} {
		part.usual.IsSchema = isSchema
		mismatch := part.usual.Compare(part.data, record.Headers)
		if mismatch == nil {
			continue
		}
		if err := part.unless(allowed, mismatch.String()); err != nil {
			return err
		}
	}
	return nil
}
