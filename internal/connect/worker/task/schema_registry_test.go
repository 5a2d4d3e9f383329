package task

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/connect"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode/secured"
	"barnabas/serde"
)

const avroConverter = "io.confluent.connect.avro.AvroConverter"

// fakeRegistry gives every schema the id 1, and remembers the user that it has last accepted.
type fakeRegistry struct {
	*httptest.Server
	caller atomic.Value
	// refuses has the user that gets status 403, or "*".
	refuses atomic.Value
}

func startRegistry(t *testing.T) *fakeRegistry {
	f := new(fakeRegistry)
	f.Server = httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		user, password, _ := r.BasicAuth()
		if refused := f.refuses.Load(); refused == user || refused == "*" || (user != "" && password != secured.Password(user)) {
			w.WriteHeader(http.StatusForbidden)
			return
		}
		f.caller.Store(user + "/" + r.Header.Get(access.OnBehalfOf))
		_, _ = io.WriteString(w, `{"id":1,"schema":"\"string\""}`)
	}))
	t.Cleanup(f.Close)
	return f
}

// callerOf returns the user, and the user on whose behalf, the value converter of a connector registers a schema.
func (f *fakeRegistry) callerOf(w *ownedWorld, config map[string]string) any {
	c, err := w.runner.usable(config)
	must(w.t, err)
	defer func() { must(w.t, c.Close()) }()
	f.caller.Store("nobody")
	_, err = c.Value.Instance.Append(&serde.Site{Topic: "data"}, []byte{}, connect.StringValue("a"))
	must(w.t, err)
	return f.caller.Load()
}

func TestConvertersInheritTheWorkersRegistry(t *testing.T) {
	own := startRegistry(t)
	other := startRegistry(t)
	w := newOwnedWorld(t, "schema.registry.url="+own.URL, "value.converter="+avroConverter, "value.converter.basic.auth.user.info=worker:worker-secret")
	const named, url, login = "value.converter=" + avroConverter, "value.converter.schema.registry.url=", "value.converter.basic.auth.user.info="
	const owner = "barnabas.owner=shop"
	const inherit = "value.converter.basic.auth.credentials.source=SASL_INHERIT"
	override := "producer.override.sasl.jaas.config=" + w.kafka.Login("bank")[jaasKey]
	for _, row := range []struct {
		keys     []string
		registry *fakeRegistry
		want     string
	}{
		{[]string{named}, own, "worker/"},
		{[]string{named, url + own.URL + "/"}, own, "worker/"},
		{[]string{named, url + other.URL}, other, "/"},
		{[]string{named, login + "bank:bank-secret"}, own, "bank/"},
		{[]string{owner}, own, "owners/shop"},
		{[]string{owner, named}, own, "owners/shop"},
		{[]string{"barnabas.owner=CN=a b", named}, own, "owners/CN=a%20b"},
		{[]string{owner, named, url + own.URL}, own, "owners/shop"},
		{[]string{owner, named, url + other.URL}, other, "/"},
		{[]string{owner, named, url + other.URL + "," + own.URL}, other, "/"},
		{[]string{owner, named, url + own.URL + "/other"}, own, "/"},
		{[]string{owner, named, login + "shop:shop-secret"}, own, "shop/"},
		{[]string{owner, "value.converter=BinaryData", "value.converter.delegate.converter.type=" + avroConverter}, own, "owners/shop"},
		{[]string{named, inherit}, own, "worker/"},
		{[]string{named, inherit, url + other.URL}, other, "/"},
		{[]string{override, named, inherit}, own, "bank/"},
		{[]string{owner, named, inherit}, own, "owners/shop"},
		{[]string{owner, named, "value.converter.schema.registry.basic.auth.credentials.source=SASL_INHERIT"}, own, "owners/shop"},
		{[]string{owner, named, inherit, url + other.URL}, other, "/"},
		{[]string{override}, own, "bank/"},
		{[]string{override, named}, own, "bank/"},
		{[]string{override, named, url + other.URL, login + "worker:worker-secret"}, other, "bank/"},
		{[]string{override, named, url + other.URL}, other, "/"},
		{[]string{override, named, login + "shop:shop-secret"}, own, "shop/"},
		{[]string{override, named, "producer.override.bootstrap.servers=localhost:1"}, own, "worker/"},
		{[]string{strings.Replace(override, "producer", "consumer", 1), named}, own, "worker/"},
	} {
		if got := row.registry.callerOf(w, sourceConfig(row.keys...)); got != row.want {
			t.Errorf("%v: got %v, want %s", row.keys, got, row.want)
		}
	}
}

