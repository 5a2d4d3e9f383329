package worker

import (
	"strings"
	"testing"

	"barnabas/internal/testnode"
)

func TestRequestIsNotForwardedAThirdTime(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	r.distributed()
	follower := r.distributed().urls[0]
	r.expect(follower, `PUT /connectors/a/config?forward=true {"connector.class":"Login"}`, "201 ")
	if got, _ := r.call(follower, `PUT /connectors/b/config?forward=false {"connector.class":"Login"}`); !strings.HasPrefix(got, "409 ") {
		t.Errorf("got %s", got)
	}
}
