package images

import (
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
)

// listenerVariables are Bitnami's variables whose keys depend on the node's listeners.
func listenerVariables() []string {
	return []string{"KAFKA_CLIENT_USERS", "KAFKA_CLIENT_PASSWORDS", "KAFKA_INTER_BROKER_USER", "KAFKA_INTER_BROKER_PASSWORD",
		"KAFKA_CONTROLLER_USER", "KAFKA_CONTROLLER_PASSWORD", "KAFKA_TLS_CLIENT_AUTH"}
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

// bitnamiSecurity translates Bitnami's variables and files for TLS and SASL. It is used once.
type bitnamiSecurity struct {
	*security

	// given has Bitnami's variables that are not empty, by their names without the suffix _FILE.
	given map[string]variable
	// used has the names in given that had an effect.
	used map[string]bool
	// hasFile says that a configuration file gives settings.
	hasFile bool
	// defaults says that Bitnami's defaults apply. They do not apply to a file.
	defaults bool
}

func newBitnamiSecurity(s *security) (*bitnamiSecurity, error) {
	r := &bitnamiSecurity{security: s, given: map[string]variable{}, used: map[string]bool{}}
	r.hasFile = s.fileOnly || slices.ContainsFunc(s.set.Names(), func(key string) bool { return s.set[key].Origin.File != "" })
	r.defaults = s.bitnamiListeners && !r.hasFile
	return r, r.readGiven()
}

// readGiven fills given. As in Bitnami's image, NAME_FILE takes precedence over NAME.
func (r *bitnamiSecurity) readGiven() (err error) {
	for _, v := range r.env {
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
				return v.origin().Errorf("the file is empty")
			}
			r.given[name] = v
		}
	}
	return nil
}

// take returns one of Bitnami's variables, and notes that it has an effect. Its value is empty if it is not set.
func (r *bitnamiSecurity) take(name string) variable {
	r.used[name] = true
	return r.given[name]
}

func (r *bitnamiSecurity) warnOfUnused() {
	for _, name := range sorting.Keys(r.given) {
		why := "no listener needs it"
		switch {
		case r.used[name]:
			continue
		case slices.Contains(clientFileVariables(), name):
			why = "no producer.properties or consumer.properties is written"
		case r.fileOnly:
			why = "the mounted server.properties has all settings"
		case name == tlsTypeVariable:
			why = "the format of a store is detected from its content"
		}
		r.notes.Warn(r.given[name].origin(), r.given[name].name, "has no effect: "+why)
	}
}

// bitnamiConfigDir is where Bitnami's image has its configuration. At each start it copies a mounted
// directory there.
const bitnamiConfigDir = "/opt/bitnami/kafka/config"

// findBitnamiFile returns the path of the file that Bitnami's image would have under that name in
// bitnamiConfigDir, or "".
func (r *bitnamiSecurity) findBitnamiFile(name string) string {
	if r.root == "" {
		return ""
	}
	for _, dir := range []string{r.mountedDir, "/opt/bitnami/kafka/conf", bitnamiConfigDir} {
		if path := r.path(filepath.Join(dir, name)); !isMissing(path) {
			return path
		}
	}
	return ""
}

// followCopiedFiles points the keys that name a copy in bitnamiConfigDir to the mounted original.
func (r *bitnamiSecurity) followCopiedFiles() {
	for _, key := range r.set.Names() {
		if key != jaasFileKey && !strings.HasSuffix(key, "store.location") {
			continue
		}
		name, ok := strings.CutPrefix(r.set.Text(key), bitnamiConfigDir+"/")
		if !ok {
			continue
		}
		if path := r.findBitnamiFile(name); path != "" {
			r.put(key, path, r.set[key].Origin)
		}
	}
}
