package profiles

import (
	"cmp"
	"slices"
	"strings"

	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/short"
)

// translateLibrdkafka replaces the keys of librdkafka and kcat for the brokers, the authority and a
// password with those of the Java client. It changes nothing in a Java client's properties.
func translateLibrdkafka(props map[string]string) error {
	take := func(key string) string {
		defer delete(props, key)
		return strings.TrimSpace(props[key])
	}
	has := func(key string) bool { return props[key] != "" }
	if !has(profile.ServersKey) && has("metadata.broker.list") {
		props[profile.ServersKey] = profile.WithDefaultPorts(take("metadata.broker.list"))
	}
	if !slices.ContainsFunc([]string{"sasl.username", "sasl.password", "sasl.mechanisms", "ssl.ca.location"}, has) {
		return nil
	}
	if slices.ContainsFunc([]string{"ssl.certificate.location", "ssl.key.location"}, has) {
		return short.Usagef("ssl.certificate.location and ssl.key.location are keys of librdkafka; " +
			"put the key and the certificate into one file, and set ssl.keystore.location and ssl.keystore.type=PEM")
	}
	if authority := take("ssl.ca.location"); authority != "" && authority != "probe" { // probe means the system's
		props["ssl.truststore.location"] = authority
		props["ssl.truststore.type"] = "PEM"
	}
	mechanism := cmp.Or(take("sasl.mechanisms"), take("sasl.mechanism"))
	user := take("sasl.username")
	password := take("sasl.password")
	switch {
	case mechanism == "" && user == "" && password == "":
	case !slices.Contains(mechanisms(), mechanism) || user == "" || password == "":
		return short.Usagef("a login of librdkafka needs sasl.username, sasl.password and one of %s as sasl.mechanisms; "+
			"for any other, use the Java client's keys sasl.mechanism and sasl.jaas.config", strings.Join(mechanisms(), ", "))
	default:
		setLogin(props, mechanism, user, password)
	}
	return nil
}
