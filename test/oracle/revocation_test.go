package oracle

import (
	"errors"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"barnabas/test/kit"
)

// deletedUser is what is left of a user that was deleted while it had a connection and a delegation token.
type deletedUser struct {
	t         *testing.T
	admin     *kadm.Client
	connected *kgo.Client
}

func clientOf(t *testing.T, n *kit.Node, login sasl.Mechanism) *kgo.Client {
	t.Helper()
	c, err := kgo.NewClient(kgo.SeedBrokers(n.Address()), kgo.SASL(login))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// useConnection sends a request on the client's connection to its seed, and logs in again only if that was closed.
func useConnection(t *testing.T, c *kgo.Client) error {
	_, err := c.SeedBrokers()[0].Request(t.Context(), kmsg.NewPtrMetadataRequest())
	return err
}

// deleteConnectedUser returns when the node refuses new logins of the user.
func deleteConnectedUser(t *testing.T, n *kit.Node) deletedUser {
	t.Helper()
	login := scram.Auth{User: "leaver", Pass: "p"}.AsSha512Mechanism()
	u := deletedUser{t: t, admin: kadm.NewClient(clientOf(t, n, plain.Auth{User: "admin", Pass: "p"}.AsMechanism())), connected: clientOf(t, n, login)}
	set, setErr := u.admin.AlterUserSCRAMs(t.Context(), nil, []kadm.UpsertSCRAM{{User: "leaver", Mechanism: kadm.ScramSha512, Iterations: 4096, Password: "p"}})
	awaitApplied(func() bool { return useConnection(t, u.connected) == nil })
	_, tokenErr := kadm.NewClient(u.connected).CreateDelegationToken(t.Context(), kadm.CreateDelegationToken{})
	deleted, deleteErr := u.admin.AlterUserSCRAMs(t.Context(), []kadm.DeleteSCRAM{{User: "leaver", Mechanism: kadm.ScramSha512}}, nil)
	if err := errors.Join(setErr, set.Error(), tokenErr, deleteErr, deleted.Error()); err != nil {
		t.Fatal(err)
	}
	awaitApplied(func() bool { return useConnection(t, clientOf(t, n, login)) != nil })
	return u
}

func (u deletedUser) countTokens() int {
	tokens, err := u.admin.DescribeDelegationTokens(u.t.Context(), kadm.Principal{Type: "User", Name: "leaver"})
	if err != nil {
		u.t.Fatal(err)
	}
	return len(tokens)
}

// checkOnlyBarnabasRevokes tests both sides of a deliberate difference, which no transcript can hold because it takes seconds.
func checkOnlyBarnabasRevokes(t *testing.T, apacheNode, ourNode *kit.Node) {
	apache := deleteConnectedUser(t, apacheNode)
	ours := deleteConnectedUser(t, ourNode)
	isRefused := func() bool { return errors.Is(useConnection(t, ours.connected), kerr.SaslAuthenticationFailed) }
	awaitApplied(isRefused)
	if refused, tokens := isRefused(), ours.countTokens(); !refused || tokens != 0 {
		t.Errorf("Barnabas: the deleted user has %d tokens, and is refused: %t", tokens, refused)
	}
	if tokens, err := apache.countTokens(), useConnection(t, apache.connected); tokens != 1 || err != nil {
		t.Errorf("Apache Kafka: the deleted user has %d tokens, and its connection gives %v", tokens, err)
	}
}
