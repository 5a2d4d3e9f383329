package images

import (
	"slices"
	"strings"

	"barnabas/internal/config/source"
)

// Input is what a translator reads and changes.
type Input struct {
	Environ       []string
	File          string // the configuration file in the command, or ""
	DefaultLogDir string // "" if the command has none
	// Root is the directory below which fixed paths are looked for. If it is empty, that is / with
	// the default log directory of the Barnabas image, and otherwise they are not looked for.
	Root string

	// Settings has those of File. The translator adds to it, and reports in Notes.
	Settings source.Settings
	Notes    *source.Notes

	// IsKey reports whether a node has a key with that name. IsKnown also accepts a key with a
	// listener's prefix, and the keys of plugins.
	IsKey, IsKnown func(name string) bool
}

// translation has the rules that all images share.
type translation struct {
	in    Input
	env   environment
	set   source.Settings
	notes *source.Notes

	literal bool // see TakeLiterally
}

func newTranslation(in Input) translation {
	return translation{in: in, env: parseEnvironment(in.Environ), set: in.Settings, notes: in.Notes}
}

// keyOf returns the key that a variable names, or "". BARNABAS_ADMIN_LISTENER is short for
// barnabas.admin.listener.
func (t *translation) keyOf(v variable) string {
	prefix, rest := cutPrefix(v.name)
	key := environmentKey(rest)
	switch own := "barnabas." + key; {
	case prefix == ownPrefix && !t.in.IsKey(key) && t.in.IsKey(own):
		return own
	case prefix == bitnamiPrefix:
		return strings.NewReplacer("sasl.ssl", "sasl_ssl", "sasl.plaintext", "sasl_plaintext").Replace(key)
	}
	return key
}

// fileKeyOf returns the key whose value is in the file that KAFKA_CFG_NAME_FILE names.
func (t *translation) fileKeyOf(v variable) (key string, ok bool) {
	key, ok = strings.CutSuffix(t.keyOf(v), ".file")
	return key, ok && v.prefix() == bitnamiPrefix && t.in.IsKey(key)
}

// readVariable sets the key of a variable, or reports why the variable has no effect.
func (t *translation) readVariable(v variable, key string) (err error) {
	fileKey, inFile := t.fileKeyOf(v)
	if inFile {
		key = fileKey
		v.value, err = v.readFile()
	}
	switch {
	case err != nil:
	case v.isBlank() && (key == "listeners" || key == "advertised.listeners" || key == "log.dirs"):
		// The images treat these as not set.
	case t.in.IsKnown(key):
		if !inFile && v.prefix() != ownPrefix {
			v.value, err = t.propertyValue(v)
		}
		if err == nil {
			t.set.Replace(key, v.setting(), t.notes)
		}
	case v.is("KAFKA_CERTIFICATE_PASSWORD"):
		err = t.readCertificatePassword(v)
	case v.name == optionsVariable && t.readOptions(v.value):
	case v.injected() || t.reportSpecial(v) || key == "":
	default:
		t.set[key] = v.setting() // config warns of an unknown key
	}
	return err
}

// offer sets a key unless it is set, because the key itself takes precedence over a variable that stands for it.
func (t *translation) offer(key string, v variable) {
	if !t.set.Has(key) {
		t.set[key] = v.setting()
	}
}

func (t *translation) readCertificatePassword(v variable) (err error) {
	if v.isBlank() {
		return nil
	}
	v.value = strings.TrimSpace(v.value)
	if strings.HasSuffix(v.name, "_FILE") {
		v.value, err = v.readFile()
	}
	t.offer("ssl.keystore.password", v)
	t.offer("ssl.truststore.password", v)
	return err
}

const optionsVariable = "KAFKA_OPTS"

// readOptions applies those options of a JVM that stand for keys, and reports whether there are any.
func (t *translation) readOptions(text string) bool {
	v := variable{name: optionsVariable}
	options := strings.Fields(text)
	read := 0
	for _, option := range slices.Backward(options) {
		property, value, _ := strings.Cut(option, "=")
		switch property {
		case "-Djava.security.auth.login.config":
			v.value = strings.TrimPrefix(strings.Trim(value, `="'`), "file:")
			t.offer(jaasFileKey, v)
		case "-Dorg.apache.kafka.sasl.oauthbearer.allowed.urls":
			v.value = strings.Trim(value, `"'`) // a URL may end in an equals sign
			t.offer("barnabas.oauthbearer.allowed.urls", v)
		case "-Djava.security.krb5.conf", "-Djava.security.krb5.realm", "-Djava.security.krb5.kdc":
			// Package krb5conf reads these from the environment, as it does for clients.
		default:
			continue
		}
		read++
	}
	if read > 0 && read < len(options) {
		t.notes.Warn(v.origin(), v.name, "has options for a JVM beside those for JAAS, Kerberos and OAUTHBEARER, and there is no JVM")
	}
	return read > 0
}

// AddDefaultLogDir applies the default log directory of the command.
func (t *translation) AddDefaultLogDir() {
	if t.in.DefaultLogDir != "" && !t.set.Has("log.dir") {
		t.set.SetDefault("log.dirs", t.in.DefaultLogDir)
	}
}
