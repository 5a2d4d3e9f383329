package compat

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"
	"github.com/twmb/franz-go/pkg/sasl"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// secretSearch fails a test if a text has a secret, as it is or in one of Go's usual encodings.
type secretSearch struct {
	t       *testing.T
	secrets []string
}

func (s secretSearch) in(where, text string) {
	s.t.Helper()
	if text == "" {
		s.t.Errorf("%s is empty", where)
	}
	for _, secret := range s.secrets {
		b := []byte(secret)
		for _, form := range []string{secret, fmt.Sprintf("%x", b), strings.Trim(fmt.Sprintf("%d", b), "[]"), base64.RawStdEncoding.EncodeToString(b[:len(b)/3*3])} {
			if at := strings.Index(text, form); at >= 0 {
				s.t.Errorf("%s shows a secret: %q", where, text[max(0, at-200):min(len(text), at+100)])
			}
		}
	}
}

func (s secretSearch) inResponse(where string, response any, err error) {
	s.t.Helper()
	text, marshalErr := json.Marshal(response)
	must(s.t, marshalErr)
	s.in(where, fmt.Sprint(string(text), err))
}

// TestSecureNodeShowsNoSecret plants secrets in a node's file, its command line, its dynamic
// configuration and in logins. It searches everything that the node prints or returns.
func TestSecureNodeShowsNoSecret(t *testing.T) {
	t.Setenv("BARNABAS_LOG_LEVEL", "debug")
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	must(t, err)
	// The script adds an --override to the command line of the server.
	wrapper := filepath.Join(t.TempDir(), "barnabas")
	must(t, os.WriteFile(wrapper, fmt.Appendf(nil, "#!/bin/sh\n[ $1 != server ] || set -- \"$@\" --override ssl.key.password=%s\nexec '%s' \"$@\"\n",
		kit.KeyPassword, barnabas.Binary), 0o700))
	n := startSecureNode(t, &kit.Barnabas{Binary: wrapper}, func(n *secureNode) {
		ports, err := kit.FreePorts(1)
		must(t, err, n.AddProperties("misspelled.keystore.password=planted-unknown", "listener.name.absent.ssl.key.password=planted-unused"))
		n.Admin = fmt.Sprint("127.0.0.1:", ports[0])
	})
	_, hmac := n.createToken(t)
	signature := func(jwt string) string { return jwt[strings.LastIndex(jwt, ".")+1:] }
	search := secretSearch{t: t, secrets: []string{"planted-", kit.StorePassword, kit.KeyPassword, hmac, signature(n.jwt), signature(n.forgedJWT)}}

	for _, l := range n.logins(t, "secrets") {
		err := n.franzGo(t, l)
		n.checkOutcome(t, l, err)
		search.in("the outcome of "+l.Topic, fmt.Sprint(err))
	}
	n.sendMalformedLogins(t, search)
	n.alterSecrets(t, search)
	for _, path := range []string{"/", "/metrics", "/livez", "/readyz", "/loglevel", "/topics/why?topic=secure-secrets-PLAIN", "/groups/why?group=g",
		"/debug/pprof/cmdline", "/debug/pprof/goroutine?debug=2", "/debug/pprof/heap?debug=1"} {
		resp, err := http.Get("http://" + n.Admin + path)
		must(t, err)
		body, err := io.ReadAll(resp.Body)
		must(t, err, resp.Body.Close())
		search.in(path, string(body))
	}
	must(t, n.Stop())
	log, err := os.ReadFile(n.LogFile())
	must(t, err)
	if !strings.Contains(string(log), "level=DEBUG") {
		t.Error("the log has no line at DEBUG")
	}
	search.in("the log", string(log))
	n.startWithBadSettings(t, barnabas, search)
}

// sendMalformedLogins sends messages that have a secret where the mechanism expects something else.
func (n *secureNode) sendMalformedLogins(t *testing.T, search secretSearch) {
	for _, mechanism := range []string{"PLAIN", "SCRAM-SHA-256", "OAUTHBEARER"} {
		for _, message := range []string{plainPassword, "alice\x00" + plainPassword, "\x00alice\x00" + plainPassword + "\x00", "n,,n=alice,p=" + scramPassword,
			n.jwt, "n,,\x01auth=Basic " + n.jwt + "\x01\x01", "n,,\x01auth=Bearer " + n.jwt + ".x\x01\x01", "n,a=bob,\x01auth=Bearer " + n.jwt + "\x01\x01"} {
			config, err := n.stores.TLS("")
			must(t, err)
			cl, err := kgo.NewClient(kgo.SeedBrokers(n.sasl), kgo.DialTLSConfig(config), kgo.SASL(rawLogin{name: mechanism, message: message}))
			must(t, err)
			err = cl.Ping(t.Context())
			if err == nil {
				t.Errorf("%s accepts %q", mechanism, message)
			}
			cl.Close()
			search.in("a refusal by "+mechanism, fmt.Sprint(err))
		}
	}
}

