package config

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strings"
)

// readReleasedListenerVariables is readListenerVariables as release 0.2 had it, and must keep its
// results. It applies no default of an image, and the users become those of PLAIN only.
func (s settings) readReleasedListenerVariables(b *Broker, environ []string, n *notes) (added bool, err error) {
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
			module.value += " username=" + quoteJAAS(users[0]) + " password=" + quoteJAAS(passwords[0])
		}
		if len(users) != len(passwords) || slices.Contains(users, "") || slices.Contains(passwords, "") {
			return setting{}, &located{origin: module.origin, err: errors.New(names[1] + " must have one password for each user in " + names[0])}
		}
		for i, user := range users {
			module.value += fmt.Sprintf(" %s=%s", quoteJAAS("user_"+user), quoteJAAS(passwords[i]))
		}
	}
	if module.value != "" {
		module.value = "org.apache.kafka.common.security.plain.PlainLoginModule required" + module.value + ";"
	}
	return module, nil
}
