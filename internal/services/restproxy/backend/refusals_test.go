package backend

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
)

func TestTheStatusSaysWhetherRepeatingARequestCanHelp(t *testing.T) {
	for _, c := range []struct {
		errs             []error
		refusal, failure int
	}{
		{errs: []error{nil}},
		{errs: []error{nil, client.ErrRecordTooLarge}, refusal: 400, failure: 400},
		{errs: []error{client.ErrTopicAuthorization}, refusal: 403, failure: 403},
		{errs: []error{kerr.NotEnoughReplicas}, refusal: 503, failure: 503},
		{errs: []error{client.ErrTimeout, client.ErrRecordTooLarge}, refusal: 400, failure: 503},
		{errs: []error{client.ErrRecordTooLarge, client.ErrTimeout}, refusal: 400, failure: 503},
	} {
		var o Outcome
		for _, err := range c.errs {
			o = o.With(err)
		}
		if o.Refusal() != c.refusal || o.Failure() != c.failure {
			t.Errorf("%v: got %d and %d", c.errs, o.Refusal(), o.Failure())
		}
	}
}
