package imagevars

import (
	"slices"
	"strings"

	"barnabas/internal/cli/tool"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/kerberos/krb5conf"
	"barnabas/internal/security/credentials/keystore"
)

const (
	jaasProperty  = "java.security.auth.login.config"
	storePrefix   = "javax.net.ssl."
	tokenProperty = "org.apache.kafka.sasl.oauthbearer.allowed.urls"
	filesProperty = "org.apache.kafka.sasl.oauthbearer.allowed.files"
)

// systemProperties are the -D options of a JVM.
type systemProperties map[string]string

// readJVM returns the system properties that have an effect, and reports the other options.
func (r *reader) readJVM() systemProperties {
	p := systemProperties{}
	// A later variable takes precedence, as in a JVM.
	for _, name := range slices.Compact([]string{"JAVA_TOOL_OPTIONS", "JDK_JAVA_OPTIONS", "EXTRA_ARGS", "KAFKA_OPTS", r.service.jvmVariable}) {
		unused := false
		for option := range strings.FieldsSeq(r.env.Text(name)) {
			property, value, _ := strings.Cut(strings.TrimPrefix(strings.Trim(option, `"'`), "-D"), "=")
			value = strings.Trim(value, `"'`)
			switch {
			case property == jaasProperty:
				p[property] = strings.TrimPrefix(strings.TrimPrefix(value, "="), "file:")
			case strings.HasPrefix(property, storePrefix):
				p[property] = value
			case (property == tokenProperty || property == filesProperty) && name == "KAFKA_OPTS":
				// The worker reads it.
			case krb5conf.IsJavaProperty(property):
				// A GSSAPI login reads it.
			case property == "java.security.manager" && value != "allow" && value != "disallow":
				r.failf("%s: -Djava.security.manager is not supported: there is no JVM that could apply a policy", name)
			default:
				unused = true
			}
		}
		if unused {
			r.warnf("%s has options without effect: %s, and only a JAAS file, the Kerberos configuration, a trust store and a key store are taken from it", name, noJVM)
		}
	}
	if p[storePrefix+"trustStore"] != "" && r.service.Prefix == "CONNECT_" {
		r.warnf("-Djavax.net.ssl.trustStore applies to the worker's Kafka clients and converters; give each connector its own trust store")
	}
	return p
}

// applyToUsers names the JAAS file for HTTP Basic authentication, if the service uses that.
func (p systemProperties) applyToUsers(r *reader, used bool) {
	if used && r.text("authentication.users.file") == "" {
		r.setDefault("barnabas.jaas.file", p[jaasProperty])
	}
}

func usesSASL(protocol string) bool { return strings.HasPrefix(strings.ToUpper(protocol), "SASL") }

func usesTLS(protocol string) bool { return strings.HasSuffix(strings.ToUpper(protocol), "SSL") }

// applyToClient gives the Kafka client whose keys have a prefix the login and the trust store that it
// would take from the JVM. The client also has the keys with the inherited prefixes.
func (p systemProperties) applyToClient(r *reader, prefix string, inherited ...string) {
	lacks := func(key string) bool {
		return !slices.ContainsFunc(append([]string{prefix}, inherited...), func(other string) bool { return r.text(other+key) != "" })
	}
	protocol := r.text(prefix + "security.protocol")
	if usesTLS(protocol) && lacks("ssl.truststore.location") && lacks("ssl.truststore.certificates") {
		p.applyStore(r, "trustStore", prefix+"ssl.truststore.")
	}
	if usesSASL(protocol) && lacks("sasl.jaas.config") && p[jaasProperty] != "" {
		r.setDefault(prefix+"sasl.jaas.config", r.readClientLogin(p[jaasProperty]))
	}
}

// applyToRegistryClient gives the client of a schema registry the JVM's stores, unless it has its own.
func (p systemProperties) applyToRegistryClient(r *reader, prefix string) {
	prefix += "schema.registry."
	if strings.Contains(r.text(prefix+"url"), "https://") && len(r.below(prefix+"ssl.")) == 0 {
		p.applyStore(r, "trustStore", prefix+"ssl.truststore.")
		p.applyStore(r, "keyStore", prefix+"ssl.keystore.")
	}
}

func (p systemProperties) applyStore(r *reader, store, prefix string) {
	if path := p[storePrefix+store]; path != "" {
		r.Properties[prefix+"location"] = path
		r.setDefault(prefix+"password", p[storePrefix+store+"Password"])
	}
}

// readClientLogin returns the section KafkaClient of a JAAS file as a value of sasl.jaas.config, or ""
// if there is none.
func (r *reader) readClientLogin(path string) string {
	text, err := keystore.ReadFile(path)
	var sections map[string][]jaas.Module
	if err == nil {
		sections, err = jaas.ParseFile(string(text))
	}
	modules := sections["KafkaClient"]
	switch {
	case err != nil:
		r.failf("-D%s=%s: %w", jaasProperty, path, err)
	case len(modules) > 1:
		r.failf("%s: the section KafkaClient must have exactly one module", path)
	case len(modules) == 1:
		return tool.JAASConfig(modules[0])
	}
	return ""
}
