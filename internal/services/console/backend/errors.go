package backend

import (
	"context"
	"errors"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
)

// HTTPError translates an error of a client. nil, an *httpd.Error and the error of a cancelled
// request are returned unchanged.
func HTTPError(err error) error {
	if _, done := errors.AsType[*httpd.Error](err); done || err == nil || errors.Is(err, context.Canceled) {
		return err
	}
	if refusal, ok := errors.AsType[*registryclient.Error](err); ok {
		status := refusal.Status
		if status == 401 {
			status = 403
		}
		return httpd.Errorf(max(status, 400), "%v", err)
	}
	code, name := client.Code(err)
	status := 502
	switch {
	case errors.Is(err, client.ErrTimeout), errors.Is(err, context.DeadlineExceeded):
		return timeoutError(err)
	case errors.Is(err, kerr.SaslAuthenticationFailed), strings.HasSuffix(name, "_AUTHORIZATION_FAILED"):
		status = 403
	case errors.Is(err, client.ErrUnknownTopic), strings.HasSuffix(name, "_NOT_FOUND"):
		status = 404
	case errors.Is(err, kerr.TopicAlreadyExists), errors.Is(err, kerr.NonEmptyGroup):
		status = 409
	case client.IsRetriable(err), errors.Is(err, client.ErrClosed), errors.Is(err, registryclient.ErrUnavailable):
		status = 503
	case code > 0:
		status = 400
	}
	text := phrase.PlainTimeout(err.Error())
	// A broker's own message replaces the general description of its code.
	if explained, ok := errors.AsType[*adminconn.Error](err); ok && explained.Message != "" {
		text = strings.Replace(text, explained.Error(), explained.Message, 1)
	}
	if _, own := errors.AsType[*adminops.Refusal](err); code > 0 && !own && !strings.Contains(text, name) {
		text += " (" + name + ")"
	}
	return httpd.Errorf(status, "%s", text)
}

// timeoutError says once that time ran out, and keeps what else the error's first line says, such as the operation.
func timeoutError(err error) error {
	first, _, _ := strings.Cut(err.Error(), "\n")
	rest := phrase.WithoutTimeout(strings.Replace(first, client.ErrTimeout.Error(), "", 1))
	rest = strings.Trim(strings.Join(strings.Fields(rest), " "), " :.")
	if rest == "" {
		return httpd.Errorf(503, "The cluster did not respond in time.")
	}
	return httpd.Errorf(503, "The cluster did not respond in time (%s).", strings.TrimSuffix(rest, ": The last attempt"))
}
