package adminops

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/protocol/adminconn"
)

// FirstCause returns the error of the first resource that failed in a call of client.Admin,
// without the resource's name. It returns nil and the error of a whole call unchanged.
func FirstCause(err error) error {
	if resource, ok := errors.AsType[*client.ResourceError](err); ok {
		return resource.Err
	}
	return err
}

// Refusal is the error of a check that is made without the cluster. Its text is complete, and it
// wraps the Kafka error code that is nearest in meaning, which decides a status or an exit code.
type Refusal struct{ cause adminconn.Error }

// Refuse returns a Refusal.
func Refuse(code *kerr.Error, format string, args ...any) error {
	return &Refusal{cause: adminconn.Error{Err: code, Message: fmt.Sprintf(format, args...)}}
}

func (r *Refusal) Error() string { return r.cause.Message }

func (r *Refusal) Unwrap() error { return &r.cause }
