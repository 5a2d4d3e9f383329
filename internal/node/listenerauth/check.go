package listenerauth

import (
	"errors"
	"log/slog"
	"time"

	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
)

// mechanismError is the failure to open one mechanism of a listener.
type mechanismError struct {
	mechanism string
	err       error
}

func (e *mechanismError) Error() string { return e.mechanism + ": " + e.err.Error() }
func (e *mechanismError) Unwrap() error { return e.err }

// Check runs the steps of Open, goes on after a failure, and returns all failures. Like Open, it
// reads stores, keytabs and key sets, and logs its warnings.
func Check(c *config.Broker, log *slog.Logger) (refusals []config.Refusal) {
	s := &Set{opts: Options{Config: c, Credentials: func(string) Metadata { return Metadata{Published: image.Empty, Newest: image.Empty} }, Now: time.Now, Log: log}}
	defer s.Close()
	for _, secured := range c.SecuredListeners() {
		l := &securedListener{Secured: secured, log: log}
		s.secured = append(s.secured, l)
		for _, step := range s.steps() {
			refusals = append(refusals, splitByMechanism(l.Name, step(l))...)
		}
	}
	return refusals
}

func splitByMechanism(listener string, err error) (refusals []config.Refusal) {
	parts := []error{err}
	if joined, ok := err.(interface{ Unwrap() []error }); ok && errors.As(err, new(*mechanismError)) {
		parts = joined.Unwrap()
	}
	for _, part := range parts {
		mechanism := ""
		if failed, ok := errors.AsType[*mechanismError](part); ok {
			mechanism = failed.mechanism
			part = failed.err
		}
		for _, r := range config.SplitRefusals(part) {
			refusals = append(refusals, config.Refusal{Listener: listener, Mechanism: mechanism, Err: r.Err})
		}
	}
	return refusals
}
