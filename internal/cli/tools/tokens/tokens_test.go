package tokens

import (
	"encoding/base64"
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"barnabas/internal/cli/tooltest"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestTokenFromCreationToRemoval(t *testing.T) {
	module := jaas.PlainModule + " required username=a password=p user_a=p;"
	n := testnode.Start(t, kafkatest.Config("listener.security.protocol.map", "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT"), kafkatest.Config("delegation.token.secret.key", "k"),
		kafkatest.Config("sasl.enabled.mechanisms", "PLAIN,SCRAM-SHA-256"), kafkatest.Config("listener.name.plaintext.plain.sasl.jaas.config", module))
	user := "sasl.mechanism=PLAIN\nsasl.jaas.config=" + module
	expect := func(login, line string, exit int, want string) string {
		t.Helper()
		file := catest.File(t, []byte("security.protocol=SASL_PLAINTEXT\n"+login))
		stdout, stderr, got := tooltest.Call(DelegationTokens, append([]string{"--bootstrap-server", n.Addr(), "--command-config", file}, strings.Fields(line)...)...)
		if got != exit || !strings.Contains(stdout+stderr, want) {
			t.Fatalf("%s: exit %d\n%s%s", line, got, stdout, stderr)
		}
		return stdout
	}
	var created token
	if err := json.Unmarshal([]byte(expect(user, "--create --max-life-time-period 60000 --owner-principal User:b --renewer-principal User:a -o json", 0, "")), &created); err != nil {
		t.Fatal(err)
	}
	if created.Owner != "User:b" || created.Requester != "User:a" || created.Max != created.Issued+60000 {
		t.Errorf("%+v", created)
	}
	hmac := base64.StdEncoding.EncodeToString(created.HMAC)
	expect(user, "--describe", 0, created.ID+" "+hmac+" User:b          User:a          [User:a]  ")
	expect(user, "--describe --owner-principal User:c", 0, "Total number of tokens : 0\n")
	expect(fmt.Sprintf("sasl.mechanism=SCRAM-SHA-256\nsasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=%q password=%q tokenauth=true;", created.ID, hmac),
		"--describe", 1, "and not with a token")
	expect(user, "--renew --renew-time-period -1 --hmac "+hmac, 0, "Completed renew operation. New expiry date : "+dateText(created.Max))
	expect(user, "--expire --expiry-time-period -1 --hmac "+hmac, 0, "Completed expire operation.")
	expect(user, "--describe -o json", 0, "[]")
	for line, want := range map[string]string{
		"--renew --renew-time-period 1 --hmac " + hmac:              "not found",
		"--create --describe":                                       "exactly one action",
		"--create":                                                  `Missing required argument "[max-life-time-period]"`,
		"--create --max-life-time-period x":                         "Cannot parse argument 'x'",
		"--create --max-life-time-period 1 --owner-principal b":     "principalType:principalName",
		"--create --max-life-time-period 1 --renewer-principal G:b": "principal",
		"--describe --hmac AA==":                                    `can't be used with option "[hmac]"`,
		"--expire --expiry-time-period 1 --hmac !":                  "not base64",
	} {
		expect(user, line, 1, want)
	}
}
