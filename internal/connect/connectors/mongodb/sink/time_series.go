package sink

import (
	"context"
	"fmt"
	"math"
	"strings"

	"go.mongodb.org/mongo-driver/v2/x/bsonx/bsoncore"

	"barnabas/connect"
	"barnabas/internal/base/bounded"
	"barnabas/internal/base/java/javadate"
	"barnabas/internal/connect/drivers/mongoconn"
)

const (
	// maxKnownSeries bounds the time series collections that a task remembers to exist.
	maxKnownSeries  = 10_000
	namespaceExists = 48 // the server's error code
)

// timeSeries holds the keys timeseries.*. An empty timeField means an ordinary collection.
type timeSeries struct {
	timeField, metaField, granularity string
	expireSeconds                     int64
	convert                           bool
	pattern, language                 string

	// format is set if the time field is converted.
	format *javadate.Formatter
}

func (t *timeSeries) define(k *connect.Keys) {
	k.Group("Time series")
	k.String(&t.timeField, "timeseries.timefield", "", "The field with the time. If it is set, a missing collection is created as a time series.")
	k.String(&t.metaField, "timeseries.metafield", "", "The field that identifies a series, for a new collection.")
	k.Long(&t.expireSeconds, "timeseries.expire.after.seconds", 0, "How long a new collection keeps its documents. With 0 they do not expire.").Min(0)
	k.String(&t.granularity, "timeseries.granularity", "", "The usual time between measurements, for a new collection.").OneOf("", "seconds", "minutes", "hours")
	k.Bool(&t.convert, "timeseries.timefield.auto.convert", false, "Whether milliseconds since 1970, or a text, in the time field become a date.")
	k.String(&t.pattern, "timeseries.timefield.auto.convert.date.format", defaultDateFormat,
		"The pattern of such a text, as for Java's DateTimeFormatter. A time without a zone is in UTC.")
	k.String(&t.language, "timeseries.timefield.auto.convert.locale.language.tag", "", "The language of names in the pattern. Only English names are supported.")
}

func (t *timeSeries) compile() (err error) {
	if t.timeField == "" && (t.metaField != "" || t.granularity != "" || t.expireSeconds != 0) {
		return connect.Invalid("timeseries.timefield", "the other keys of a time series need it")
	}
	if t.timeField == "" || !t.convert {
		return nil
	}
	t.format, err = javadate.NewFormatter(t.pattern)
	language, _, _ := strings.Cut(strings.ToLower(t.language), "-")
	if t.format.HasNames() && language != "" && language != "en" {
		return connect.Invalid("timeseries.timefield.auto.convert.locale.language.tag", "only English names of months and days are supported")
	}
	return invalid("timeseries.timefield.auto.convert.date.format", err)
}

// convertTime is the last post processor. It leaves a field that it cannot convert for the server to refuse.
func (t *timeSeries) convertTime(d *draft) error {
	if millis, ok := t.millis(d.value.get(t.timeField)); ok {
		d.value = d.with(d.value, t.timeField, d.long(bsoncore.TypeDateTime, millis))
	}
	return nil
}

func (t *timeSeries) millis(v value) (millis int64, ok bool) {
	switch v.kind {
	case bsoncore.TypeInt32, bsoncore.TypeInt64:
		return v.core().AsInt64OK()
	case bsoncore.TypeString:
		text, _ := v.text()
		at, ok := t.format.Parse(text)
		return at.UnixMilli(), ok
	case bsoncore.TypeDouble:
		number := v.core().Double()
		return int64(number), math.Abs(number) < math.MaxInt64
	}
	return 0, false
}

// ensureSeries creates a time series collection, unless it exists. An insert would create an ordinary one.
func (s *sink) ensureSeries(ctx context.Context, n namespace, t *timeSeries) error {
	if _, known := bounded.Get(&s.knownSeries, n); known || t.timeField == "" {
		return nil
	}
	kind, err := s.collectionKind(ctx, n)
	if err == nil && kind == "" {
		kind = "timeseries"
		_, err = s.server.run(ctx, n.database, t.createCommand(n.collection, s.server.writeConcern()))
		if mongoconn.Code(err) == namespaceExists { // another task was faster
			kind, err = s.collectionKind(ctx, n)
		}
	}
	if err != nil {
		return retryUnlessFatal(fmt.Errorf("creating the time series %v: %w", n, err))
	}
	if kind != "timeseries" {
		return connect.Fatal(fmt.Errorf("timeseries.timefield is set, but %v exists and is not a time series collection", n))
	}
	bounded.Put(&s.knownSeries, n, struct{}{}, maxKnownSeries)
	return nil
}

// collectionKind returns "" if the collection does not exist.
func (s *sink) collectionKind(ctx context.Context, n namespace) (string, error) {
	// With these options, a privilege on the collection is enough.
	command := bsoncore.NewDocumentBuilder().AppendInt32("listCollections", 1).AppendBoolean("nameOnly", true).AppendBoolean("authorizedCollections", true).
		StartDocument("filter").AppendString("name", n.collection).FinishDocument().Build()
	reply, err := s.server.run(ctx, n.database, document(command))
	kind, _ := firstResult(reply).get("type").text()
	return kind, err
}

func (t *timeSeries) createCommand(collection string, writeConcern document) document {
	command := bsoncore.NewDocumentBuilder().AppendString("create", collection).AppendDocument("writeConcern", writeConcern)
	if t.expireSeconds > 0 {
		command.AppendInt64("expireAfterSeconds", t.expireSeconds)
	}
	command.StartDocument("timeseries").AppendString("timeField", t.timeField)
	if t.metaField != "" {
		command.AppendString("metaField", t.metaField)
	}
	if t.granularity != "" {
		command.AppendString("granularity", t.granularity)
	}
	return document(command.FinishDocument().Build())
}
