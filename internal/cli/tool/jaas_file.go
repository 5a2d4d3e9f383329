package tool

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"slices"
	"strings"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
	"barnabas/internal/security/credentials/jaas"
	"barnabas/internal/security/credentials/keystore"
	"barnabas/internal/security/credentials/login"
)

// addFileLogin gives a SASL client without sasl.jaas.config the section KafkaClient of the JAAS file
// that KAFKA_OPTS names. Other clients do not read the file, which is often a server's.
func addFileLogin(props map[string]string) error {
	text := func(key string) string { return strings.TrimSpace(props[key]) }
	path := jaasFileOf(os.Getenv("KAFKA_OPTS"))
	if path == "" || text("sasl.jaas.config") != "" || !strings.HasPrefix(strings.ToUpper(text("security.protocol")), "SASL") {
		return nil
	}
	mechanism := cmp.Or(text("sasl.mechanism"), "GSSAPI")
	if mechanism == "OAUTHBEARER" && text("sasl.oauthbearer.client.credentials.client.id") != "" {
		return nil // the properties have the login
	}
	module, err := readClientModule(path, mechanism)
	if mechanism == "OAUTHBEARER" && module.Kind() != mechanism {
		return nil // it may need no module, and the client reports what is missing
	}
	if err != nil {
		return fmt.Errorf("sasl.jaas.config is not set, and the JAAS file %s of KAFKA_OPTS gives no login: %w", path, err)
	}
	props["sasl.jaas.config"] = JAASConfig(module)
	return nil
}

// JAASConfig returns a login module as the value of sasl.jaas.config.
func JAASConfig(module jaas.Module) string {
	escape := strings.NewReplacer(`\`, `\\`, `"`, `\"`, "\n", `\n`, "\r", `\r`).Replace
	var text strings.Builder
	text.WriteString(module.Class + " required")
	for _, name := range sorting.Keys(module.Options) {
		text.WriteString(` "` + escape(name) + `"="` + escape(module.Options[name]) + `"`)
	}
	return text.String() + ";"
}

// jaasFileOf returns the JAAS file that the options of a JVM name last, or "".
func jaasFileOf(options string) string {
	for _, option := range slices.Backward(strings.Fields(options)) {
		if path, ok := strings.CutPrefix(strings.Trim(option, `"'`), "-Djava.security.auth.login.config="); ok {
			return posix.PathOfURL(strings.TrimPrefix(strings.Trim(path, `="'`), "file:"))
		}
	}
	return ""
}

// readClientModule returns the only module of the section KafkaClient, or its first for the
// mechanism. Errors quote nothing from the file.
func readClientModule(path, mechanism string) (jaas.Module, error) {
	text, err := keystore.ReadFile(path)
	if err != nil {
		return jaas.Module{}, err
	}
	sections, err := jaas.ParseFile(string(text))
	if err != nil {
		return jaas.Module{}, err
	}
	modules := sections["KafkaClient"]
	if len(modules) == 0 {
		return jaas.Module{}, errors.New("it has no section KafkaClient")
	}
	if len(modules) > 1 {
		modules = slices.DeleteFunc(modules, func(m jaas.Module) bool { return !servesMechanism(m, mechanism) })
	}
	if len(modules) == 0 {
		return jaas.Module{}, fmt.Errorf("its section KafkaClient has no module for %s", mechanism)
	}
	for _, value := range modules[0].Options {
		if _, rest, _ := strings.Cut(value, "${"); strings.Contains(rest, "}") {
			return jaas.Module{}, errors.New("a value refers to a Java system property with ${...}, which is not supported; write the value itself")
		}
	}
	return modules[0], nil
}

func servesMechanism(m jaas.Module, mechanism string) bool {
	if m.Class == jaas.IAMModule {
		return mechanism == login.IAMMechanism
	}
	return m.Kind() != "" && strings.HasPrefix(mechanism, m.Kind())
}
