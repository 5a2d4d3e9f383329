package backend

import (
	"context"
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
)

// Error codes that both versions of the API use.
const (
	CodeUnknownMember    = 422
	CodeKafkaRefused     = 40002
	CodeNotAuthenticated = 40101
	CodeNotAuthorized    = 40301
	CodeInvalidSchema    = 42205
	CodeSerialization    = 42207
	CodeKafka            = 50002
	CodeRetriable        = 50003
)

// HTTPError translates an error of a client. unknownTopic is the code for a topic that does not
// exist. nil and an *httpd.Error are returned unchanged.
func HTTPError(err error, unknownTopic int) error {
	if _, done := errors.AsType[*httpd.Error](err); done || err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	return Translate(err, unknownTopic)
}

// Translate is HTTPError for any error that is not nil.
func Translate(err error, unknownTopic int) *httpd.Error {
	if failure, done := errors.AsType[*httpd.Error](err); done {
		return failure
	}
	code := CodeKafka
	switch kafkaCode, _ := client.Code(err); {
	case errors.Is(err, client.ErrTimeout), errors.Is(err, context.DeadlineExceeded), errors.Is(err, registryclient.ErrUnavailable):
		code = CodeRetriable
	case errors.Is(err, client.ErrUnknownTopic):
		return httpd.Errorf(unknownTopic, "Topic not found.")
	case errors.Is(err, client.ErrTopicAuthorization), errors.Is(err, client.ErrGroupAuthorization), errors.Is(err, client.ErrClusterAuthorization):
		code = CodeNotAuthorized
	case errors.Is(err, kerr.SaslAuthenticationFailed):
		code = CodeNotAuthenticated
	case client.IsRetriable(err):
		code = CodeRetriable
	case kafkaCode > 0:
		code = CodeKafkaRefused
	}
	return httpd.Errorf(code, "%v", err)
}

// SchemaError translates an error of the registry client, which may be nil.
func SchemaError(err error) error {
	if _, done := errors.AsType[*httpd.Error](err); done || err == nil || errors.Is(err, registryclient.ErrUnavailable) {
		return err
	}
	switch refusal, ok := errors.AsType[*registryclient.Error](err); {
	case ok && refusal.Status == 403:
		return httpd.Errorf(CodeNotAuthorized, "%v", err)
	case ok && refusal.Status != 422:
		return httpd.Errorf(CodeSerialization, "%v", err)
	}
	return httpd.Errorf(CodeInvalidSchema, "%v", err)
}

// Revocation returns the error with status 401 if a request's context has ended because its caller is no
// longer accepted, and otherwise nil.
func Revocation(ctx context.Context) error {
	if cause := context.Cause(ctx); httpd.HasStatus(cause, 401) {
		return cause
	}
	return nil
}

// Translating wraps the handlers of routes so that they may return the errors of clients.
func Translating(routes []httpd.Route, unknownTopic int) []httpd.Route {
	for i := range routes {
		handle := routes[i].Handle
		routes[i].Handle = func(r *httpd.Request) (any, error) {
			result, err := handle(r)
			return result, HTTPError(err, unknownTopic)
		}
	}
	return routes
}

// IgnoreUnknownTopics returns the error of a call about several topics without the parts that say
// that a topic does not exist.
func IgnoreUnknownTopics(err error) (rest error) {
	joined, ok := err.(interface{ Unwrap() []error })
	if !ok && errors.Is(err, client.ErrUnknownTopic) {
		return nil
	}
	if !ok {
		return err
	}
	for _, part := range joined.Unwrap() {
		rest = errors.Join(rest, IgnoreUnknownTopics(part))
	}
	return rest
}
