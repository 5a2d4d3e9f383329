package tool

import (
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/protocol/kafka"
)

func TestLoginThatFailsInTheClientKeepsItsCause(t *testing.T) {
	err := ClientError(fmt.Errorf("%w: its ticket expired; run kinit", kerr.SaslAuthenticationFailed))
	if CodeOf(err) != kafka.ErrSaslAuthenticationFailed || !strings.Contains(Message(err), "run kinit") {
		t.Errorf("got %v with the code %v", err, CodeOf(err))
	}
}
