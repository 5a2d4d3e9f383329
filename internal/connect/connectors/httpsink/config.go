package httpsink

import (
	"context"
	"errors"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
)

// Plugins returns the sink.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{
		Name: "io.confluent.connect.http.HttpSinkConnector",
		New:  func() connect.Configurable { return &connector{now: time.Now, sleep: retry.Sleep} },
	}}
}

// maxPutTime is how long Put works before it lets the worker poll the consumer.
const maxPutTime = 30 * time.Second

type connector struct {
	method          string
	address         address
	headers         headerSettings
	body            bodySettings
	batchSize       int
	batchKey        template
	onNull, onError string
	maxBadRecords   int
	// tolerant is errors.tolerance=all.
	tolerant bool
	putTime  time.Duration

	retries    retrySettings
	connection connectionSettings
	login      loginSettings
	reporter   reporterSettings

	now   func() time.Time
	sleep func(context.Context, time.Duration) bool
}

// Define implements connect.Configurable.
func (c *connector) Define(k *connect.Keys) {
	var rawURL, batchKey string
	k.Group("Requests")
	k.String(&rawURL, "http.api.url", "", "The URL. Its path and the values of its parameters may contain ${key}, ${topic} and fields of the value, such as ${order.id}.").Required()
	k.String(&c.method, "request.method", "POST", "The method.").OneOf("POST", "PUT", "PATCH").Importance("HIGH")
	c.headers.define(k)
	k.String(&c.onNull, "behavior.on.null.values", "ignore",
		"What to do with a tombstone: skip it, skip and log it, send a DELETE request, or treat it as a bad record.").OneOf("ignore", "log", "delete", "fail")
	k.String(&c.onError, "behavior.on.error", "fail",
		"What to do with a bad record: apply errors.tolerance, skip and log it, or skip it. No record is skipped for a fault of the server or the login.").OneOf("fail", "log", "ignore")
	k.Int(&c.maxBadRecords, "max.consecutive.bad.records", 100,
		"The task fails after more bad records in a row, and commits their offsets only after a later success. With 0 it skips any number and commits at once.").Min(0)
	k.NoEffect("deletes are always sent in order", "deletes.send.in.order")

	k.Group("Bodies and batches")
	k.Int(&c.batchSize, "batch.max.size", 1, "The most records in one request. A batch does not wait for more records.").Min(0).Importance("HIGH")
	k.String(&batchKey, "batch.key.pattern", "", "A template. Records share a request only if it gives the same text for them.")
	c.body.define(k)

	c.retries.define(k)
	c.login.define(k)
	c.connection.define(k)
	c.reporter.define(k)
	k.NoEffect("no license is needed", "confluent.license", "confluent.license.", "confluent.topic", "confluent.topic.")
	k.Refuse("csfle.enabled", "encrypted fields cannot be decrypted", "false")

	tolerance, _ := k.Lookup("errors.tolerance")
	c.tolerant = strings.EqualFold(strings.TrimSpace(tolerance), "all")
	c.putTime = maxPutTime
	interval, _ := k.Lookup("consumer.override.max.poll.interval.ms")
	if ms, err := strconv.ParseInt(strings.TrimSpace(interval), 10, 32); err == nil && ms > 0 {
		c.putTime = min(maxPutTime, time.Duration(ms)*time.Millisecond/4)
	}
	k.Validate(func() error {
		var addressErr, keyErr error
		c.address, addressErr = parseAddress(rawURL)
		c.batchKey, keyErr = parseTemplate(batchKey)
		return errors.Join(invalid("http.api.url", addressErr), invalid("batch.key.pattern", keyErr), c.checkTLS())
	})
}

// invalid attributes an error, which may be nil, to a key. The message does not repeat the value.
func invalid(key string, err error) error {
	if err == nil {
		return nil
	}
	return connect.Invalid(key, "%v", err)
}

// splitList divides a text at a separator. Confluent's first versions took the separator as a regular
// expression, so a backslash before a single character is dropped.
func splitList(text, separator string) []string {
	if text == "" {
		return nil
	}
	if separator == "" {
		return []string{text}
	}
	if len(separator) == 2 && separator[0] == '\\' {
		separator = separator[1:]
	}
	return strings.Split(text, separator)
}
