package console

import (
	"strings"
	"testing"

	"barnabas/internal/httpd"
)

func TestALargeTokenIsNamedAsThePossibleCause(t *testing.T) {
	t.Parallel()
	unchecked := httpd.Errorf(503, "timeout")
	rejected := httpd.Errorf(401, "rejected")
	for _, test := range []struct {
		size    int
		failure error
		want    string
	}{
		{1000, unchecked, ""}, {20000, rejected, ""}, {20000, unchecked, "20000 bytes, which may exceed the brokers' sasl.server.max.receive.size"},
		{70000, unchecked, "at most 65536"}, {70000, rejected, "at most 65536"},
	} {
		user, err := credentials{Token: strings.Repeat("x", test.size)}.login(tokenMechanism)
		if err != nil {
			t.Fatal(err)
		}
		got := explainLargeToken(user.tokenBytes(t.Context()), test.failure)
		if (got == nil) != (test.want == "") || (got != nil && !strings.Contains(got.Error(), test.want)) {
			t.Errorf("%d bytes and %v: %v", test.size, test.failure, got)
		}
	}
}
