package config

import (
	"cmp"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// secretsDir is where the images of Apache and Confluent look for stores and their passwords.
const secretsDir = "/etc/kafka/secrets"

// readSecurityVariable handles the variables of the container images that stand for TLS or SASL
// keys. A key that is set itself takes precedence. It returns false for all other variables.
func (s settings) readSecurityVariable(v variable, n *notes) (handled bool, err error) {
	value := strings.TrimSpace(v.value)
	if value == "" {
		return false, nil
	}
	set := func(key string) {
		if !s.has(key) {
			s[key] = setting{value: value, origin: v.origin()}
		}
	}
	store := strings.ToLower(strings.Split(strings.TrimPrefix(v.name, "KAFKA_SSL_"), "_")[0])
	switch v.name {
	case "KAFKA_OPTS":
		options := strings.Fields(value)
		read := 0
		for _, option := range slices.Backward(options) {
			property, text, _ := strings.Cut(option, "=")
			value = strings.Trim(text, `="'`)
			switch property {
			case "-Djava.security.auth.login.config":
				value = strings.TrimPrefix(value, "file:")
				set("barnabas.jaas.file")
			case "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls":
				value = strings.Trim(text, `"'`) // a URL may end in an equals sign
				set("barnabas.oauthbearer.allowed.urls")
			case "-Djava.security.krb5.conf", "-Djava.security.krb5.realm", "-Djava.security.krb5.kdc":
				// Package krb5conf reads these from the environment, as it does for clients.
			default:
				continue
			}
			read++
		}
		if read > 0 && read < len(options) {
			n.warn(v.origin(), v.name, "has options for a JVM beside those for JAAS, Kerberos and OAUTHBEARER, and there is no JVM")
		}
		return read > 0, nil
	case "KAFKA_SSL_KEYSTORE_FILENAME", "KAFKA_SSL_TRUSTSTORE_FILENAME":
		value = filepath.Join(secretsDir, value)
		set("ssl." + store + ".location")
	case "KAFKA_SSL_KEY_CREDENTIALS", "KAFKA_SSL_KEYSTORE_CREDENTIALS", "KAFKA_SSL_TRUSTSTORE_CREDENTIALS":
		value, err = variable{name: v.name, value: filepath.Join(secretsDir, value)}.readFile()
		set("ssl." + store + ".password")
	case "KAFKA_CERTIFICATE_PASSWORD", "KAFKA_CERTIFICATE_PASSWORD_FILE":
		if strings.HasSuffix(v.name, "_FILE") {
			value, err = v.readFile()
		}
		set("ssl.keystore.password")
		set("ssl.truststore.password")
	default:
		return false, nil
	}
	return true, err
}

// listenerVariables are Bitnami's variables whose keys depend on the node's listeners.
func listenerVariables() []string {
	return []string{"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD",
		"KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", "KAFKA_TLS_CLIENT_AUTH"}
}

// readListenerVariables adds the keys for listenerVariables, and reports whether there are any.
// The users become those of PLAIN.
func (s settings) readListenerVariables(b *Broker, environ []string, n *notes) (added bool, err error) {
	set := map[string]variable{}
	for _, v := range variables(environ) {
		name, inFile := strings.CutSuffix(v.name, "_FILE")
		v.value = strings.TrimSpace(v.value)
		if v.value == "" || !slices.Contains(listenerVariables(), name) {
			continue
		}
		if inFile {
			v.value, err = v.readFile()
			if err != nil {
				return false, err
			}
		}
		set[name] = v
	}
	if len(set) == 0 {
		return false, nil
	}
	used := map[string]bool{"KAFKA_TLS_CLIENT_AUTH": set["KAFKA_TLS_CLIENT_AUTH"].value == "none"}
	for _, l := range b.SecuredListeners() {
		prefix := listenerPrefix + strings.ToLower(l.Name) + "."
		if v, ok := set["KAFKA_TLS_CLIENT_AUTH"]; ok && l.TLS() && b.SecuritySettings(l, "")["ssl.client.auth"] == "" {
			s[prefix+"ssl.client.auth"] = setting{value: v.value, origin: v.origin()}
			used["KAFKA_TLS_CLIENT_AUTH"] = true
		}
		if !l.SASL() || s.has(prefix+"plain.sasl.jaas.config") {
			continue
		}
		module, err := b.plainModule(l, set, used)
		if err != nil {
			return false, err
		}
		if module.value != "" {
			s[prefix+"plain.sasl.jaas.config"] = module
			s.setDefault("sasl.enabled.mechanisms", "PLAIN")
		}
	}
	for _, name := range listenerVariables() {
		if v, ok := set[name]; ok && !used[name] {
			n.warn(v.origin(), v.name, "has no effect: no listener needs it")
		} else if ok && name == "KAFKA_CLIENT_USERS" && strings.Contains(s["sasl.enabled.mechanisms"].value, "SCRAM") {
			n.warn(v.origin(), v.name, "defines users for PLAIN only; add SCRAM credentials with barnabas configs")
		}
	}
	return true, nil
}

// plainModule returns the JAAS configuration of a listener, and notes the variables in used.
// Clients' users cannot log in to a controller listener.
func (b *Broker) plainModule(l Secured, set map[string]variable, used map[string]bool) (module setting, err error) {
	groups := [][2]string{{"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS"}}
	if slices.Contains(b.Network.ControllerListenerNames, l.Name) {
		groups = [][2]string{{"KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD"}}
	} else if l.Name == b.Network.InterBrokerListenerName {
		groups = append(groups, [2]string{"KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD"})
	}
	quote := func(s string) string { return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(s) + `"` }
	for _, names := range groups {
		users := []string{set[names[0]].value}
		passwords := []string{set[names[1]].value}
		if users[0] == "" && passwords[0] == "" {
			continue
		}
		module.origin = cmp.Or(set[names[0]], set[names[1]]).origin()
		used[names[0]] = true
		used[names[1]] = true
		if names[0] == "KAFKA_CLIENT_USERS" {
			users = parseList(users[0])
			passwords = parseList(passwords[0])
		} else {
			module.value += " username=" + quote(users[0]) + " password=" + quote(passwords[0])
		}
		if len(users) != len(passwords) || slices.Contains(users, "") || slices.Contains(passwords, "") {
			return setting{}, &located{origin: module.origin, err: errors.New(names[1] + " must have one password for each user in " + names[0])}
		}
		for i, user := range users {
			module.value += fmt.Sprintf(" %s=%s", quote("user_"+user), quote(passwords[i]))
		}
	}
	if module.value != "" {
		module.value = "org.apache.kafka.common.security.plain.PlainLoginModule required" + module.value + ";"
	}
	return module, nil
}