func TestDefaultConverterWithItsOwnURLActsForTheOwner(t *testing.T) {
	registry := startRegistry(t)
	w := newOwnedWorld(t, "value.converter="+avroConverter, "value.converter.schema.registry.url="+registry.URL, "value.converter.basic.auth.user.info=worker:worker-secret")
	if got := registry.callerOf(w, ofShop(sourceConfig())); got != "owners/shop" {
		t.Errorf("got %v", got)
	}
	if got := w.mistakes(ofShop(sourceConfig("value.converter=" + avroConverter))); !strings.Contains(got, `Missing required configuration "schema.registry.url"`) {
		t.Errorf("without a URL: %q", got)
	}
}

func TestConnectorWithItsOwnLoginOutlivesAnUpgradeOfTheRegistry(t *testing.T) {
	registry := startRegistry(t)
	w := newOwnedWorld(t, "schema.registry.url="+registry.URL, "schema.registry.basic.auth.credentials.source=SASL_INHERIT")
	c, err := w.runner.usable(sinkConfig("value.converter="+avroConverter, "consumer.override.sasl.jaas.config="+w.kafka.Login("bank")[jaasKey]))
	must(t, err)
	defer func() { must(t, c.Close()) }()
	for i, want := range [...]struct{ unknown, caller string }{{"bank", "worker/"}, {"worker", "bank/"}} {
		registry.refuses.Store(want.unknown)
		_, err := c.Value.Instance.Append(&serde.Site{Topic: strings.Repeat("t", 1+i)}, []byte{}, connect.StringValue("a"))
		if got := registry.caller.Load(); err != nil || got != want.caller {
			t.Errorf("got %v, %v, want %s", got, err, want.caller)
		}
	}
}

func TestRefusalOfTheRegistrySkipsNoRecord(t *testing.T) {
	registry := startRegistry(t)
	registry.refuses.Store("*")
	w := newOwnedWorld(t, "schema.registry.url="+registry.URL, "value.converter="+avroConverter)
	w.grant("ALL TOPIC d*")
	w.produce("data", 0, "\x00\x00\x00\x00\x01\x02a")
	w.poll = emit("a")
	for _, config := range []map[string]string{sourceConfig(), sinkConfig("errors.deadletterqueue.topic.name=dogs")} {
		config["errors.tolerance"] = "all"
		w.start(ofShop(config))
		w.awaitStatus(Failed, "schema registry error 403")
		if offset := w.offset(ofShop(config)); offset == "1" || len(w.read("dogs")) > 0 {
			t.Errorf("%s has skipped the record", config["name"])
		}
	}
}

func TestTaskContinuesAfterARevocationThatTheRegistrySawFirst(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("WRITE TOPIC data")
	c, err := w.runner.usable(ofShop(sourceConfig()))
	must(t, err)
	a := &attempt{owner: &Task{runner: w.runner, stopping: t.Context()}, connector: c, lastTopic: &topic{name: "data"}}
	ofRegistry := connect.Fatal(serde.ErrUnavailable)
	if _, isRefusal := errors.AsType[*refusal](a.blameRevocation(ofRegistry)); isRefusal {
		t.Error("the owner is blamed although it has the right")
	}
	w.revoke("WRITE TOPIC data")
	if _, isRefusal := errors.AsType[*refusal](a.blameRevocation(ofRegistry)); !isRefusal {
		t.Error("the task would wait for a restart")
	}
}

func TestRealRegistryGivesAConverterOnlyTheOwnersSubjects(t *testing.T) {
	w := newOwnedWorld(t)
	w.grant("WRITE TOPIC data")
	settings := []string{"authentication.method=KAFKA"}
	for key, value := range w.kafka.Login("root") {
		settings = append(settings, "kafkastore."+key+"="+value)
	}
	url, _ := registrytest.Start(t, w.node.Addr(), settings...)
	w.runner.schemaRegistry = readSchemaRegistry(httpd.NewSettings(pairs("schema.registry.url="+url)), &w.runner.Config)
	c, err := w.runner.usable(ofShop(sourceConfig("value.converter=" + avroConverter)))
	must(t, err)
	defer func() { must(t, c.Close()) }()
	_, err = c.Value.Instance.Append(&serde.Site{Topic: "data"}, []byte{}, connect.StringValue("a"))
	must(t, err)
	_, err = c.Value.Instance.Append(&serde.Site{Topic: "dogs"}, []byte{}, connect.StringValue("a"))
	if !errors.Is(err, serde.ErrUnavailable) || !strings.Contains(err.Error(), "User:shop") {
		t.Errorf("got %v", err)
	}
}
