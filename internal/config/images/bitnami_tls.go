package images

import (
	"cmp"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/config/source"
)

const (
	clientAuthKey = "ssl.client.auth"

	clientAuthVariable = "KAFKA_TLS_CLIENT_AUTH"
	tlsTypeVariable    = "KAFKA_TLS_TYPE"
	trustStoreVariable = "KAFKA_TLS_TRUSTSTORE_FILE"
)

// clientAuthListener returns NAME for the variable KAFKA_TLS_NAME_CLIENT_AUTH, and "" for all others.
func clientAuthListener(variable string) string {
	rest, hasPrefix := strings.CutPrefix(variable, "KAFKA_TLS_")
	listener, hasSuffix := strings.CutSuffix(rest, "_CLIENT_AUTH")
	if !hasPrefix || !hasSuffix {
		return ""
	}
	return listener
}

// readTLS gives the TLS listeners their stores and their client authentication.
func (r *bitnamiSecurity) readTLS() {
	listeners := slices.DeleteFunc(slices.Clone(r.node.Listeners), func(l Listener) bool { return !l.TLS })
	if !r.fileOnly {
		r.refuseUnknownListeners()
	}
	for _, l := range listeners {
		byBitnami := false
		if !r.fileOnly {
			byBitnami = r.addBitnamiStores(l)
			r.addClientAuth(l, byBitnami)
		}
		r.checkTrust(l, byBitnami)
	}
}

func (r *bitnamiSecurity) hasKeyStore(l Listener) bool {
	return r.value(l, "ssl.keystore.location") != "" || r.value(l, "ssl.keystore.key") != ""
}

func (r *bitnamiSecurity) hasTrustStore(l Listener) bool {
	return r.value(l, "ssl.truststore.location") != "" || r.value(l, "ssl.truststore.certificates") != ""
}

// addBitnamiStores gives a listener the stores that it lacks from Bitnami's certificate directories. It
// reports whether the listener's TLS is configured in the way of that image.
func (r *bitnamiSecurity) addBitnamiStores(l Listener) (byBitnami bool) {
	byBitnami = r.defaults || r.env.anySet("KAFKA_CERTIFICATE_PASSWORD", "KAFKA_CERTIFICATE_PASSWORD_FILE", "KAFKA_CFG_SSL_KEYSTORE_LOCATION") ||
		r.given[tlsTypeVariable].value != "" || r.given[trustStoreVariable].value != ""
	extension := ".jks"
	if strings.EqualFold(r.given[tlsTypeVariable].value, "PEM") {
		extension = ".pem"
	}
	if !r.hasKeyStore(l) && !r.hasFile {
		found := r.addBitnamiKeyStore(l, extension)
		if !found && byBitnami && l.Served && r.root != "" {
			r.fail(source.Origin{Name: "listener " + l.Name}, "TLS needs a key store: mount kafka.keystore.jks in "+bitnamiConfigDir+"/certs, "+
				"or kafka.keystore.pem and kafka.keystore.key with KAFKA_TLS_TYPE=PEM, or set KAFKA_CFG_SSL_KEYSTORE_LOCATION")
		}
		byBitnami = byBitnami || found
	}
	byBitnami = byBitnami && !r.hasFile
	if r.hasTrustStore(l) {
		return byBitnami
	}
	key := l.prefix() + "ssl.truststore.location"
	if v := r.take(trustStoreVariable); v.value != "" {
		path := v.value
		if name, ok := strings.CutPrefix(path, bitnamiConfigDir+"/"); ok {
			path = cmp.Or(r.findBitnamiFile(name), path)
		}
		r.put(key, path, v.origin())
	} else if path := r.findBitnamiFile("certs/kafka.truststore" + extension); path != "" && byBitnami {
		r.take(tlsTypeVariable)
		r.put(key, path, source.Origin{Name: bitnamiDefault})
	}
	return byBitnami
}

func (r *bitnamiSecurity) addBitnamiKeyStore(l Listener, extension string) (found bool) {
	path := r.findBitnamiFile("certs/kafka.keystore" + extension)
	if path == "" {
		return false
	}
	if v := r.take(tlsTypeVariable); v.value != "" && !strings.EqualFold("."+v.value, extension) {
		r.fail(v.origin(), "must be JKS or PEM; JKS also reads a PKCS#12 store")
	}
	from := source.Origin{Name: bitnamiDefault}
	if extension == ".jks" {
		r.put(l.prefix()+"ssl.keystore.location", path, from)
		return true
	}
	keyPath := r.findBitnamiFile("certs/kafka.keystore.key")
	if keyPath == "" {
		return false
	}
	// No key names the private key and the chain as two files, so their text is set.
	for _, part := range [][2]string{{"ssl.keystore.certificate.chain", path}, {"ssl.keystore.key", keyPath}} {
		text, err := variable{name: tlsTypeVariable, value: part[1]}.readFile()
		if err != nil {
			r.errs = append(r.errs, err)
		}
		r.put(l.prefix()+part[0], text, from)
	}
	r.put(l.prefix()+"ssl.keystore.type", "PEM", from)
	password := r.set["ssl.keystore.password"]
	if strings.HasPrefix(password.Origin.Variable, "KAFKA_CERTIFICATE_PASSWORD") && r.value(l, "ssl.key.password") == "" {
		r.put(l.prefix()+"ssl.key.password", password.Value, password.Origin)
	}
	return true
}

// addClientAuth sets ssl.client.auth of a listener. Bitnami's default is required. It has no prefix
// there, so it does not reach a SASL_SSL listener.
func (r *bitnamiSecurity) addClientAuth(l Listener, byBitnami bool) {
	key := l.prefix() + clientAuthKey
	own := "KAFKA_TLS_" + l.Name + "_CLIENT_AUTH"
	switch {
	case r.set.Has(key):
	case r.given[own].value != "":
		v := r.take(own)
		r.set[key] = v.setting()
	case r.value(l, clientAuthKey) != "":
	case r.given[clientAuthVariable].value != "":
		v := r.take(clientAuthVariable)
		r.set[key] = v.setting()
		if r.defaults && l.SASL && l.Served && v.value == "required" {
			r.notes.Warn(v.origin(), v.name, "also applies to the SASL_SSL listener "+l.Name+", unlike in Bitnami's image; if its clients have no certificates, set "+own+"=none")
		}
	case byBitnami && !l.SASL && l.Served:
		r.put(key, "required", source.Origin{Name: bitnamiDefault})
	}
}

// refuseUnknownListeners refuses a request for client certificates on a listener that no node has. It is
// probably misspelled.
func (r *bitnamiSecurity) refuseUnknownListeners() {
	names := slices.Concat(r.set.ListenerNames("listeners"), r.set.ListenerNames("listener.security.protocol.map"))
	for _, name := range sorting.Keys(r.given) {
		v := r.given[name]
		switch listener := clientAuthListener(name); {
		case listener == "" && name != clientAuthVariable:
		case listener != "" && v.value != "none" && !slices.Contains(names, listener):
			r.fail(v.origin(), "there is no listener "+listener)
		case v.value == "none":
			r.take(name) // it requests nothing
		}
	}
}
