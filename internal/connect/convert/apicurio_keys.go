package convert

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"net/url"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/convert/apicurio"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
)

const (
	apicurioKey   = "apicurio.registry."
	apicurioSerde = "io.apicurio.registry.serde."
	apicurioPath  = "/apis/registry/v"
)

// Define takes the version of Apicurio, whose defaults apply, from the URL.
func (c *apicurioConverter) Define(k *connect.Keys) {
	config := apicurio.Config{API: 3, Limits: c.limits}
	if text, _ := k.Lookup(apicurioKey + "url"); strings.Contains(text, apicurioPath+"2") {
		config.API = 2
	}
	k.Group("Registry")
	k.String(&config.URL, apicurioKey+"url", "", "The registry's URL. If it ends in /apis/registry/v2, the defaults are those of Apicurio 2. "+
		"Otherwise they are those of Apicurio 3, and /apis/registry/v3 is added if it is missing.").Required()
	defineApicurioLogin(k, &config)
	defineApicurioTLS(k, &config)
	c.selection.define(k)
	k.Group("Conversion")
	c.format.define(k, config.API)
	k.NoEffect("the schema is in the registry", "schemas.enable")
	k.NoEffect("the caches of schemas have fixed limits", "schemas.cache.config", "schemas.cache.size", apicurioKey+"avro.schema-cache-size")
	k.NoEffect("each request is tried three times, and then the task restarts with back-off", apicurioKey+"retry-count", apicurioKey+"retry-backoff-ms")
	k.NoEffect("schemas are registered whole, and references are resolved when reading", apicurioKey+"dereference-schema",
		apicurioKey+"serializer.dereference-schema", apicurioKey+"deserializer.dereference-schema")
	k.Refuse(apicurioKey+"url.version", "the URL names the version")
	k.Refuse(apicurioKey+"request.headers.", "requests to the registry cannot have further headers")
	k.Refuse(apicurioKey+"proxy.", "the registry cannot be reached through a proxy")
	k.Refuse(apicurioKey+"fallback.", "a record is read only with the schema that it names")
	k.Refuse(apicurioKey+"schema-resolver", "Java classes cannot be loaded", "io.apicurio.registry.resolver.DefaultSchemaResolver")
	k.Refuse(apicurioKey+"converter.serializer", "Java classes cannot be loaded", apicurioSerde+"avro.AvroKafkaSerializer")
	k.Refuse(apicurioKey+"converter.deserializer", "Java classes cannot be loaded", apicurioSerde+"avro.AvroKafkaDeserializer")
	k.Refuse(apicurioKey, "this key of Apicurio's converter is not implemented", "false")
	k.Validate(func() error {
		// A check of the key would repeat the URL, which may hold a password.
		if err := checkApicurioURL(config.URL); err != nil {
			return connect.Invalid(apicurioKey+"url", "%v", err)
		}
		config.URL = strings.TrimRight(config.URL, "/")
		if !strings.Contains(config.URL, apicurioPath) {
			config.URL += apicurioPath + "3"
		}
		c.registry = apicurio.New(config)
		return nil
	})
}

func checkHTTPURL(text string) error {
	u, err := url.Parse(text)
	if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || u.User != nil || strings.ContainsAny(text, "?#") {
		return errors.New("not an http or https URL without a user and a query")
	}
	return nil
}

func checkApicurioURL(text string) error {
	text = strings.TrimRight(text, "/")
	known := strings.HasSuffix(text, apicurioPath+"2") || strings.HasSuffix(text, apicurioPath+"3")
	if !known && (strings.Contains(text, apicurioPath) || strings.Contains(text, "/ccompat") || strings.HasSuffix(text, "/api")) {
		return errors.New("only /apis/registry/v2 and /apis/registry/v3 are supported; for /apis/ccompat, use Confluent's converters")
	}
	return checkHTTPURL(text)
}

