package tool

import (
	"context"
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/cli/options"
	"barnabas/internal/protocol/kafka"
)

// UsageError is a mistake on the command line that is found after parsing.
type UsageError struct{ Text string }

func (e *UsageError) Error() string { return e.Text }

// ExecutionError is an error as Apache's tools print it that waited for an answer:
// with the name of its class.
type ExecutionError struct{ Err error }

func (e *ExecutionError) Error() string { return Exception(e.Err) + ": " + e.Err.Error() }
func (e *ExecutionError) Unwrap() error { return e.Err }

// ExceptionText returns an error as Java prints it, with its class. It is for standard
// output; see PrintError for standard error.
func ExceptionText(err error) string {
	if code, ok := errors.AsType[*kerr.Error](err); ok {
		err = CodeError(code.Code, nil)
	}
	return Exception(err) + ": " + err.Error()
}

// PlainError is an error for which Apache Kafka's tools print no Java class.
type PlainError struct{ text string }

func (p *PlainError) Error() string { return p.text }

func Plain(format string, args ...any) error { return &PlainError{fmt.Sprintf(format, args...)} }

// AsConfigError names an error of a client's properties as Apache's clients do.
func AsConfigError(err error) error {
	if err == nil {
		return nil
	}
	return &Failure{exception: "org.apache.kafka.common.config.ConfigException", text: err.Error()}
}

// Failure is an error as a user of Apache's tools knows it: a text, and the name
// of the Java class that scripts look for.
type Failure struct {
	exception, text string
}

func (f *Failure) Error() string { return f.text }

func IllegalArgument(format string, args ...any) error {
	return &Failure{exception: "java.lang.IllegalArgumentException", text: fmt.Sprintf(format, args...)}
}

// CodeError is the error of an answer; a nil error means there is none. Brokers
// send a text of their own with some errors.
func CodeError(code int16, message *string) error {
	if code == 0 {
		return nil
	}
	c := kafka.ErrorCode(code)
	text := c.String()
	if message != nil && *message != "" {
		text = *message
	} else if e := kerr.TypedErrorForCode(code); e != nil {
		text = e.Description
	}
	return CodeFailure(c, text)
}

// responseError is the error of an answer.
type responseError struct {
	*Failure
	code kafka.ErrorCode
}

func (e *responseError) Unwrap() error { return e.Failure }

func CodeFailure(code kafka.ErrorCode, text string) error {
	return &responseError{Failure: &Failure{exception: code.Exception(), text: text}, code: code}
}

// CodeOf is the code of an answer's error, kafka.ErrUnknownServerError for other
// errors.
func CodeOf(err error) kafka.ErrorCode {
	var answer *responseError
	switch {
	case err == nil:
		return kafka.ErrNone
	case errors.As(err, &answer):
		return answer.code
	}
	return kafka.ErrUnknownServerError
}

// Exception is the class name that goes with err.
func Exception(err error) string {
	if f, ok := errors.AsType[*Failure](err); ok {
		return f.exception
	}
	if mistake, ok := errors.AsType[*options.Error](err); ok {
		return mistake.Class
	}
	if errors.Is(err, context.DeadlineExceeded) {
		return kafka.ErrRequestTimedOut.Exception()
	}
	if k, ok := errors.AsType[*kerr.Error](err); ok {
		return kafka.ErrorCode(k.Code).Exception()
	}
	return "org.apache.kafka.common.KafkaException"
}

// NewFailure returns an error with a text and the Java class that Apache Kafka's tools
// report for it.
func NewFailure(exception, text string) error { return &Failure{exception: exception, text: text} }
