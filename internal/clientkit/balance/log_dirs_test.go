package balance

import (
	"context"
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

type unreachable struct{ err error }

func (u unreachable) Request(context.Context, kmsg.Request) (kmsg.Response, error) { return nil, u.err }

// With the race detector this also checks that the lookup of one broker reads no result of another.
func TestEachBrokerGetsItsOwnLogDirsError(t *testing.T) {
	var s State
	errs := map[int32]error{}
	for id := range int32(8) {
		s.AddBroker(Broker{ID: id, Live: true})
		errs[id] = errors.New("unreachable")
	}
	s.ReadLogDirs(t.Context(), func(id int32) kmsg.Requestor { return unreachable{errs[id]} })
	for id, want := range errs {
		if got := s.Broker(id).DirsErr; !errors.Is(got, want) {
			t.Errorf("broker %d has the error %v of another", id, got)
		}
	}
}
