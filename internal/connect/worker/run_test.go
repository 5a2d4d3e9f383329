package worker

import (
	"context"
	"crypto/ecdsa"
	"crypto/elliptic"
	"crypto/rand"
	"crypto/x509"
	"encoding/pem"
	"errors"
	"log/slog"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
	"barnabas/internal/testnode"
)

func writeFile(t *testing.T, dir, name, text string) string {
	t.Helper()
	path := filepath.Join(dir, name)
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func (r *rig) awaitFile(path, want string) {
	r.Helper()
	testwait.Until(r.T, path+" holds "+want, func() bool {
		got, _ := os.ReadFile(path)
		return string(got) == want
	})
}

func TestWrongPropertiesAreNamed(t *testing.T) {
	t.Parallel()
	node := testnode.Start(t)
	for line, want := range map[string]string{
		"bootstrap.servers=":                            "bootstrap.servers is required",
		"group.id=":                                     "group.id is required",
		"status.storage.topic=":                         "status.storage.topic is required",
		"status.storage.topic=c":                        "three different topics",
		"key.converter=":                                "key.converter",
		"value.converter=com.example.Missing":           "com.example.Missing",
		"offset.storage.partitions=0":                   "offset.storage.partitions must be positive",
		"heartbeat.interval.ms=10000":                   "less than session.timeout.ms",
		"connect.protocol=lazy":                         "connect.protocol",
		"exactly.once.source.support=true":              "exactly.once.source.support",
		"inter.worker.signature.algorithm=HmacNone":     "HmacNone",
		"security.protocol=TLS":                         "security.protocol",
		"rest.extension.classes=com.example.Login":      "rest.extension.classes is not supported",
		"config.providers=vault":                        "config provider vault",
		"listeners=127.0.0.1:0":                         "must be http://HOST:PORT",
		"listeners=https://127.0.0.1:0":                 "ssl.keystore.location",
		"listeners=http://" + node.Addr():               "address already in use",
		"admin.listeners=http://" + node.Addr():         "admin.listeners: ",
		"rest.advertised.listener=https":                "rest.advertised.listener",
		"response.http.headers.config=remove X-Frame:a": "the action must be",
	} {
		if _, err := newRig(t, node.Addr()).tryDistributed(line); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s gives %v, want %s", line, err, want)
		}
	}
}

func TestPropertiesWithoutEffectAreNamed(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	url := r.distributed("plugin.path=/opt", "worker.unsync.backoff.ms=1", "config.storage.partitions=2", "offset.storage.file.filename=f",
		"ssl.client.auth=required", "sasl.mechanism=PLAIN", "status.storage.segment.ms=70000", "request.timeout.ms=20000", "topic.tracking.enable=false").urls[0]
	want := "keys=config.storage.partitions,offset.storage.file.filename,plugin.path,sasl.mechanism,ssl.client.auth,worker.unsync.backoff.ms\n"
	r.log.Await(t, want)
	r.expect(url, "GET /connectors/a/topics", "403 ")
	r.expect(url, `PUT /connector-plugins/Login/config/validate?warnings=true {"name":"a","connector.class":"Login","pool.size":1}`, "pool.size has no effect")
	r.expect(url, "GET /openapi.json", `"/connectors/{connector}/offsets"`, `"/admin/loggers"`)
	r.expect(url, "GET /connector-plugins", `{"class":"test.Login","type":"source","version":"1.2"}`)
}

func TestAdvertisedURL(t *testing.T) {
	for _, c := range []struct{ properties, listener, want string }{
		{"", "127.0.0.1:8083", "http://127.0.0.1:7/"},
		{"rest.advertised.host.name=localhost", "127.0.0.1:8083", "http://localhost:7/"},
		{"rest.advertised.host.name=w1.example\nrest.advertised.port=80", ":8083", "http://w1.example:80/"},
		{"listeners=HTTP://[::1]:0", "[::1]:0", "http://[::1]:7/"},
		{"listeners=http://0.0.0.0:9\nrest.advertised.host.name=fd00::1", "0.0.0.0:9", "http://[fd00::1]:7/"},
	} {
		s := httpd.NewSettings(newRig(t, "").properties("listeners=", c.properties))
		l := readListeners(s, slog.New(slog.DiscardHandler))
		got, err := l.advertised([]string{"http://127.0.0.1:7"})
		if err != nil || got != c.want || l.main.Listeners[0].Address != c.listener {
			t.Errorf("%q: listens on %v and advertises %s (%v)", c.properties, l.main.Listeners, got, err)
		}
	}
}

