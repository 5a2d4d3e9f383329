package worker

import (
	"cmp"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net"
	"net/http"
	"net/url"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/connect/worker/rest"
	"barnabas/internal/httpd"
)

// DefaultPort is the port of the default listener.
const DefaultPort = 8083

// listeners is the configuration of the REST API.
type listeners struct {
	main httpd.Config
	// admin is nil unless the routes below /admin have listeners of their own.
	admin *httpd.Config
	// noAdmin turns those routes off.
	noAdmin bool
	// byDefault is true if the main listener is on loopback without having been asked to be.
	byDefault bool
	// sharesTLS is true if a listener uses the ssl.* properties without a prefix.
	sharesTLS bool
	// client makes requests to other workers.
	client *http.Client

	// The rest.advertised.* properties. The scheme is always set.
	scheme, host string
	port         int64
}

func readListeners(s *httpd.Settings, log *slog.Logger) listeners {
	l := listeners{host: s.Text("rest.advertised.host.name", ""), port: s.Int("rest.advertised.port", 0, 0, 65535)}
	authentication := readAuthentication(s)

	// By default the API has no authentication, and only this machine reaches it. A worker that
	// advertises a host name is evidently meant to be reached, and has Apache Kafka's default.
	main := s.Text("listeners", "")
	l.byDefault = main == "" && (l.host == "" || isLoopback(l.host))
	if l.byDefault {
		main = fmt.Sprint("http://127.0.0.1:", DefaultPort)
	} else if main == "" {
		main = fmt.Sprint("http://:", DefaultPort)
	}
	shared := map[string]string{"host.name": l.host}
	for _, name := range []string{"access.control.allow.origin", "access.control.allow.methods", "access.control.allow.headers", "access.log.enable",
		"server.connection.limit", "max.request.body.bytes", "max.buffered.request.bytes", "client.timeout.ms", "idle.timeout.ms", "shutdown.graceful.ms"} {
		shared[name] = s.Text(name, "")
	}
	headers, err := parseHeaders(s.Text("response.http.headers.config", ""))
	s.Fail(err)

	ssl := l.tlsProperties(s, main, "listeners.https.")
	l.main = readHTTP(s, main, shared, ssl, log)
	l.main.Headers = headers
	l.main.Authentication = authentication
	// A key store that cannot be read has been reported.
	if l.main.TLS == nil || l.main.TLS.Certificates[0].PrivateKey != nil {
		l.client, err = rest.NewClient(ssl)
		s.Fail(err)
	}

	_, set := s.Peek("admin.listeners")[""]
	if admin := s.Text("admin.listeners", ""); admin != "" {
		c := readHTTP(s, admin, shared, l.tlsProperties(s, admin, "admin.listeners.https."), log)
		l.admin = &c
		c.Headers = headers
		c.Authentication = authentication
	} else {
		l.noAdmin = set
	}

	l.scheme = strings.ToLower(s.Text("rest.advertised.listener", ""))
	if l.scheme == "" {
		l.scheme = "https"
		if l.has("http") {
			l.scheme = "http"
		}
	} else if !l.has(l.scheme) {
		s.Fail(fmt.Errorf("rest.advertised.listener: none of the listeners has the protocol %q", l.scheme))
	}
	return l
}

func (l *listeners) has(scheme string) bool {
	return (scheme == "http" || scheme == "https") && slices.ContainsFunc(l.main.Listeners, func(one httpd.Listener) bool { return one.HTTPS == (scheme == "https") })
}

func isLoopback(host string) bool {
	return strings.EqualFold(host, "localhost") || net.ParseIP(host).IsLoopback()
}

// readHTTP gives httpd its properties under the names that it knows.
func readHTTP(s *httpd.Settings, urls string, shared, ssl map[string]string, log *slog.Logger) httpd.Config {
	properties := map[string]string{"listeners": urls}
	maps.Copy(properties, shared)
	for name, value := range ssl {
		switch {
		case name == "ssl.client.auth":
			properties["ssl.client.authentication"] = value
		case !isForClient(name, ssl):
			properties[name] = value
		}
	}
	own := httpd.NewSettings(properties)
	c := httpd.ReadConfig(own, DefaultPort)
	s.Fail(own.Finish(log))
	return c
}

// advertised returns the URL by which other workers reach this one. The URLs are those of the main
// listeners, in their order, with the ports that were bound.
func (l *listeners) advertised(urls []string) (string, error) {
	i := slices.IndexFunc(urls, func(u string) bool { return strings.HasPrefix(u, l.scheme+"://") })
	bound, err := url.Parse(urls[i])
	if err != nil {
		return "", err
	}
	host, _, err := net.SplitHostPort(l.main.Listeners[i].Address)
	if err != nil {
		return "", err
	}
	host = cmp.Or(strings.Trim(l.host, "[]"), host)
	if host == "" || net.ParseIP(host).IsUnspecified() {
		host, err = ownAddress()
		if err != nil {
			return "", fmt.Errorf("set rest.advertised.host.name: %w", err)
		}
	}
	port := bound.Port()
	if l.port != 0 {
		port = strconv.FormatInt(l.port, 10)
	}
	return l.scheme + "://" + net.JoinHostPort(host, port) + "/", nil
}

// ownAddress returns the address of the machine's host name, as Apache Kafka does, because the name
// of a container often means nothing to its peers. A name that does not resolve is returned itself.
func ownAddress() (string, error) {
	name, err := os.Hostname()
	if err != nil {
		return "", err
	}
	addresses, _ := net.LookupIP(name)
	for _, ip := range addresses {
		if ip.To4() != nil && !ip.IsLoopback() {
			return ip.String(), nil
		}
	}
	return name, nil
}

// parseHeaders reads response.http.headers.config: rules "ACTION NAME:VALUE", separated by commas. A
// rule that contains a comma is quoted.
func parseHeaders(text string) (func(http.Header), error) {
	var rules []func(http.Header)
	quoted := false
	for _, rule := range strings.FieldsFunc(text, func(r rune) bool {
		quoted = quoted != (r == '"')
		return r == ',' && !quoted
	}) {
		rule = strings.TrimSpace(rule)
		if inner, ok := strings.CutPrefix(rule, `"`); ok {
			rule = strings.TrimSpace(strings.TrimSuffix(inner, `"`))
		}
		apply, err := parseHeaderRule(rule)
		if err != nil {
			return nil, fmt.Errorf("response.http.headers.config: %q: %w", rule, err)
		}
		rules = append(rules, apply)
	}
	return func(h http.Header) {
		for _, apply := range rules {
			apply(h)
		}
	}, nil
}

func parseHeaderRule(rule string) (func(http.Header), error) {
	head, value, found := strings.Cut(rule, ":")
	words := strings.Fields(head)
	if !found || len(words) != 2 {
		return nil, errors.New("a rule is ACTION NAME:VALUE")
	}
	name := words[1]
	value = strings.TrimSpace(value)
	action, isDate := strings.CutSuffix(strings.ToLower(words[0]), "date")
	change := map[string]func(http.Header, string, string){"set": http.Header.Set, "add": http.Header.Add}[action]
	if change == nil {
		return nil, errors.New("the action must be set, add, setDate or addDate")
	}
	if !isDate {
		return func(h http.Header) { change(h, name, value) }, nil
	}
	ms, err := strconv.ParseInt(value, 10, 43)
	if err != nil {
		return nil, errors.New("the value of a date is a number of milliseconds from now")
	}
	return func(h http.Header) {
		change(h, name, time.Now().Add(time.Duration(ms)*time.Millisecond).UTC().Format(http.TimeFormat))
	}, nil
}
