package access

import (
	"errors"
	"net"
	"testing"

	"barnabas/internal/testnode/secured"
)

func TestCredentialsAreCheckedWhileTheBootstrapServerIsDown(t *testing.T) {
	t.Parallel()
	brokers := Brokers{Connection: secured.Start(t).Login("root"), Mechanism: "SCRAM-SHA-512"}
	check := brokers.Check()
	if _, err := check(t.Context(), Credentials{User: "root", Secret: secured.Password("root")}); err != nil {
		t.Fatal(err)
	}
	down, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = down.Close() })
	brokers.Connection["bootstrap.servers"] = down.Addr().String()
	if _, err := check(t.Context(), Credentials{User: "root", Secret: "former"}); !errors.Is(err, ErrRejected) {
		t.Errorf("a former password: %v", err)
	}
}
