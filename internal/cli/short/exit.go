package short

import (
	"context"
	"crypto/x509"
	"errors"
	"fmt"
	"net/http"
	"strings"
	"syscall"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// The exit codes of a command that fails. Scripts rely on them.
const (
	ExitFailed       = 1 // any failure without a code of its own, or several of different kinds
	ExitUsage        = 2 // the command line or the profile is wrong
	ExitNotFound     = 3 // what the command names does not exist
	ExitConflict     = 4 // it exists already, is in use, or is incompatible
	ExitNotConfirmed = 5 // a destructive command was not confirmed
)

type exitError struct {
	error
	code     int
	showHelp bool
}

func (e *exitError) Unwrap() error { return e.error }

// WithExit gives an error an exit code. It returns nil for nil.
func WithExit(code int, err error) error {
	if err == nil {
		return nil
	}
	return &exitError{error: err, code: code}
}

// Usagef returns the error for a mistake on the command line.
func Usagef(format string, args ...any) error {
	return &exitError{error: fmt.Errorf(format, args...), code: ExitUsage, showHelp: true}
}

// NotFoundf returns the error for something that does not exist.
func NotFoundf(format string, args ...any) error {
	return WithExit(ExitNotFound, fmt.Errorf(format, args...))
}

// report prints the error of a command, and returns the exit code.
func (c *Call) report(path string, err error) int {
	if err == nil {
		return 0
	}
	parts := splitJoined(err)
	exit := exitCode(parts[0])
	for _, part := range parts {
		if exitCode(part) != exit {
			exit = ExitFailed
		}
		interrupted := c.Context.Err() != nil && errors.Is(part, context.Canceled)
		if !interrupted && !errors.Is(part, syscall.EPIPE) {
			c.Errorf("%s: %s\n", path, tool.Message(c.withRegistryAddress(describe(part))))
		}
	}
	if e, ok := errors.AsType[*exitError](err); ok && e.showHelp {
		c.PrintHint(err)
		c.Errorf("See %s --help.\n", path)
	} else if c.Context.Err() == nil {
		c.PrintHint(withShortHint(withLoginHint(describe(parts[0]))))
	}
	return exit
}

// splitJoined returns the parts of the result of errors.Join, or else the error itself.
func splitJoined(err error) []error {
	joined, ok := err.(interface{ Unwrap() []error })
	// fmt.Errorf with several %w has the same method, and a text of its own.
	if !ok || len(joined.Unwrap()) == 0 || errors.Join(joined.Unwrap()...).Error() != err.Error() {
		return []error{err}
	}
	var parts []error
	for _, part := range joined.Unwrap() {
		parts = append(parts, splitJoined(part)...)
	}
	return parts
}

// describe gives an error that comes straight from the client the broker's message. An error
// that a command has wrapped keeps its text.
func describe(err error) error {
	switch e := err.(type) {
	case *client.ResourceError:
		return fmt.Errorf("%s: %w", e.Resource, tool.ClientError(e))
	case *adminconn.Error, *kerr.Error:
		return tool.ClientError(err)
	}
	return err
}

func exitCode(err error) int {
	if e, ok := errors.AsType[*exitError](err); ok {
		return e.code
	}
	if e, ok := errors.AsType[*registryclient.Error](err); ok {
		switch {
		case e.Code/100 == http.StatusNotFound: // a plain 404 means that the URL is wrong
			return ExitNotFound
		case e.Status == http.StatusConflict, e.Code == registryclient.CodeReferenced:
			return ExitConflict
		}
	}
	switch tool.CodeOf(tool.ClientError(err)) {
	case kafka.ErrUnknownTopicOrPartition, kafka.ErrGroupIDNotFound, kafka.ErrResourceNotFound:
		return ExitNotFound
	case kafka.ErrTopicAlreadyExists, kafka.ErrNonEmptyGroup, kafka.ErrGroupSubscribedToTopic:
		return ExitConflict
	}
	return ExitFailed
}

// withShortHint says what a profile lacks, and replaces the general hints that name one of Kafka's tools where a
// short command serves.
func withShortHint(err error) error {
	untrusted := strings.Contains(err.Error(), x509.UnknownAuthorityError{}.Error()) // the registry's client keeps only the text
	switch {
	case untrusted:
		return tool.WithHint(err, "profile create --ca FILE names the certificates to trust. Its keys are ssl.truststore.location and schema.registry.ssl.truststore.location.")
	case tool.HasOwnHint(err):
		return err
	}
	switch tool.CodeOf(tool.ClientError(err)) {
	case kafka.ErrUnknownTopicOrPartition:
		return tool.WithHint(err, "barnabas topic list lists the topics.")
	case kafka.ErrGroupIDNotFound:
		return tool.WithHint(err, "barnabas group list lists the groups.")
	case kafka.ErrNonEmptyGroup, kafka.ErrGroupSubscribedToTopic:
		return tool.WithHint(err, "Stop the group's consumers first; barnabas group describe lists them.")
	case kafka.ErrTopicAuthorizationFailed, kafka.ErrGroupAuthorizationFailed, kafka.ErrClusterAuthorizationFailed:
		return tool.WithHint(err, "Check which user the profile logs in as, and the ACLs of that user.")
	}
	return err
}
