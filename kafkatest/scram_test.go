package kafkatest_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/kafkatest"
)

// withSCRAM offers SCRAM beside PLAIN, with which the users admin and bob can log in.
func withSCRAM(more ...kafkatest.Option) []kafkatest.Option {
	return append([]kafkatest.Option{
		kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512"),
		kafkatest.Config("connection.failed.authentication.delay.ms", "0"),
		kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", jaas.PlainModule+` required username=admin password=p user_admin=p user_bob=p;`),
	}, more...)
}

func loginAs(t *testing.T, addr, mechanism, options string) *kgo.Client {
	t.Helper()
	return securedClient(t, []string{addr}, map[string]string{
		"security.protocol": "SASL_PLAINTEXT", "sasl.mechanism": mechanism,
		"sasl.jaas.config": "org.apache.kafka.common.security.scram.ScramLoginModule required " + options + ";",
	})
}

// tryLogin sends one request to the node that the client was given.
func tryLogin(t *testing.T, c *kgo.Client) error {
	ctx := testwait.Context(t)
	_, err := c.SeedBrokers()[0].Request(ctx, kmsg.NewPtrMetadataRequest())
	return err
}

func TestSCRAMUsersAreCreatedChangedAndDeleted(t *testing.T) {
	t.Parallel()
	log := &testwait.Log{}
	n := kafkatest.Start(t, withSCRAM(logTo(log))...)
	admin := kadm.NewClient(loginAs(t, n.Addr(), "PLAIN", "username=admin password=p"))
	const user = "CN=alice,O=x"
	alter := func(d []kadm.DeleteSCRAM, u ...kadm.UpsertSCRAM) {
		t.Helper()
		altered, err := admin.AlterUserSCRAMs(t.Context(), d, u)
		noError(t, errors.Join(err, altered.Error()))
	}
	for _, m := range []kadm.ScramMechanism{kadm.ScramSha256, kadm.ScramSha512} {
		login := func(password string) error {
			return tryLogin(t, loginAs(t, n.Addr(), m.String(), fmt.Sprintf("username=%q password=%q", user, password)))
		}
		unknown := login("first-secret")
		alter(nil, kadm.UpsertSCRAM{User: user, Mechanism: m, Iterations: 4096, Password: "first-secret"})
		noError(t, login("first-secret"))
		alter(nil, kadm.UpsertSCRAM{User: user, Mechanism: m, Iterations: 5000, Password: "second-secret"})
		noError(t, n.Restart())
		noError(t, login("second-secret"))
		if wrong := login("first-secret"); !errors.Is(wrong, kerr.SaslAuthenticationFailed) || fmt.Sprint(wrong) != fmt.Sprint(unknown) {
			t.Errorf("a wrong password: %v\nan unknown user: %v", wrong, unknown)
		}
		described, err := admin.DescribeUserSCRAMs(t.Context())
		if got := described[user].CredInfos; err != nil || len(got) != 1 || got[0] != (kadm.CredInfo{Mechanism: m, Iterations: 5000}) {
			t.Errorf("described: %v, %v", described, err)
		}
		alter([]kadm.DeleteSCRAM{{User: user, Mechanism: m}})
		if err := login("second-secret"); !errors.Is(err, kerr.SaslAuthenticationFailed) {
			t.Errorf("a deleted user: %v", err)
		}
	}
	if strings.Contains(log.String(), "-secret") {
		t.Error(log.String())
	}
}