// defineApicurioLogin declares the keys of Apicurio 3, with those of Apicurio 2 as aliases.
func defineApicurioLogin(k *connect.Keys, c *apicurio.Config) {
	const auth, former = apicurioKey + "auth.", "apicurio.auth."
	k.String(&c.User, auth+"username", "", "The user for Basic authentication.").Alias(former + "username")
	k.Password(&c.Password, auth+"password", "That user's password.").Alias(former + "password")
	k.String(&c.TokenURL, auth+"service.token.endpoint", "", "The URL that gives OAuth tokens for client credentials. It takes precedence over the user.").
		Alias(former + "service.token.endpoint")
	k.String(&c.ClientID, auth+"client.id", "", "The OAuth client.").Alias(former + "client.id")
	k.Password(&c.ClientSecret, auth+"client.secret", "That client's secret.").Alias(former + "client.secret")
	k.String(&c.Scope, auth+"client.scope", "", "The scope of the token.").Alias(former + "client.scope")
	k.Refuse(former, "set "+auth+"service.token.endpoint, which for Keycloak ends in /realms/REALM/protocol/openid-connect/token")
	k.Validate(func() error {
		if (c.TokenURL == "") != (c.ClientID == "") || (c.TokenURL == "") != (c.ClientSecret == "") {
			return connect.Invalid(auth+"service.token.endpoint", "OAuth needs all of the token endpoint, the client's id and its secret")
		}
		if err := checkHTTPURL(c.TokenURL); c.TokenURL != "" && err != nil {
			return connect.Invalid(auth+"service.token.endpoint", "%v", err)
		}
		if (c.User == "") != (c.Password == "") {
			return connect.Invalid(auth+"username", "Basic authentication needs both the user and the password")
		}
		return nil
	})
}

func defineApicurioTLS(k *connect.Keys, c *apicurio.Config) {
	const store, former = apicurioKey + "tls.truststore.", apicurioKey + "request.ssl.truststore."
	var path, password string
	k.String(&path, store+"location", "", "The JKS, PKCS #12 or PEM file with the certificates to trust. The default is the system's.").Alias(former + "location")
	k.Password(&password, store+"password", "The password of the truststore.").Alias(former + "password")
	k.NoEffect("the type of a store is detected from its content", store+"type", former+"type")
	k.NoEffect("the registry's host name is always verified", apicurioKey+"tls.verify-host")
	k.Refuse(apicurioKey+"tls.", "only a truststore can be set", "false")
	k.Refuse(apicurioKey+"request.ssl.", "only a truststore can be set")
	k.Validate(func() error {
		if path == "" {
			return nil
		}
		var certificates []*x509.Certificate
		data, err := c.Limits.ReadStore(path)
		if err == nil {
			certificates, err = keystore.Trusted(data, password)
		}
		if err != nil {
			return connect.Invalid(store+"location", "%v", err)
		}
		c.TLS = &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: certs.Pool(certificates)}
		return nil
	})
}

func (s *apicurioSelection) define(k *connect.Keys) {
	const topic, record = apicurioSerde + "strategy.", apicurioSerde + "avro.strategy."
	k.Group("Artifacts")
	k.Bool(&s.register, apicurioKey+"auto-register", false, "Whether to register a record's schema. Otherwise it must be registered already.")
	k.Bool(&s.latest, apicurioKey+"find-latest", false, "Whether to write records with the latest version of their artifact, unless auto-register is set.")
	k.String(&s.strategy, apicurioKey+"artifact-resolver-strategy", topic+"TopicIdStrategy", "How a record's artifact is named. The last two are for Avro.").
		OneOf(topic+"TopicIdStrategy", topic+"SimpleTopicIdStrategy", record+"RecordIdStrategy", record+"TopicRecordIdStrategy")
	k.String(&s.explicit.Group, apicurioKey+"artifact.group-id", "", "The group, instead of the strategy's.")
	k.String(&s.explicit.Name, apicurioKey+"artifact.artifact-id", "", "The artifact, instead of the strategy's.")
	k.String(&s.version, apicurioKey+"artifact.version", "", "The version to write all records with.")
	k.Millis(&s.period, apicurioKey+"check-period-ms", 30*time.Second, "How long an id is written before the registry is asked again.").Min(0)
	k.Refuse(apicurioKey+"auto-register.if-exists", "a version is added only if none has the schema", "RETURN_OR_UPDATE", "FIND_OR_CREATE_VERSION")
	k.NoEffect("an id stays in use while the registry is unavailable", apicurioKey+"fault-tolerant-refresh", apicurioKey+"cache-latest")
	k.Validate(func() error {
		s.strategy = s.strategy[strings.LastIndexByte(s.strategy, '.')+1:]
		if s.register && s.version != "" {
			return connect.Invalid(apicurioKey+"artifact.version", "it cannot be set with auto-register, because the registry numbers new versions")
		}
		return nil
	})
}

