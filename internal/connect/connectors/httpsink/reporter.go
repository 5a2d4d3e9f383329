package httpsink

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"strconv"
	"strings"
	"time"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/convert/jsonvalue"
	"barnabas/internal/connect/drivers/kafkaconn"
	"barnabas/internal/connect/drivers/monitoring"
)

// reportTimeout limits each wait for the reporter's cluster.
const reportTimeout = 30 * time.Second

type reporterSettings struct {
	servers                 string
	common, producer, admin map[string]string
	results, errors         reportTopic
	errorsAs                string
	limits                  *confine.Limits
}

// reportTopic is a topic for reports. An empty name turns it off.
type reportTopic struct {
	name, nameKey        string
	partitions, replicas int
	key, value           reportFormat
}

type reportFormat struct {
	name, decimals string
	encoder        jsonvalue.Encoder
}

func (s *reporterSettings) define(k *connect.Keys) {
	k.Group("Reporter")
	k.String(&s.servers, "reporter.bootstrap.servers", "", "The cluster for reports of successes and errors. Without it nothing is reported.")
	s.results.define(k, "reporter.result.topic.", "${connector}-success", "The topic that gets the response for each delivered record.")
	s.errors.define(k, "reporter.error.topic.", "${connector}-error", "The topic that gets a report for each bad record.")
	k.String(&s.errorsAs, "report.errors.as", "error_string", "Whether the value of an error report is a description or the body of the response.").OneOf("error_string", "http_response")
	k.Prefixed(&s.common, "reporter.", "Properties of both clients of the reporter, such as security.protocol.")
	k.Prefixed(&s.producer, "reporter.producer.", "Properties of the reporter's producer.")
	k.Prefixed(&s.admin, "reporter.admin.", "Properties of the client that creates the reporter's topics.")
	monitoring.Skip(k, "reporter.producer.")
	k.NoEffect("the worker's config providers apply", "reporter.config.providers*", "reporter.producer.config.providers*", "reporter.admin.config.providers*")
	k.Validate(func() error {
		if s.servers == "" {
			return nil
		}
		if err := s.checkLimits(); err != nil {
			return err
		}
		producerErr := kafkaconn.Check(s.limits, client.ForProducer, s.properties(s.producer))
		adminErr := kafkaconn.Check(s.limits, client.ForAdmin, s.properties(s.admin))
		return errors.Join(invalid("reporter.producer.", producerErr), invalid("reporter.admin.", adminErr))
	})
}

// checkLimits looks at the common paths first, so that a mistake names the key that was written.
func (s *reporterSettings) checkLimits() error {
	if err := s.limits.CheckLocations("reporter.", s.common); err != nil {
		return err
	}
	return errors.Join(kafkaconn.CheckLimits(s.limits, "reporter.producer.", s.properties(s.producer)),
		kafkaconn.CheckLimits(s.limits, "reporter.admin.", s.properties(s.admin)))
}

func (t *reportTopic) define(k *connect.Keys, prefix, name, doc string) {
	t.nameKey = prefix + "name"
	servers, _ := k.Lookup("reporter.bootstrap.servers")
	if topic, _ := k.Lookup(prefix + "name"); strings.TrimSpace(servers) == "" && strings.TrimSpace(topic) != "" {
		k.NoEffect("nothing is reported without reporter.bootstrap.servers", prefix+"name")
	} else {
		k.String(&t.name, prefix+"name", name, doc+" An empty name turns it off.")
	}
	k.Int(&t.partitions, prefix+"partitions", 1, "Its partitions, if it has to be created.").Min(-1).Importance("LOW")
	k.Int(&t.replicas, prefix+"replication.factor", -1, "Its replicas, if it has to be created. -1 is the cluster's default.").Min(-1).Max(math.MaxInt16)
	t.key.define(k, prefix+"key.format")
	t.value.define(k, prefix+"value.format")
}

func (f *reportFormat) define(k *connect.Keys, key string) {
	k.String(&f.name, key, "json", "The format of this part of a report.").OneOf("json", "string").Importance("LOW")
	k.Bool(&f.encoder.Envelope, key+".schemas.enable", false, "Whether the JSON includes its schema.").Importance("LOW")
	k.String(&f.decimals, key+".decimal.format", "BASE64", "How the JSON has decimals.").OneOf("BASE64", "NUMERIC").Importance("LOW")
	k.NoEffect("the cache has a fixed size", key+".schemas.cache.size")
	k.Validate(func() error {
		f.encoder.NumericDecimals = f.decimals == "NUMERIC"
		return nil
	})
}

// encode returns nil for null. A value that has no JSON form is written as the JSON of its text.
func (f *reportFormat) encode(v connect.Value) []byte {
	if v.IsNull() {
		return nil
	}
	if f.name == "string" {
		return append([]byte{}, textOf(v)...)
	}
	encoded, err := f.encoder.Append(nil, v)
	if err != nil {
		return jsonvalue.AppendString(nil, textOf(v))
	}
	return encoded
}

func (s *reporterSettings) properties(own map[string]string) client.Properties {
	p := client.Properties{"bootstrap.servers": s.servers}
	maps.Copy(p, s.common)
	maps.Copy(p, own)
	delete(p, "transactional.id")
	return p
}