// alterSecrets makes valid and invalid dynamic changes, and reads the configuration back.
func (n *secureNode) alterSecrets(t *testing.T, search secretSearch) {
	accepted := 0
	for _, lines := range [][]string{
		{"listener.name.ssl.ssl.keystore.location=" + n.stores.File("node.jks"), "listener.name.ssl.ssl.keystore.password=" + kit.StorePassword, "listener.name.ssl.ssl.key.password=" + kit.KeyPassword},
		{"listener.name.ssl.ssl.keystore.password=planted-dynamic"},
		{"listener.name.ssl.ssl.key.password=planted-dynamic"},
		{"listener.name.ssl.ssl.keystore.key=planted-dynamic"},
		{"ssl.truststore.password=planted-dynamic"},
		{"custom.password=planted-dynamic"},
		{"listener.name.sasl.plain.sasl.jaas.config=" + kit.PlainModule + ` required user_alice="planted-dynamic`},
		{"delegation.token.secret.key=planted-dynamic"},
	} {
		var changes []kadm.AlterConfig
		for _, line := range lines {
			key, value, _ := strings.Cut(line, "=")
			changes = append(changes, kadm.AlterConfig{Name: key, Value: &value})
		}
		for _, brokers := range [][]int32{{n.ID}, nil} {
			results, err := n.admin.AlterBrokerConfigs(t.Context(), changes, brokers...)
			must(t, err)
			search.inResponse("the change of "+changes[0].Name, results, results[0].Err)
			if results[0].Err == nil {
				accepted++
			}
		}
	}
	if accepted == 0 {
		t.Error("no dynamic password was stored")
	}
	for _, address := range []string{n.Address(), n.ControllerAddress()} {
		cl, err := kgo.NewClient(n.franzOptions(t, login{Address: address, Secret: "node"})...)
		must(t, err)
		t.Cleanup(cl.Close)
		req := kmsg.NewPtrDescribeConfigsRequest()
		req.IncludeSynonyms, req.IncludeDocumentation = true, true
		req.Resources = []kmsg.DescribeConfigsRequestResource{{ResourceType: kmsg.ConfigResourceTypeBroker, ResourceName: "1"}, {ResourceType: kmsg.ConfigResourceTypeBroker}}
		resp, err := req.RequestWith(t.Context(), cl.SeedBrokers()[0])
		must(t, err)
		if len(resp.Resources[0].Configs) == 0 {
			t.Errorf("DescribeConfigs: %+v", resp)
		}
		search.inResponse("DescribeConfigs", resp, nil)
	}
}

// startWithBadSettings searches what the server prints when it refuses a configuration.
func (n *secureNode) startWithBadSettings(t *testing.T, barnabas *kit.Barnabas, search secretSearch) {
	const jaas = "listener.name.sasl.plain.sasl.jaas.config="
	const url = "https://user:planted-bad@127.0.0.1:1/keys"
	jaasFile := filepath.Join(t.TempDir(), "jaas.conf")
	must(t, os.WriteFile(jaasFile, []byte("KafkaServer { "+kit.PlainModule+` required user_a="x" "planted-bad" }`), 0o600))
	for _, setting := range []string{
		"ssl.keystore.password=planted-bad", "ssl.key.password=planted-bad", "ssl.truststore.password=planted-bad", "ssl.keystore.key=planted-bad",
		jaas + kit.PlainModule + ` required user_a="planted-bad`, jaas + kit.PlainModule + ` required user_a=x planted-bad;`,
		jaas + kit.PlainModule + ` user_a="planted-bad";`, jaas + `com.example.Module required password="planted-bad";`, jaas + `password="planted-bad";`,
		"barnabas.jaas.file=" + jaasFile + "\n" + jaas, "sasl.oauthbearer.jwks.endpoint.url=" + url,
		"ssl.keystore.password:planted-bad",
	} {
		args := []string{"server", n.Properties(), "--override", "barnabas.admin.listener=none"}
		for line := range strings.SplitSeq(setting, "\n") {
			args = append(args, "--override", line)
		}
		out, err := kit.Run(exec.CommandContext(testwait.Context(t), barnabas.Binary, args...))
		must(t, err)
		if out.Exit <= 0 {
			t.Errorf("the node starts with %s", setting)
		}
		search.in("the start with "+setting, out.Stdout+out.Stderr)
	}
	for _, user := range []string{"SCRAM-SHA-256=[name=a,password=planted-bad]", "SCRAM-SHA-1=[name=a,password=planted-bad]", "SCRAM-SHA-256=[name=a,password=planted-bad",
		"SCRAM-SHA-256=[password=planted-bad]", "SCRAM-SHA-256=[name=a,password=x,planted-bad]", "SCRAM-SHA-256=[name=a,saltedpassword=planted-bad,salt=AA==]"} {
		fresh, err := kit.PrepareNode(barnabas, t.TempDir())
		must(t, err)
		out, err := barnabas.Tool("storage", "format", "-t", kit.ClusterID, "-c", fresh.Properties(), "--standalone", "--add-scram", user)
		must(t, err)
		search.in("the format with "+user, out.Stdout+out.Stderr)
	}
}

// rawLogin is a SASL mechanism that sends the same message in every step.
type rawLogin struct{ name, message string }

func (r rawLogin) Name() string { return r.name }

func (r rawLogin) Authenticate(context.Context, string) (sasl.Session, []byte, error) {
	return r, []byte(r.message), nil
}

func (r rawLogin) Challenge([]byte) (bool, []byte, error) { return false, []byte(r.message), nil }
