package config

import (
	"cmp"
	"errors"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
)

// secretsDir is where the images of Apache and Confluent look for stores and their passwords.
const secretsDir = "/etc/kafka/secrets"

// readSecurityVariable handles the variables of the container images that stand for TLS or SASL
// keys. A key that is set itself takes precedence. It returns false for all other variables.
func (s settings) readSecurityVariable(v variable, n *notes) (handled bool, err error) {
	if !n.released && dependsOnListeners(v.name) {
		return true, nil
	}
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
	case "KAFKA_OPTS_FILE":
		if n.released {
			return false, nil
		}
		options, err := v.readFile()
		if err != nil {
			return false, nil //nolint:nilerr // Bitnami's image goes on too, and reportSpecial names the variable.
		}
		return s.readSecurityVariable(variable{name: "KAFKA_OPTS", value: options}, n)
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

// dependsOnListeners reports whether readListenerVariables reads a variable.
func dependsOnListeners(name string) bool {
	if slices.ContainsFunc(secretVariables(), func(v secretVariable) bool { return v.name == name }) {
		return true
	}
	return isBitnamiSecurityVariable(name) || isBitnamiSecurityVariable(strings.TrimSuffix(name, "_FILE"))
}

func isBitnamiSecurityVariable(name string) bool {
	others := []string{tlsTypeVariable, trustStoreVariable, bootstrapSCRAMVariable, "KAFKA_BROKER_USER", "KAFKA_BROKER_PASSWORD"}
	return slices.Contains(listenerVariables(), name) || clientAuthListener(name) != "" ||
		slices.Contains(others, name) || slices.Contains(clientFileVariables(), name)
}

// clientFileVariables only shape the producer.properties and consumer.properties that Bitnami's image writes.
func clientFileVariables() []string {
	return []string{"KAFKA_CLIENT_LISTENER_NAME", "KAFKA_CLIENT_LISTENER", "KAFKA_CLIENT_SASL_MECHANISM"}
}

// bitnamiDefault is the origin of the settings that Bitnami's image makes without being asked.
const bitnamiDefault = "default of Bitnami's image"

// securityReader adds the TLS and SASL settings that the entry scripts of the images derive from a
// node's listeners. It reads files, and is used once.
type securityReader struct {
	set     settings
	node    *Broker // built from set before the reader changed it
	environ []string
	notes   *notes

	// given has Bitnami's variables that are not empty, by their names without the suffix _FILE.
	given map[string]variable
	// used has the names in given that had an effect.
	used map[string]bool
	// hasFile says that there is a configuration file. Bitnami's defaults do not apply to one.
	hasFile bool
	// bitnami says that the listeners or roles are set in the way of Bitnami's image. This is narrower
	// than image.bitnami, because definitions for other images often have a stray variable of Bitnami's.
	bitnami bool
	changed bool
	errs    []error
}

// readListenerVariables adds the keys that depend on the node's listeners, and reports whether it
// has changed s.
func (s settings) readListenerVariables(b *Broker, environ []string, n *notes) (changed bool, err error) {
	if n.released {
		return s.readReleasedListenerVariables(b, environ, n)
	}
	r := &securityReader{set: s, node: b, environ: environ, notes: n, given: map[string]variable{}, used: map[string]bool{}}
	if err := r.readGiven(); err != nil {
		return false, err
	}
	r.hasFile = n.image.fileOnly || slices.ContainsFunc(s.names(), func(key string) bool { return s[key].origin.file != "" })
	r.bitnami = !r.hasFile && r.anySet("KAFKA_CFG_LISTENERS", "KAFKA_CFG_LISTENER_SECURITY_PROTOCOL_MAP", "KAFKA_CFG_PROCESS_ROLES", "KAFKA_CFG_CONTROLLER_LISTENER_NAMES")
	r.refuseIgnoredVariables()
	r.followCopiedFiles()
	r.readTLS()
	r.readSASL()
	r.warnOfUnused()
	if err := errors.Join(r.errs...); err != nil {
		return false, err
	}
	return r.changed, nil
}

// readGiven fills given. As in Bitnami's image, NAME_FILE takes precedence over NAME.
func (r *securityReader) readGiven() (err error) {
	for _, v := range variables(r.environ) {
		v.value = strings.TrimSpace(v.value)
		name := strings.TrimSuffix(v.name, "_FILE")
		switch {
		case v.value == "":
		case isBitnamiSecurityVariable(v.name):
			if r.given[v.name].value == "" {
				r.given[v.name] = v
			}
		case isBitnamiSecurityVariable(name):
			v.value, err = v.readFile()
			if err != nil {
				return err
			}
			if v.value == "" {
				return &located{origin: v.origin(), err: errors.New("the file is empty")}
			}
			r.given[name] = v
		}
	}
	return nil
}

// take returns one of Bitnami's variables, and notes that it has an effect. Its value is empty if it is not set.
func (r *securityReader) take(name string) variable {
	r.used[name] = true
	return r.given[name]
}

func (r *securityReader) anySet(names ...string) bool {
	return slices.ContainsFunc(names, func(name string) bool { return r.text(name) != "" })
}

// text returns the value of any variable.
func (r *securityReader) text(name string) string { return lookupVariable(r.environ, name).value }

func (r *securityReader) put(key, value string, o origin) {
	r.set[key] = setting{value: value, origin: o}
	r.changed = true
}

func (r *securityReader) fail(o origin, text string) {
	r.errs = append(r.errs, &located{origin: o, err: errors.New(text)})
}

func prefixOf(l Secured) string { return listenerPrefix + strings.ToLower(l.Name) + "." }

// value returns what a key is set to for a listener.
func (r *securityReader) value(l Secured, key string) string {
	if own, ok := r.set[prefixOf(l)+key]; ok {
		return strings.TrimSpace(own.value)
	}
	if key == clientAuthKey && l.SASL() {
		return "" // see SecuritySettings
	}
	return strings.TrimSpace(r.set[key].value)
}

func (r *securityReader) isControllerListener(l Secured) bool {
	return slices.Contains(r.node.Network.ControllerListenerNames, l.Name)
}

func (r *securityReader) isInterBrokerListener(l Secured) bool {
	return r.node.Node.IsBroker && l.Name == r.node.Network.InterBrokerListenerName
}

func (r *securityReader) warnOfUnused() {
	for _, name := range slices.Sorted(maps.Keys(r.given)) {
		why := "no listener needs it"
		switch {
		case r.used[name]:
			continue
		case slices.Contains(clientFileVariables(), name):
			why = "no producer.properties or consumer.properties is written"
		case r.notes.image.fileOnly:
			why = "the mounted server.properties has all settings"
		case name == tlsTypeVariable:
			why = "the format of a store is detected from its content"
		}
		r.notes.warn(r.given[name].origin(), r.given[name].name, "has no effect: "+why)
	}
}

// refuseIgnoredVariables refuses a variable that grants access, if the image that the definition was
// written for ignores it. Bitnami's image reads these keys only with the prefix KAFKA_CFG_, and the
// other images only with KAFKA_.
func (r *securityReader) refuseIgnoredVariables() {
	other := r.anySet("KAFKA_CONTROLLER_LISTENER_NAMES")
	if !r.notes.image.container || r.bitnami == other {
		return // nothing says which image it was
	}
	own := kafkaPrefix
	if r.bitnami {
		own = bitnamiPrefix
	}
	authorizes := r.anySet(own + "AUTHORIZER_CLASS_NAME")
	for _, v := range variables(r.environ) {
		key, prefix := v.key()
		if prefix == own || prefix == ownPrefix || r.set[key].origin != v.origin() {
			continue
		}
		value := strings.TrimSpace(v.value)
		twin := own + strings.TrimPrefix(v.name, prefix)
		if value != r.text(twin) && (r.grantsAccess(key, value, authorizes) || (r.text(twin) != "" && controlsAccess(key))) {
			r.fail(v.origin(), "the image that the other variables are written for ignores it, and it could weaken security: remove it, or rename it to "+twin)
		}
	}
}

// controlsAccess reports whether another value of a key can change who may connect or what they may do.
func controlsAccess(key string) bool {
	return key == "authorizer.class.name" || key == "listener.security.protocol.map" ||
		strings.Contains("."+key, ".sasl.") || strings.Contains(key, "ssl.truststore.") || strings.HasSuffix(key, "ssl.principal.mapping.rules")
}

func (r *securityReader) grantsAccess(key, value string, authorizes bool) bool {
	switch key {
	case "allow.everyone.if.no.acl.found":
		return authorizes && strings.EqualFold(value, "true")
	case "super.users":
		return authorizes && value != ""
	}
	return value != "required" && slices.ContainsFunc(r.node.SecuredListeners(), func(l Secured) bool {
		if !l.TLS() || l.SASL() {
			return false
		}
		if key == clientAuthKey {
			return r.bitnami && r.given[clientAuthVariable].value != value
		}
		return key == prefixOf(l)+clientAuthKey && (r.bitnami || r.text("KAFKA_SSL_CLIENT_AUTH") == "required")
	})
}

// bitnamiConfigDir is where Bitnami's image has its configuration. At each start it copies a mounted
// directory there.
const bitnamiConfigDir = "/opt/bitnami/kafka/config"

// findBitnamiFile returns the path of the file that Bitnami's image would have under that name in
// bitnamiConfigDir, or "".
func (r *securityReader) findBitnamiFile(name string) string {
	if r.notes.image.root == "" {
		return ""
	}
	mounted := cmp.Or(r.text(mountedDirVariable), bitnamiMountedDir)
	if file := lookupVariable(r.environ, mountedDirVariable+"_FILE"); file.value != "" {
		dir, _ := file.readFile() // readMountedFile has reported an error
		mounted = cmp.Or(dir, bitnamiMountedDir)
	}
	for _, dir := range []string{mounted, "/opt/bitnami/kafka/conf", bitnamiConfigDir} {
		if path := r.notes.image.path(filepath.Join(dir, name)); !isMissing(path) {
			return path
		}
	}
	return ""
}

// isMissing reports whether there is certainly no file at path. A file that cannot be examined counts as
// present, so that reading it reports why. Docker mounts a directory in place of a file that the host lacks.
func isMissing(path string) bool {
	info, err := os.Stat(path)
	return isAbsent(err) || (err == nil && info.IsDir())
}

// followCopiedFiles points the keys that name a copy in bitnamiConfigDir to the mounted original.
func (r *securityReader) followCopiedFiles() {
	for _, key := range r.set.names() {
		if key != jaasFileKey && !strings.HasSuffix(key, "store.location") {
			continue
		}
		name, ok := strings.CutPrefix(strings.TrimSpace(r.set[key].value), bitnamiConfigDir+"/")
		if !ok {
			continue
		}
		if path := r.findBitnamiFile(name); path != "" {
			r.put(key, path, r.set[key].origin)
		}
	}
}
