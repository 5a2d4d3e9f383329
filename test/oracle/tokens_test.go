package oracle

import (
	"bytes"
	"encoding/base64"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"barnabas/test/kit"
)

const plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required username=admin password=p user_admin=p user_a=p user_b=p user_c=p;"

var tokenProperties = []string{
	"listener.security.protocol.map=PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT", "sasl.enabled.mechanisms=PLAIN,SCRAM-SHA-512", "sasl.mechanism.inter.broker.protocol=PLAIN",
	"listener.name.plaintext.plain.sasl.jaas.config=" + plainModule, "delegation.token.secret.key=a key",
	"listener.name.plaintext.scram-sha-512.sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required;",
	"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:admin;User:ANONYMOUS",
}

func plainLogin(s *Session, user string) *Conn {
	c := s.Conn(user)
	c.Ask(&kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "PLAIN"})
	c.Ask(&kmsg.SASLAuthenticateRequest{Version: 2, SASLAuthBytes: []byte("\x00" + user + "\x00p")})
	return c
}

// hoursLeft makes a timestamp comparable between runs.
func hoursLeft(ms int64) string {
	if ms <= 0 {
		return fmt.Sprint(ms)
	}
	return fmt.Sprint(int(math.Round(time.Until(time.UnixMilli(ms)).Hours())), "h")
}

func createToken(c *Conn, owner string, maxLifetimeMs int64, renewers ...string) *kmsg.CreateDelegationTokenResponse {
	req := &kmsg.CreateDelegationTokenRequest{Version: 3, MaxLifetimeMillis: maxLifetimeMs, OwnerPrincipalType: new("User"), OwnerPrincipalName: &owner}
	for _, renewer := range renewers {
		kind, name, _ := strings.Cut(renewer, ":")
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: kind, PrincipalName: name})
	}
	c.step(fmt.Sprint("create for ", owner, maxLifetimeMs, renewers))
	r := c.Ask(req).(*kmsg.CreateDelegationTokenResponse)
	c.s.out.printf("error %d, owner %s:%s, requester %s:%s, times %s %s %s, id of %d, HMAC of %d", r.ErrorCode, r.PrincipalType, r.PrincipalName, r.TokenRequesterPrincipalType,
		r.TokenRequesterPrincipalName, hoursLeft(r.IssueTimestamp), hoursLeft(r.ExpiryTimestamp), hoursLeft(r.MaxTimestamp), len(r.TokenID), len(r.HMAC))
	return r
}

func describeTokens(c *Conn, owners []kmsg.DescribeDelegationTokenRequestOwner) []kmsg.DescribeDelegationTokenResponseTokenDetail {
	return c.Ask(&kmsg.DescribeDelegationTokenRequest{Version: 3, Owners: owners}).(*kmsg.DescribeDelegationTokenResponse).TokenDetails
}

func tokenSequence(s *Session) {
	const hour = 3_600_000
	admin := plainLogin(s, "admin")
	a := plainLogin(s, "a")
	b := plainLogin(s, "b")
	c := plainLogin(s, "c")
	own := createToken(a, "", -1, "User:b")
	given := createToken(admin, "a", 10*hour)
	short := createToken(a, "a", 1)
	createToken(a, "b", 0)
	createToken(a, "", 0, "Group:g")
	awaitApplied(func() bool {
		return len(describeTokens(admin, nil)) == 3 && time.Now().UnixMilli() > short.MaxTimestamp+1
	})
	type owners = []kmsg.DescribeDelegationTokenRequestOwner
	for _, user := range []*Conn{admin, a, b, c} {
		for i, filter := range []owners{nil, {}, {{PrincipalType: "User", PrincipalName: "b"}}, {{PrincipalType: "User", PrincipalName: "admin"}}} {
			user.step(fmt.Sprint("describe, filter ", i))
			var rows []string
			for _, d := range describeTokens(user, filter) {
				rows = append(rows, fmt.Sprint(d.PrincipalName, d.TokenRequesterPrincipalName, len(d.Renewers), hoursLeft(d.ExpiryTimestamp), hoursLeft(d.MaxTimestamp), bytes.Equal(d.HMAC, own.HMAC)))
			}
			slices.Sort(rows)
			s.out.printf("%q", rows)
		}
		for i, hmac := range [][]byte{own.HMAC, given.HMAC, short.HMAC, {1}} {
			for _, period := range []int64{-1, 2 * hour, 48 * hour} {
				user.step(fmt.Sprint("renew and expire token ", i, " after ", period))
				renewed := user.Ask(&kmsg.RenewDelegationTokenRequest{Version: 2, HMAC: hmac, RenewTimeMillis: period}).(*kmsg.RenewDelegationTokenResponse)
				expired := user.Ask(&kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: hmac, ExpiryPeriodMillis: max(period, hour)}).(*kmsg.ExpireDelegationTokenResponse)
				s.out.printf("error %d, %s; error %d, %s", renewed.ErrorCode, hoursLeft(renewed.ExpiryTimestamp), expired.ErrorCode, hoursLeft(expired.ExpiryTimestamp))
			}
		}
		// Apache Kafka shows the new expiry times only after a moment.
		marker := createToken(admin, "", 0)
		awaitApplied(func() bool { return len(describeTokens(admin, nil)) == 4 })
		admin.Ask(&kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: marker.HMAC, ExpiryPeriodMillis: -1})
		awaitApplied(func() bool { return len(describeTokens(admin, nil)) == 3 })
	}
	for _, user := range []*Conn{c, a} {
		for i, hmac := range [][]byte{own.HMAC, given.HMAC, short.HMAC} {
			user.step(fmt.Sprint("remove token ", i))
			r := user.Ask(&kmsg.ExpireDelegationTokenRequest{Version: 2, HMAC: hmac, ExpiryPeriodMillis: -1}).(*kmsg.ExpireDelegationTokenResponse)
			s.out.printf("error %d, %s", r.ErrorCode, hoursLeft(r.ExpiryTimestamp))
		}
	}
	awaitApplied(func() bool { return len(describeTokens(admin, nil)) == 0 })
}

