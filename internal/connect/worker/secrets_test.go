package worker

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
)

func (r *rig) awaitPin(connector, pin string) {
	r.Helper()
	testwait.Until(r.T, connector+" is opened with "+pin, func() bool {
		seen, _ := r.seen.Load(connector)
		return seen == pin
	})
}

func TestLiteralSecretsAreMaskedAndKept(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	r.distributed()
	follower := r.distributed().urls[0]
	const secrets = `"pin":"s3cr3t","url":"jdbc:postgresql://h/d?password=s3cr3t","x.sasl.jaas.config":"a s3cr3t ${env:B}"`
	all := r.expect(follower, `POST /connectors {"name":"a","config":{"connector.class":"Login",`+secrets+`}}`, "201 ", `"pin":"[hidden]"`)
	r.awaitPin("a", "s3cr3t")
	r.await(follower, "/connectors/a/tasks", `"pin":"[hidden]"`)
	for _, path := range []string{"/connectors?expand=info&expand=status", "/connectors/a", "/connectors/a/config", "/connectors/a/tasks"} {
		all += r.expect(follower, "GET "+path, "200 ", `"url":"[hidden]"`, `"x.sasl.jaas.config":"[hidden]"`)
	}
	all += r.expect(follower, `PUT /connector-plugins/Login/config/validate {"name":"b","connector.class":"Login",`+secrets+`}`, `{"name":"pin","value":"[hidden]"`)

	// GET, edit, PUT.
	edited := strings.Replace(r.expect(follower, "GET /connectors/a/config"), `200 {`, `{"port":2,`, 1)
	all += r.expect(follower, "PUT /connector-plugins/Login/config/validate "+edited, `"error_count":0`)
	r.seen.Clear()
	all += r.expect(follower, "PUT /connectors/a/config "+edited, "200 ", `"port":"2"`)
	r.awaitPin("a", "s3cr3t")
	r.seen.Clear()
	all += r.expect(follower, `PATCH /connectors/a/config {"pin":"[hidden]","port":3}`, "200 ", `"port":"3"`)
	r.awaitPin("a", "s3cr3t")

	all += r.expect(follower, `PUT /connectors/copy/config {"connector.class":"Login","pin":"[hidden]"}`, "400 ", "no stored secret")
	all += r.expect(follower, `PUT /connectors/a/config {"connector.class":"Open","pin":"[hidden]"}`, "400 ", "would show the secret in pin")
	all += r.expect(follower, `PATCH /connectors/a/config {"connector.class":"Open"}`, "400 ", "would show the secret in pin")
	all += r.expect(follower, `PUT /connector-plugins/Open/config/validate {"name":"a","connector.class":"Open","pin":"[hidden]"}`, "400 ")
	all += r.expect(follower, `PUT /connectors/plain/config {"connector.class":"Open","pin":"[hidden]"}`, "201 ")
	r.awaitPin("plain", "[hidden]")
	all += r.expect(follower, `PATCH /connectors/a/config {"pin":"other"}`, "200 ", `"pin":"[hidden]"`)
	r.awaitPin("a", "other")
	if strings.Contains(all+r.log.String(), "s3cr3t") {
		t.Errorf("a response or the log shows the secret:\n%s", all)
	}
}

func TestValuesOfProvidersAreNeverShown(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "secrets")
	if err := os.WriteFile(file, []byte("pin=s3cr3t\npattern=(s3cr3t\n"), 0o600); err != nil {
		t.Fatal(err)
	}
	r := newRig(t, testnode.Start(t).Addr())
	url := r.distributed("config.providers=file").urls[0]
	pin := `"${file:` + file + `:pin}"`
	all := r.expect(url, `PUT /connectors/a/config {"connector.class":"Login","pin":`+pin+`}`, "201 ", pin)
	r.awaitPin("a", "s3cr3t")
	all += r.expect(url, "GET /connectors/a/tasks", pin)
	for _, config := range []string{
		`"connector.class":"Login","port":` + pin,
		`"connector.class":"Login","value.converter":` + pin,
		`"connector.class":"Login","transforms":` + pin,
		`"connector.class":"Login","transforms":"t","transforms.t.type":` + pin,
		`"connector.class":"Login","producer.override.linger.ms":` + pin,
		`"connector.class":"FileStreamSink","topics.regex":"${file:` + file + `:pattern}"`,
	} {
		class := strings.Split(config, `"`)[3]
		got := r.expect(url, `PUT /connector-plugins/`+class+`/config/validate?warnings=true {"name":"b",`+config+`}`)
		all += got + r.expect(url, `PUT /connectors/b/config {`+config+`}`, "400 ")
		if strings.Contains(got, `"error_count":0`) {
			t.Errorf("%s is valid", config)
		}
	}
	all += r.expect(url, `PUT /connectors/b/config {"connector.class":`+pin+`}`, "400 ")
	for text := range strings.SplitSeq(all+r.log.String(), `","`) {
		if strings.Contains(text, "s3cr3t") {
			t.Errorf("a response or the log shows the secret: %s", text)
		}
	}
}
