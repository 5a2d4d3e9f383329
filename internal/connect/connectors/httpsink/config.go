package httpsink

import (
	"errors"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
)

// Plugins returns the sink.
func Plugins() []connect.Plugin {
	return []connect.Plugin{{
		Name: "io.confluent.connect.http.HttpSinkConnector",
		New:  func() connect.Configurable { return &connector{now: time.Now} },
	}}
}

const maxBadRecordsKey = "max.consecutive.bad.records"

type connector struct {
	method          string
	address         address
	headers         headerSettings
	body            bodySettings
	batchSize       int
	batchKey        template
	onNull, onError string
	maxBadRecords   int

	retries    retrySettings
	connection connectionSettings
	login      loginSettings
	reporter   reporterSettings

	// decidesDeletes is set if the configuration has behavior.on.null.values.
	decidesDeletes bool

	now func() time.Time
}

// RefusalLimit implements connect.RefusalLimiter.
func (c *connector) RefusalLimit() (key string, limit int) { return maxBadRecordsKey, c.maxBadRecords }

// Confine implements confine.Plugin.
func (c *connector) Confine(limits *confine.Limits) {
	c.connection.limits = limits
	c.reporter.limits = limits
}

// Define implements connect.Configurable.
func (c *connector) Define(k *connect.Keys) {
	var rawURL, batchKey string
	k.Group("Requests")
	k.String(&rawURL, "http.api.url", "", "The URL. Its path and the values of its parameters may contain ${key}, ${topic} and fields of the value, such as ${order.id}.").Required()
	k.String(&c.method, "request.method", "POST", "The method.").OneOf("POST", "PUT", "PATCH").Importance("HIGH")
	c.headers.define(k)
	k.String(&c.onNull, "behavior.on.null.values", "ignore",
		"What to do with a tombstone: skip it, skip and log it, send a DELETE request, or treat it as a bad record. "+
			"Without this key, it stops a task that sends PUT or PATCH to a URL of each record.").OneOf("ignore", "log", "delete", "fail")
	_, c.decidesDeletes = k.Lookup("behavior.on.null.values")
	k.String(&c.onError, "behavior.on.error", "fail",
		"What to do with a bad record: apply errors.tolerance, skip and log it, or skip it. No record is skipped for an outage or a fault of the login.").OneOf("fail", "log", "ignore")
	k.Int(&c.maxBadRecords, maxBadRecordsKey, -1,
		"Takes the place of errors.max.consecutive.refusals. After more refused records in a row the task fails, or waits if the status is 5xx. With -1 there is no such limit. With 0 it skips any number of 4xx refusals.").Min(-1)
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