// reporter writes a task's reports. Without a producer it does nothing.
type reporter struct {
	producer        *client.Producer
	results, errors reportTopic
	errorsAs        string
}

func (s *reporterSettings) open(ctx context.Context, task connect.Task) (r *reporter, err error) {
	if s.servers == "" || s.results.name+s.errors.name == "" {
		return &reporter{}, nil
	}
	r = &reporter{results: s.results, errors: s.errors, errorsAs: s.errorsAs}
	r.results.name = strings.ReplaceAll(r.results.name, "${connector}", task.Connector())
	r.errors.name = strings.ReplaceAll(r.errors.name, "${connector}", task.Connector())
	admin, err := kafkaconn.NewAdmin(s.limits, s.properties(s.admin), client.Logger(task.Log()))
	if err != nil {
		return nil, connect.Fatal(fmt.Errorf("the reporter: %w", err))
	}
	if err := errors.Join(r.results.create(ctx, admin), r.errors.create(ctx, admin), admin.Close()); err != nil {
		return nil, err
	}
	r.producer, err = kafkaconn.NewProducer(s.limits, s.properties(s.producer), client.Logger(task.Log()))
	if err != nil {
		return nil, connect.Fatal(fmt.Errorf("the reporter: %w", err))
	}
	return r, nil
}

// create makes the topic unless it exists. It looks first, so that an existing topic needs no right to create it.
func (t *reportTopic) create(ctx context.Context, admin *client.Admin) error {
	if t.name == "" {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	_, err := admin.DescribeTopics(ctx, t.name)
	if errors.Is(err, client.ErrUnknownTopic) {
		err = admin.CreateTopics(ctx, client.NewTopic{Name: t.name, Partitions: int32(max(t.partitions, 0)), ReplicationFactor: int16(max(t.replicas, 0))})
	}
	if err != nil && !errors.Is(err, client.ErrTopicExists) {
		return fmt.Errorf("creating the reporter's topic %s, which %s moves or, if empty, turns off: %w", t.name, t.nameKey, err)
	}
	return nil
}

// failure is the response that has refused a record. Its texts contain no secrets.
type failure struct {
	error
	status           int
	server           string
	payload, content string
}

func (f *failure) Unwrap() error { return f.error }

// reportResults reports the response for each record of a request. The topic for results must be on.
func (r *reporter) reportResults(ctx context.Context, records []connect.Record, content string) {
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	for i := range records {
		r.producer.Send(ctx, r.results.report(&records[i], content), nil)
	}
}

// reportError reports a refused record.
func (r *reporter) reportError(ctx context.Context, record *connect.Record, cause error) {
	if r.errors.name == "" {
		return
	}
	f, sent := errors.AsType[*failure](cause)
	value := cause.Error()
	if r.errorsAs == "http_response" && sent {
		value = f.content
	}
	report := r.errors.report(record, value)
	report.Headers = append(report.Headers, textHeader("error_message", cause.Error()), client.Header{Key: "exception"})
	if sent {
		report.Headers = append(report.Headers, textHeader("response_content", f.content), textHeader("status_code", strconv.Itoa(f.status)),
			textHeader("payload", f.payload), textHeader("reason_phrase", http.StatusText(f.status)), textHeader("url", f.server))
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	r.producer.Send(ctx, report, nil)
}

func (t *reportTopic) report(record *connect.Record, text string) client.ProducerRecord {
	origin := record.Origin
	value := connect.StringValue(text).As(connect.Primitive(connect.String, true))
	return client.ProducerRecord{Topic: t.name, Key: t.key.encode(record.Key), Value: t.value.encode(value), Headers: []client.Header{
		textHeader("input_record_offset", strconv.FormatInt(origin.Offset, 10)),
		textHeader("input_record_timestamp", strconv.FormatInt(origin.Timestamp.UnixMilli(), 10)),
		textHeader("input_record_partition", strconv.Itoa(int(origin.Partition))),
		textHeader("input_record_topic", origin.Topic),
	}}
}

func textHeader(key, value string) client.Header {
	return client.Header{Key: key, Value: []byte(value)}
}

// flush returns when Kafka has all reports. An error that will recur is fatal, because each new
// attempt would send the same requests again.
func (r *reporter) flush(ctx context.Context) error {
	if r.producer == nil {
		return nil
	}
	ctx, cancel := context.WithTimeout(ctx, reportTimeout)
	defer cancel()
	err := r.producer.Flush(ctx)
	if err == nil {
		return nil
	}
	err = fmt.Errorf("writing to the reporter's topics, which %s and %s move or, if empty, turn off: %w", r.results.nameKey, r.errors.nameKey, err)
	if ctx.Err() != nil || client.IsRetriable(err) || errors.Is(err, context.DeadlineExceeded) {
		return err
	}
	return connect.Fatal(err)
}

func (r *reporter) close() {
	if r.producer != nil {
		ended, cancel := context.WithCancel(context.Background())
		cancel()
		_ = r.producer.CloseContext(ended) // no offset is committed for what it still holds
	}
}
