package task

import (
	"cmp"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/connect/confine"
)

// mistakes returns what validation reports.
func (w *ownedWorld) mistakes(config map[string]string) string {
	w.t.Helper()
	report, err := w.runner.Validate(config)
	if err != nil {
		return err.Error()
	}
	return strings.Join(report.Errors(), "; ")
}

func TestOwnerResolvesOnlyReferencesToItsDirectory(t *testing.T) {
	w := newOwnedWorld(t)
	w.write("shop/db.properties", "password=own")
	foreign := w.write("bank/db.properties", "password=foreign")
	// Kubernetes lays out a Secret's volume like this.
	w.write("shop/secret/..2027_01_09/token", "mounted")
	for link, target := range map[string]string{"secret/..data": "..2027_01_09", "secret/token": "..data/token", "out": foreign, "up": "../bank", "dangling": "../bank/later"} {
		must(t, os.Symlink(target, filepath.Join(w.directory, "shop", link)))
	}
	const outside = "the directory of User:shop"
	for _, row := range []struct{ owner, written, value, mistake string }{
		{owner: "shop", written: "${file:db.properties:password}", value: "own"},
		{owner: "shop", written: "a${file:" + w.directory + "/shop/db.properties:password}z", value: "aownz"},
		{owner: "shop", written: "${directory:secret:token}", value: "mounted"},
		{owner: "shop", written: "${dir:secret/token}", value: "mounted"},
		{owner: "shop", written: "${topic}-${date:yyyy}", value: "${topic}-${date:yyyy}"},
		{owner: "shop", written: "${file:db.properties:user}", mistake: "has no key user"},
		{owner: "shop", written: "${file:" + foreign + ":password}", mistake: outside},
		{owner: "shop", written: "${file:../bank/db.properties:password}", mistake: outside},
		{owner: "shop", written: "${file:../bank/missing:password}", mistake: outside},
		{owner: "shop", written: "${directory:.:../bank/db.properties}", mistake: outside},
		{owner: "shop", written: "${file:out:password}", mistake: outside},
		{owner: "shop", written: "${directory:up:db.properties}", mistake: outside},
		{owner: "shop", written: "${directory:dangling}", mistake: outside},
		{owner: "shop", written: "${env:HOME}", mistake: "cannot use the config provider env"},
		{owner: "shop", written: "${vault:x}", mistake: "cannot use the config provider vault"},
		{owner: ".", written: "${file:bank/db.properties:password}", mistake: "has no files"},
		{owner: "..data", written: "${file:bank/db.properties:password}", mistake: "has no files"},
		{owner: "shop/../bank", written: "${file:db.properties:password}", mistake: "has no files"},
		{owner: "", written: "${vault:x}", value: "hunter2"},
	} {
		config := sourceConfig(confine.OwnerKey+"="+row.owner, "pin="+row.written)
		got := w.runner.resolve(config, w.runner.limitsOf(config)).config["pin"]
		mistakes := w.mistakes(config)
		if got != cmp.Or(row.value, row.written) || !strings.Contains(mistakes, row.mistake) || (mistakes == "") != (row.mistake == "") {
			t.Errorf("%s of %q gives %q, with the mistakes %q", row.written, row.owner, got, mistakes)
		}
	}
	w.runner.owners.directory = ""
	if mistakes := w.mistakes(ofShop(sourceConfig("pin=${file:" + foreign + ":password}"))); !strings.Contains(mistakes, "the worker has no "+ownersDirectoryKey) {
		t.Errorf("without a directory: %q", mistakes)
	}
}

func TestValidationKeepsAnOwnerWithinItsLimits(t *testing.T) {
	workers := filepath.Join(t.TempDir(), "token")
	w := newOwnedWorld(t, allowedURLsKey+"=file:"+workers, allowedFilesKey+"="+workers)
	w.write("shop/values", "owner=\nname=other\nclass=Unconfinable\ndrop=Drop\nnested=${env:HOME}")
	const avro, registry = "value.converter=io.confluent.connect.avro.AvroConverter", "value.converter.schema.registry."
	const forAdministrators, outside = "an administrator must create this connector", "the directory of User:shop"
	for keys, want := range map[string]string{
		"producer.override.linger.ms=5 consumer.override.max.poll.records=5": "",
		"signal.sasl.oauthbearer.token.endpoint.url=file:values":             "",
		"signal.sasl.oauthbearer.assertion.file=values":                      "",

		"connector.class=Unconfinable":                          forAdministrators,
		"transforms=d transforms.d.type=Drop":                   forAdministrators,
		"transforms=d transforms.d.type=${file:values:drop}":    forAdministrators,
		"predicates=o predicates.o.type=Odd":                    forAdministrators,
		"key.converter=Foreign":                                 forAdministrators,
		"connector.class=${file:values:class}":                  "is not built into this worker",
		"barnabas.owner=${file:values:owner}":                   "barnabas.owner: a connector with an owner cannot have a reference",
		"barnabas.owner.login=${file:values:owner}":             "barnabas.owner.login: a connector with an owner cannot have a reference",
		"name=${file:values:name}":                              "name: a connector with an owner cannot have a reference",
		"name=other\u00a0":                                      "must not begin or end with a space",
		"producer.override.bootstrap.servers=localhost:1":       "may override only properties that tune",
		"consumer.override.sasl.mechanism=PLAIN":                "may override only properties that tune",
		"admin.override.config.providers=env":                   "may override only properties that tune",
		"producer.override.ssl.keystore.location=" + workers:    "may override only properties that tune",
		"producer.override.linger.ms=${file:values:nested}":     "cannot pass a reference",
		"x.sasl.oauthbearer.token.endpoint.url=file:" + workers: outside,
		"x.sasl.oauthbearer.assertion.file=" + workers:          outside,

		avro + " " + registry + "url=http://localhost:1 " + registry + "ssl.truststore.location=" + workers: outside,
		avro + " " + registry + "url=http://localhost:1 " + registry + "ssl.keystore.location=" + workers:   outside,
		"value.converter=io.apicurio.registry.utils.converter.AvroConverter value.converter.apicurio.registry.url=http://localhost:1 " +
			"value.converter.apicurio.registry.tls.truststore.location=" + workers: outside,
		"value.converter=BinaryData value.converter.delegate.converter.type=io.confluent.connect.avro.AvroConverter " +
			"value.converter.delegate.converter.type.schema.registry.url=http://localhost:1 " +
			"value.converter.delegate.converter.type.schema.registry.ssl.keystore.location=" + workers: outside,
	} {
		got := w.mistakes(ofShop(sourceConfig(strings.Split(keys, " ")...)))
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s: got %q, want %q", keys, got, want)
		}
	}
	if w.configured {
		t.Error("a class that cannot be confined was configured")
	}
	if got := w.mistakes(sourceConfig("connector.class=Unconfinable", "producer.override.bootstrap.servers=localhost:1")); got != "" {
		t.Errorf("without an owner: %s", got)
	}
	w.runner.Access = nil
	w.start(ofShop(sinkConfig()))
	w.awaitStatus(Failed, "authentication.method=KAFKA")
}
