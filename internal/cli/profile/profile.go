package profile

import (
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"
	"unicode"

	"barnabas/internal/base/settings"
	"barnabas/internal/connect/secrets"
)

// The keys of a profile's addresses.
const (
	ServersKey       = "bootstrap.servers"
	RegistryKey      = "schema.registry.url"
	ConnectKey       = "connect.url"
	TokenEndpointKey = "sasl.oauthbearer.token.endpoint.url"
)

const jaasKey = "sasl.jaas.config"

// Hidden stands for a value that is not shown.
const Hidden = "(hidden)"

// Profile is a named cluster.
type Profile struct {
	Name       string
	Properties map[string]string
	// Warning is what its user should know about the file, or "".
	Warning string
}

// Servers returns the bootstrap addresses, separated by commas.
func (p *Profile) Servers() string { return strings.Join(settings.List(p.Properties[ServersKey]), ",") }

// ClientProperties returns a new map with the properties of a Kafka client.
func (p *Profile) ClientProperties() map[string]string {
	props := maps.Clone(p.Properties)
	maps.DeleteFunc(props, func(key, _ string) bool { return isRegistryKey(key) || isConnectKey(key) })
	return props
}

// Shown returns the properties for display. A value is Hidden unless its key is known to hold no secret.
func (p *Profile) Shown() map[string]string {
	public := []string{ServersKey, "security.protocol", "sasl.mechanism", "acks", "isolation.level", "auto.offset.reset", ".url", ".location",
		".type", ".source", ".class", ".algorithm", ".protocol", ".protocols", ".scope", ".name", ".id", ".rack", ".ms", ".bytes", ".size"}
	shown := map[string]string{}
	for key, value := range p.Properties {
		if strings.HasSuffix(key, ".url") {
			value = strings.Join(publicURLs(value), ",")
		}
		if !slices.ContainsFunc(public, func(suffix string) bool { return strings.HasSuffix(key, suffix) }) || secrets.LooksSecret(key, value) {
			value = Hidden
		}
		shown[key] = value
	}
	return shown
}

// publicURLs returns the URLs of a list without their credentials, queries and final slashes.
// What is not an HTTP URL is Hidden.
func publicURLs(list string) []string {
	urls := settings.List(list)
	for i, text := range urls {
		u, err := url.Parse(text)
		// In https://user:12/34@host a part of the password is taken for the port.
		if err != nil || (u.Scheme != "http" && u.Scheme != "https") || u.Host == "" || strings.Contains(u.Path+u.RawQuery+u.Fragment, "@") {
			return []string{Hidden}
		}
		urls[i] = u.Scheme + "://" + u.Host + strings.TrimRight(u.EscapedPath(), "/")
	}
	return urls
}

var (
	keyPattern = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`^(acks|retries|[a-z][a-z0-9]*(\.[\w-]+)+)$`)
	})
	hostPattern = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[\w.:%-]+$`) })
	// The backslashes of C:\certs\ca.pem are escapes, and leave C:certsca.pem.
	damagedPath = sync.OnceValue(func() *regexp.Regexp { return regexp.MustCompile(`^[A-Za-z]:[^\\/]`) })
)

// errNoProperty does not quote the text, which may be the second line of a secret.
var errNoProperty = errors.New("this is not KEY=VALUE with the key of a Kafka client, such as security.protocol; a value that continues on the next line needs a \\ at the end")

// CheckKey fails for a word that cannot be the key of a Kafka client.
func CheckKey(key string) error {
	if !keyPattern().MatchString(key) {
		return errors.New("this is not the key of a Kafka client, such as security.protocol")
	}
	return nil
}

// WithDefaultPorts gives Kafka's usual port to the hosts of a list that have none.
func WithDefaultPorts(list string) string {
	addresses := settings.List(list)
	for i, address := range addresses {
		if !strings.Contains(address, ":") {
			addresses[i] += ":9092"
		}
	}
	return strings.Join(addresses, ",")
}

// checkProperty finds the mistakes that a client would report obscurely, or with the value.
func checkProperty(key, value string) error {
	isPath := strings.HasSuffix(key, ".location")
	switch {
	case CheckKey(key) != nil:
		return errNoProperty
	case strings.HasPrefix(value, `"`) && strings.HasSuffix(value, `"`) && !strings.HasSuffix(key, "password"):
		return fmt.Errorf("%s: remove the quotation marks around the value", key)
	case key == "sasl.jaas.config" && (strings.Contains(value, "\u00a0required") || strings.Contains(value, "required\u00a0") || strings.Contains(value, "=\u201c")):
		// Web pages and word processors put them there.
		return fmt.Errorf("%s has no-break spaces or typographic quotation marks; type plain ones", key)
	case key == ServersKey:
		return checkServers(value)
	case key == RegistryKey && slices.Contains(publicURLs(value), Hidden):
		return fmt.Errorf("%s must list URLs such as %s; put a login into basic.auth.user.info", key, DefaultRegistry)
	case key == ConnectKey && (slices.Contains(publicURLs(value), Hidden) || len(publicURLs(value)) > 1):
		return fmt.Errorf("%s must be one URL, such as %s; put a login into %s", key, DefaultConnect, connectPrefix+LoginKey)
	case isPath && (damagedPath().MatchString(value) || strings.ContainsFunc(value, unicode.IsControl)):
		return fmt.Errorf(`%s: write the path with / or \\, because a single \ is an escape`, key)
	case key == "sasl.username" || key == "sasl.password" || key == "sasl.mechanisms" || key == "ssl.ca.location":
		return fmt.Errorf("%s is a key of librdkafka; use the Java client's: sasl.mechanism, sasl.jaas.config and ssl.truststore.location", key)
	}
	return nil
}

func checkServers(list string) error {
	addresses := settings.List(list)
	valid := len(addresses) > 0
	for _, address := range addresses {
		if _, rest, ok := strings.Cut(address, "://"); ok {
			address = rest // clients ignore a listener's name
		}
		host, port, _ := net.SplitHostPort(address)
		_, err := strconv.ParseUint(port, 10, 16)
		valid = valid && err == nil && hostPattern().MatchString(host)
	}
	if !valid {
		return fmt.Errorf("%s must be HOST:PORT, or several with commas between them, and nothing else", ServersKey)
	}
	return nil
}
