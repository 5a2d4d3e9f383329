package convert

import (
	"cmp"
	"errors"
	"strings"

	"barnabas/connect"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/security/credentials/keystore"
)

const confluentSerializers = "io.confluent.kafka.serializers."

// Define declares the keys that package registryclient parses, so their variables are unused.
func (c *registryConverter) Define(k *connect.Keys) {
	defineConnection(k)
	defineSelection(k)
	k.Group("Conversion")
	c.format.define(k)
	defineUnsupported(k)
	k.Validate(func() error {
		property := func(name string) string {
			text, _ := k.Lookup(name)
			return strings.TrimSpace(text)
		}
		var clientErr, selectionErr error
		c.client, clientErr = c.newClient(property)
		c.selection, selectionErr = registryclient.ReadSelection(property)
		return errors.Join(clientErr, selectionErr)
	})
}

func (c *registryConverter) newClient(property func(name string) string) (*registryclient.Client, error) {
	const urlKey = "schema.registry.url"
	if property(urlKey) == "" && len(c.inherited.Worker.URLs) == 0 {
		return nil, &connect.ConfigError{Key: urlKey, Message: `Missing required configuration "` + urlKey + `" which has no default value.`}
	}
	paths := map[string]string{}
	for _, key := range [...]string{"schema.registry.ssl.truststore.location", "schema.registry.ssl.keystore.location"} {
		if keystore.Inline(property(key)) { // No message may quote it, and the reader of stores refuses it.
			continue
		}
		path, err := c.limits.Path(key, property(key))
		if err != nil {
			return nil, err
		}
		paths[key] = path
	}
	return c.inherited.NewClient(func(name string) string { return cmp.Or(paths[name], property(name)) }, c.limits.HTTPClient)
}

func defineConnection(k *connect.Keys) {
	const prefix, ssl = "schema.registry.", "schema.registry.ssl."
	text := new(string)
	k.Group("Registry")
	k.String(text, prefix+"url", "", "The URLs of the schema registry, separated by commas. It is required unless the worker has this key.").Type("LIST").Importance("HIGH")
	k.String(text, "basic.auth.credentials.source", "URL", "Where the user and password are: URL, USER_INFO or SASL_INHERIT, which is the login for the worker's registry.").Alias(prefix + "basic.auth.credentials.source")
	k.Password(text, "basic.auth.user.info", "The user and the password, separated by a colon.").Alias(prefix + "basic.auth.user.info")
	k.String(text, "bearer.auth.credentials.source", "STATIC_TOKEN", "Where the bearer token is from; only STATIC_TOKEN is supported.").Alias(prefix + "bearer.auth.credentials.source")
	k.Password(text, "bearer.auth.token", "The bearer token.").Alias(prefix + "bearer.auth.token")
	k.String(text, ssl+"truststore.location", "", "The JKS, PKCS #12 or PEM file with the certificates to trust. The default is the system's.")
	k.Password(text, ssl+"truststore.password", "The password of the truststore.")
	k.String(text, ssl+"keystore.location", "", "The JKS, PKCS #12 or PEM file with the client's key and certificate.")
	k.Password(text, ssl+"keystore.password", "The password of the keystore.")
	k.Password(text, ssl+"key.password", "The password of the key in the keystore.")
	k.NoEffect("the type of a store is detected from its content", ssl+"truststore.type", ssl+"keystore.type")
	k.NoEffect("the registry's host name is always verified", ssl+"endpoint.identification.algorithm")
	k.NoEffect("TLS 1.2 and 1.3 are always allowed", ssl+"protocol")
	k.Refuse(ssl, "only the locations and passwords of the truststore and the keystore can be set")
	k.Refuse("bearer.auth.", "only a static bearer token is supported")
	k.Refuse("request.header.", "requests to the registry cannot have further headers")
	k.Refuse("proxy.host", "the registry cannot be reached through a proxy")
	k.Refuse(prefix+"proxy.host", "the registry cannot be reached through a proxy")
}

func defineSelection(k *connect.Keys) {
	text := new(string)
	flag := new(bool)
	k.Group("Subjects and ids")
	k.Bool(flag, "auto.register.schemas", true, "Whether to register a record's schema. Otherwise it must be registered already. "+
		"The default is false if use.latest.version or use.schema.id is set.")
	k.Bool(flag, "use.latest.version", false, "Whether to write and read records with the last version of their subject.")
	k.Bool(flag, "latest.compatibility.strict", true, "Whether that version must be able to read data of the record's own schema.")
	k.Int(new(int), "use.schema.id", -1, "The id of the schema to write all records with, or -1.")
	k.Bool(flag, "id.compatibility.strict", true, "Whether that schema must be able to read data of the record's own schema.")
	k.Bool(flag, "normalize.schemas", false, "Whether the registry normalizes a schema when it is registered or looked up.")
	for _, part := range [...]string{"key", "value"} {
		k.String(text, part+".subject.name.strategy", confluentSerializers+"subject.TopicNameStrategy",
			"How the subject of a "+part+" is named: TopicNameStrategy, RecordNameStrategy or TopicRecordNameStrategy.").Type("CLASS")
		k.Refuse(part+".schema.id.serializer", "the schema id is written before the payload", confluentSerializers+"schema.id.PrefixSchemaIdSerializer")
		k.Refuse(part+".schema.id.deserializer", "the schema id is read from a header or from before the payload",
			confluentSerializers+"schema.id.DualSchemaIdDeserializer", confluentSerializers+"schema.id.PrefixSchemaIdDeserializer")
	}
}

func defineUnsupported(k *connect.Keys) {
	k.NoEffect("the caches of schemas have fixed limits", "schemas.cache.config", "max.schemas.per.subject", "latest.cache.size", "latest.cache.ttl.sec")
	k.NoEffect("each request tries every URL three times, and then the task restarts with back-off", "max.retries", "retries.wait.ms",
		"retries.max.wait.ms", "http.connect.timeout.ms", "http.read.timeout.ms", "schema.registry.url.randomize")
	k.Refuse("use.schema.guid", "select a schema by use.schema.id")
	k.Refuse("use.latest.with.metadata", "select a schema by use.latest.version or use.schema.id")
	k.Refuse("context.name.strategy", "subjects are in the default context", confluentSerializers+"context.NullContextNameStrategy")
	k.Refuse("rule.executors", "data contract rules are not supported")
	k.Refuse("rule.actions", "data contract rules are not supported")
	k.NoEffect("schemas are registered as text", "schema.format")
	k.Refuse("schema.backup.enabled", "records are not wrapped with their schemas for backup", "false")
}