// defaultIDKind returns the id that a version of Apicurio writes.
func defaultIDKind(api int) apicurio.IDKind {
	if api == 2 {
		return apicurio.GlobalID
	}
	return apicurio.ContentID
}

func (f *apicurioAvro) define(k *connect.Keys, api int) {
	var kind, handler string
	var confluent bool
	f.options.PrecisionLast = api == 3
	k.Bool(&f.headers, apicurioKey+"headers.enabled", api == 2, "Whether the id is in a header instead of before the payload. The default for Apicurio 2 is true.")
	k.String(&kind, apicurioKey+"use-id", string(defaultIDKind(api)), "Which id a record has. The default for Apicurio 2 is globalId.").
		OneOf(string(apicurio.ContentID), string(apicurio.GlobalID))
	k.String(&handler, apicurioKey+"id-handler", "", "The size of an id before the payload. The default is 4 bytes, and 8, as with DefaultIdHandler, for Apicurio 2.").
		OneOf(apicurioSerde+"Default4ByteIdHandler", apicurioSerde+"Legacy4ByteIdHandler", apicurioSerde+"Legacy8ByteIdHandler", apicurioSerde+"DefaultIdHandler")
	k.Bool(&confluent, apicurioKey+"as-confluent", false, "For Apicurio 2, whether an id before the payload has 4 bytes.")
	k.Bool(&f.options.Enhanced, "enhanced.avro.schema.support", false, "Whether enums are written as enums, and the fields of a union are read with full names.")
	k.Bool(&f.options.Scrub, "scrub.invalid.names", false, scrubDoc)
	defineOff(k, &f.options.NoMetadata, "connect.meta.data", "Whether the Avro schema has properties, such as connect.name, for what only Connect has.")
	k.Refuse(apicurioKey+"avro.encoding", "Avro's JSON encoding is not implemented", "BINARY")
	k.Refuse(apicurioKey+"headers.", "the headers have their default names", apicurioSerde+"headers.DefaultHeadersHandler",
		apicurioSerde+"kafka.headers.DefaultHeadersHandler")
	k.Validate(func() error {
		f.idKind = apicurio.IDKind(kind)
		f.idBytes = 8
		if strings.Contains(handler, "4Byte") || (api == 2 && confluent) || (api == 3 && handler == "") {
			f.idBytes = 4
		}
		return nil
	})
}

func (f *apicurioJSON) define(k *connect.Keys, api int) {
	var decimals string
	f.idKind = defaultIDKind(api)
	defineDecimalFormat(k, &decimals)
	f.encoder.Nulls.Define(k)
	k.NoEffect("as in Apicurio, schemaId is the globalId for version 2 and the contentId for version 3",
		apicurioKey+"use-id", apicurioKey+"headers.enabled", apicurioKey+"id-handler", apicurioKey+"as-confluent")
	k.Validate(func() error {
		f.encoder.NumericDecimals = decimals == "NUMERIC"
		f.decoder.Nulls = f.encoder.Nulls
		return nil
	})
}