func TestAdminListenersLoggersAndHeaders(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	first := r.distributed("admin.listeners=http://127.0.0.1:0", `response.http.headers.config=add X-A: 1, "set Cache-Control: no-cache, no-store", addDate Expires: 5`)
	main := first.urls[0]
	admin := first.urls[1]
	r.expect(main, "GET /admin/loggers", "404 ")
	r.expect(admin, "GET /connectors", "404 ")
	if _, h := r.call(main, "GET /"); h.Get("X-A") != "1" || h.Get("Cache-Control") != "no-cache, no-store" || !strings.HasSuffix(h.Get("Expires"), "GMT") {
		t.Errorf("the headers are %v", h)
	}

	if response, _ := r.call(admin, "GET /admin/loggers"); !strings.Contains(response, "barnabas.connect.task") || strings.Contains(response, "barnabas.node") {
		t.Errorf("the loggers are %s", response)
	}
	r.expect(admin, "GET /admin/loggers/barnabas.node", "404 ")
	r.expect(admin, `PUT /admin/loggers/barnabas.connect {"level":"warn"}`, `"barnabas.connect.herder","barnabas.connect.rest","barnabas.connect.task"]`)
	r.expect(main, "GET /quiet")
	r.expect(admin, `PUT /admin/loggers/barnabas.connect.rest {"level":"INFO"}`, `200 ["barnabas.connect.rest"]`)
	r.expect(main, "GET /loud")
	r.log.Await(t, "path=/loud")
	if strings.Contains(r.log.String(), "path=/quiet") {
		t.Error("the level WARN has no effect")
	}
	r.expect(admin, `PUT /admin/loggers/io.debezium {"level":"DEBUG"}`, "200 ")
	r.log.Await(t, "logger=io.debezium")

	r.expect(r.distributed("admin.listeners=").urls[0], "GET /admin/loggers", "404 ")
	r.expect(r.distributed().urls[0], `PUT /admin/loggers/ROOT?scope=cluster {"level":"ERROR"}`, "204 ")
	r.await(admin, "/admin/loggers/barnabas.connect.task", `"level":"ERROR"`)
}

// selfSigned writes a PEM key store and trust store for a name that is not the listeners'.
func selfSigned(t *testing.T) (keyStore, trustStore string) {
	key, err := ecdsa.GenerateKey(elliptic.P256(), rand.Reader)
	if err != nil {
		t.Fatal(err)
	}
	template := &x509.Certificate{DNSNames: []string{"worker.example"}, NotBefore: time.Now().Add(-time.Hour), NotAfter: time.Now().Add(time.Hour)}
	der, certificateErr := x509.CreateCertificate(rand.Reader, template, template, key.Public(), key)
	keyDER, keyErr := x509.MarshalPKCS8PrivateKey(key)
	if err := errors.Join(certificateErr, keyErr); err != nil {
		t.Fatal(err)
	}
	dir := t.TempDir()
	certificate := string(pem.EncodeToMemory(&pem.Block{Type: "CERTIFICATE", Bytes: der}))
	return writeFile(t, dir, "key.pem", string(pem.EncodeToMemory(&pem.Block{Type: "PRIVATE KEY", Bytes: keyDER}))+certificate), writeFile(t, dir, "trust.pem", certificate)
}

func TestForwardingWithMutualTLS(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	keyStore, trustStore := selfSigned(t)
	tls := func(prefix string, lines ...string) string {
		lines = append(lines, "ssl.keystore.location="+keyStore, "ssl.truststore.location="+trustStore, "ssl.client.auth=required")
		return "listeners=https://127.0.0.1:0\n" + prefix + strings.Join(lines, "\n"+prefix)
	}
	leader := r.distributed(tls("", rest.HostCheckKey+"=")).urls[0]
	lenient := r.distributed(tls("listeners.https.", rest.HostCheckKey+"=")).urls[0]
	strict := r.distributed(tls("")).urls[0]
	if strings.Contains(r.log.String(), "no effect") {
		t.Error("a TLS property is reported as having no effect")
	}

	ssl := map[string]string{"ssl.truststore.location": trustStore, rest.HostCheckKey: ""}
	useClient := func() {
		var err error
		r.client, err = rest.NewClient(ssl)
		if err != nil {
			t.Fatal(err)
		}
	}
	useClient()
	if got, _ := r.call(leader, "GET /"); strings.HasPrefix(got, "200 ") {
		t.Error("a client without a certificate was served")
	}
	ssl["ssl.keystore.location"] = keyStore
	useClient()
	const create = `POST /connectors {"name":"a","config":{"connector.class":"Login"},"initial_state":"STOPPED"}`
	r.expect(strict, create, "503 ", "could not be forwarded to the worker at "+leader, "certificate")
	if got, _ := r.call(lenient, strings.Replace(create, "/connectors", "/connectors?forward=false", 1)); !strings.HasPrefix(got, "409 ") {
		t.Errorf("a request that has had its two hops gives %s", got)
	}
	r.expect(lenient, create, "201 ")
	_, ssl["ssl.truststore.location"] = selfSigned(t)
	useClient()
	r.expect(leader, "GET /", "certificate")
}