var securityToolLines = []string{
	"configs --alter --user scram --add-config SCRAM-SHA-512=[iterations=5000,password=a,b=c]",
	"configs --alter --user other --add-config SCRAM-SHA-256=[password=p]",
	"configs --alter --user other --add-config SCRAM-SHA-256=[password=p],SCRAM-SHA-512=[password=p]",
	"configs --alter --user u --add-config producer_byte_rate=1e9,consumer_byte_rate=1e8,request_percentage=1000.5,controller_mutation_rate=700",
	"configs --alter --user v --add-config producer_byte_rate=1e9",
	"configs --alter --user-defaults --add-config producer_byte_rate=1e9,consumer_byte_rate=2e9",
	"configs --alter --entity-type users --entity-default --entity-type clients --entity-name c --add-config consumer_byte_rate=1",
	"configs --alter --user u --client-defaults --add-config consumer_byte_rate=2",
	"configs --alter --entity-type users --entity-name= --add-config consumer_byte_rate=2e9",
	"configs --alter --user v --delete-config request_percentage",
	"delegation-tokens --create --max-life-time-period -1 --renewer-principal User:b --renewer-principal User:c --owner-principal User:a",
	"delegation-tokens --renew --renew-time-period -1 --hmac AQ==",
	"delegation-tokens --expire --expiry-time-period -1 --hmac AQ==",
	"delegation-tokens --describe --owner-principal User:nobody",
	"configs --describe --entity-type users",
	"configs --describe --entity-type clients --entity-type users",
	"configs --describe --entity-type users --entity-name u --entity-type clients",
	"configs --describe --user nobody",
	"configs --describe --user scram --all",
	"delegation-tokens --describe --owner-principal User:b",
}

// compareSecurityTools runs Apache Kafka's tools, in one JVM, on its node and ours on ours.
func compareSecurityTools(t *testing.T, apache *kit.Apache, ours *kit.Barnabas, a, o *kit.Node) {
	login := filepath.Join(t.TempDir(), "client.properties")
	if err := os.WriteFile(login, []byte("security.protocol=SASL_PLAINTEXT\nsasl.mechanism=PLAIN\nsasl.jaas.config="+plainModule), 0o600); err != nil {
		t.Fatal(err)
	}
	var lines []string
	for _, line := range securityToolLines {
		tool, args, _ := strings.Cut(line, " ")
		lines = append(lines, fmt.Sprintf("%s --bootstrap-server %s --command-config %s %s", kit.ToolClass(tool), a.Address(), login, args))
	}
	out, err := apache.JavaFile(filepath.Join("testdata", "RunTools.java"), lines...)
	outputs := strings.Split(out.Stdout, "\x00")
	if err != nil || len(outputs) != len(lines)+1 {
		t.Fatalf("%v\n%s%s", err, out.Stdout, out.Stderr)
	}
	random := regexp.MustCompile(`[\w+/]{86}==|\d{4}-\d\d-\d\dT\d\d:\d\d|(?m)(^| : )[\w-]{22}( |$)`)
	for i, line := range securityToolLines {
		got, err := kit.Run(exec.Command(ours.Binary, append(strings.Fields(line), "--bootstrap-server", o.Address(), "--command-config", login)...))
		if text := fmt.Sprintf("%s\nexit %d", got.Stdout, got.Exit); err != nil || random.ReplaceAllString(text, "*") != random.ReplaceAllString(outputs[i], "*") {
			t.Errorf("%s: %v\nApache Kafka:\n%s\nours:\n%s\n%s", line, err, outputs[i], text, got.Stderr)
		}
	}
}

func TestTokensAndUsersEqualApachesAndSurviveATakeover(t *testing.T) {
	apache := installApache(t)
	ours := &kit.Barnabas{Binary: *prebuilt}
	if *prebuilt == "" {
		ours = buildBarnabas(t)
	}
	a := startNode(t, apache, tokenProperties...)
	o := startNode(t, ours, tokenProperties...)
	compare(t, sequence{name: "tokens", run: tokenSequence}, a, o, nil)
	compareSecurityTools(t, apache, ours, a, o)

	var token kmsg.DescribeDelegationTokenResponseTokenDetail
	if _, err := runSequence(a, sequence{name: "token", run: func(s *Session) { token = describeTokens(plainLogin(s, "admin"), nil)[0] }}); err != nil {
		t.Fatal(err)
	}
	checkOnlyBarnabasRevokes(t, a, o)
	for _, step := range []func() error{a.Stop, func() error { return a.Switch(ours) }, a.Start} {
		if err := step(); err != nil {
			t.Fatal(err)
		}
	}
	for _, auth := range []scram.Auth{{User: "scram", Pass: "a,b=c"}, {User: token.TokenID, Pass: base64.StdEncoding.EncodeToString(token.HMAC), IsToken: true}} {
		c, err := kgo.NewClient(kgo.SeedBrokers(a.Address()), kgo.SASL(auth.AsSha512Mechanism()))
		if err != nil {
			t.Fatal(err)
		}
		if _, err := c.Request(t.Context(), kmsg.NewPtrMetadataRequest()); err != nil {
			t.Errorf("%s after the takeover: %v", auth.User, err)
		}
		c.Close()
	}
}
