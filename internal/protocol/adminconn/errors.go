package adminconn

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
)

// Error is a Kafka error code with a message that explains it, usually the broker's.
type Error struct {
	Err     error // wraps a *kerr.Error
	Message string
}

func (e *Error) Error() string { return fmt.Sprintf("%v (%s)", e.Err, e.Message) }

func (e *Error) Unwrap() error { return e.Err }

// ResponseError returns the error of a response's code and message, or nil for code 0.
func ResponseError(code int16, message *string) error {
	err := kerr.ErrorForCode(code)
	if err == nil || message == nil || *message == "" {
		return err
	}
	return &Error{Err: err, Message: *message}
}

// TimedOut returns the REQUEST_TIMED_OUT of a wait for something. last is the failure of
// the last attempt. It is quoted and not wrapped, so that nobody retries because of it.
func TimedOut(awaited string, last error) error {
	message := "Timed out waiting for " + awaited + "."
	if last != nil && !errors.Is(last, context.DeadlineExceeded) {
		message = fmt.Sprintf("Timed out waiting for %s: %v", awaited, last)
	}
	return &Error{Err: kerr.RequestTimedOut, Message: message}
}

// errNoActiveController is the state of a quorum during an election.
var errNoActiveController = errors.New("the quorum has no active controller")

// errUnknownNode reports an id that the cluster does not list. A restarting broker is in
// this state until it is unfenced.
var errUnknownNode = errors.New("the cluster has no live node with this id")

// IsUnreachable reports whether a request failed for lack of a response, so that a later
// attempt may succeed. A proxy in front of a starting broker accepts and closes connections.
func IsUnreachable(err error) bool {
	if err == nil || errors.Is(err, context.Canceled) {
		return false
	}
	if op, ok := errors.AsType[*net.OpError](err); ok {
		return op.Op == "dial" || op.Op == "read" || op.Op == "write" // not a TLS alert
	}
	return errors.Is(err, io.EOF) || errors.Is(err, context.DeadlineExceeded) || kgo.IsRetryableBrokerErr(err) ||
		errors.Is(err, errUnknownNode) || isUnknownBroker(err)
}

// isUnknownBroker and Unsupported compare texts because franz-go does not export these errors.
func isUnknownBroker(err error) bool { return err != nil && err.Error() == "unknown broker" }

// Unsupported turns franz-go's error for a request that a node does not serve into
// UNSUPPORTED_VERSION. It returns any other error unchanged.
func Unsupported(req kmsg.Request, err error) error {
	if err == nil || (!strings.Contains(err.Error(), "broker is too old") && !strings.Contains(err.Error(), "request key is unknown")) {
		return err
	}
	return notServed(req)
}

func notServed(req kmsg.Request) error {
	return &Error{Err: kerr.UnsupportedVersion, Message: "The node does not support " + kmsg.NameForKey(req.Key())}
}

// SplitErrors returns the errors that a call about several resources has joined. Any other error
// is returned alone.
func SplitErrors(err error) []error {
	if joined, ok := err.(interface{ Unwrap() []error }); ok {
		return joined.Unwrap()
	} else if err != nil {
		return []error{err}
	}
	return nil
}