func TestStandaloneResumesFromItsFile(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t, testnode.AutoCreateTopics()).Addr())
	dir := t.TempDir()
	start := func(files ...string) (running, error) {
		p := r.properties("offset.storage.file.filename=" + filepath.Join(dir, "offsets"))
		return r.launch(func(ctx context.Context, env httpd.Environment) error {
			return RunStandalone(ctx, r.plugins(), p, files, env)
		})
	}
	out := filepath.Join(dir, "out")
	source := writeFile(t, dir, "source.properties", "name=source\nconnector.class=FileStreamSource\ntopic=t\nfile="+filepath.Join(dir, "in"))
	sink := writeFile(t, dir, "sink.json", `{"name":"sink","config":{"connector.class":"FileStreamSink","topics":"t","file":"`+out+`"}}`)
	for _, text := range []string{"one\n", "one\ntwo\n"} {
		writeFile(t, dir, "in", text)
		w, err := start(source, sink)
		if err != nil {
			t.Fatal(err)
		}
		r.awaitFile(out, text)
		r.expect(w.urls[0], "GET /connectors", `["sink","source"]`)
		if err := w.stop(); err != nil {
			t.Fatal(err)
		}
	}
	invalid := writeFile(t, dir, "invalid.properties", "name=x\nconnector.class=FileStreamSource")
	for want, files := range map[string][]string{"invalid.properties: ": {source, invalid}, "both describe": {sink, sink}, "no such file": {out + "x"}} {
		if _, err := start(files...); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v gives %v, want %s", files, err, want)
		}
	}
}

func TestWorkerWithoutClusterIsStartingAndStops(t *testing.T) {
	t.Parallel()
	silent, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = silent.Close() }()
	r := newRig(t, silent.Addr().String())
	w, err := r.launch(func(ctx context.Context, env httpd.Environment) error {
		env.Listening = env.Ready
		return RunDistributed(ctx, r.plugins(), r.properties(groupProperties), env)
	})
	if err != nil {
		t.Fatal(err)
	}
	r.expect(w.urls[0], "GET /health", `503 {"status":"starting"`)
	r.expect(w.urls[0], "GET /readyz", "503 ")
	r.expect(w.urls[0], "GET /connector-plugins", "200 ")
}

func TestEmbeddedWorkersShareAProcess(t *testing.T) {
	t.Parallel()
	r := newRig(t, testnode.Start(t).Addr())
	for _, name := range []string{"a", "b"} {
		p := r.properties(groupProperties, "group.id="+name, "config.storage.topic=c"+name, "status.storage.topic=s"+name)
		delete(p, "listeners")
		log := slog.New(slog.NewTextHandler(&r.log, nil))
		s := httpd.NewSettings(p)
		w := readWorker(s, p, r.plugins(), mode{distributed: true}, httpd.Environment{Log: log})
		if err := s.Finish(log); err != nil {
			t.Fatal(err)
		}
		if err := w.join("http://127.0.0.1:0/", nil); err != nil {
			t.Fatal(err)
		}
		done := make(chan error)
		go func() { done <- w.Run(t.Context()) }()
		t.Cleanup(func() {
			if err := <-done; err != nil {
				t.Error(err)
			}
		})
		if _, err := w.Herder.Create(t.Context(), name, map[string]string{"name": name, "connector.class": "Login", "pin": name}, herder.Running); err != nil {
			t.Fatal(err)
		}
		r.awaitPin(name, name)
	}
}
