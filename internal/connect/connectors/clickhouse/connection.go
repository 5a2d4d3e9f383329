package clickhouse

import (
	"cmp"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/url"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/connectors/clickhouse/endpoint"
)

const propertiesKey = "jdbcConnectionProperties"

// connection holds the keys that describe the server.
type connection struct {
	host           string
	port           int
	user, password string
	ssl            bool
	serverName     string
	// properties has the names in lower case.
	properties     map[string]string
	proxyType      string
	proxyHost      string
	proxyPort      int
	timeoutSeconds int
	insertTimeout  time.Duration
	settings       map[string]string
	limits         *confine.Limits

	// warnings describe mistakes in any of the connector's keys that ClickHouse's own connector accepts. Each task logs them.
	warnings []string
}

// Confine implements confine.Plugin.
func (c *connection) Confine(limits *confine.Limits) { c.limits = limits }

func (c *connection) defineConnection(k *connect.Keys) {
	var properties string
	k.Group("Connection")
	k.String(&c.host, "hostname", "", "The host of the server.").Required()
	k.Int(&c.port, "port", 8443, "The port of its HTTP interface.").Min(1).Max(65535)
	k.Bool(&c.ssl, "ssl", false, "Whether to use TLS. The default is true for the ports 443 and 8443, and false for others.").NoDefault()
	k.String(&c.user, "username", "default", "The user.")
	k.Password(&c.password, "password", "The user's password.")
	k.Password(&properties, propertiesKey, "Options in the form of a URL's query: ssl; sslmode, strict or none; and the PEM files sslrootcert, sslcert and sslkey. Others are ignored with a warning.")
	k.String(&c.serverName, "ssl_socket_sni", "", "The name to send in the TLS handshake and to expect in the certificate, if it is not hostname.")
	k.String(&c.proxyType, "proxyType", "", "HTTP or SOCKS to use a proxy. Any other value means none.")
	k.String(&c.proxyHost, "proxyHost", "", "The host of the proxy.")
	k.Int(&c.proxyPort, "proxyPort", -1, "The port of the proxy.")
	k.Int(&c.timeoutSeconds, "timeoutSeconds", 30, "The limit for connecting and for reading a table's definition. 0 means none.").Min(0).Max(600)
	k.Millis(&c.insertTimeout, "clickhouseClientInsertTimeoutMs", 4*time.Minute, "The time after which an insert is repeated. Keep it below max.poll.interval.ms.").Min(100)
	c.definePairs(k, &c.settings, "clickhouseSettings", ",", "Settings of the server for each statement, as name=value, separated by commas.")
	k.NoEffect("the task waits, with the worker's back-off, until the server responds", "retryCount")
	k.NoEffect("there is one HTTP client", "client_version")
	k.Validate(func() error {
		values, err := url.ParseQuery(strings.TrimPrefix(properties, "?"))
		if err != nil {
			c.warnings = append(c.warnings, "a part of "+propertiesKey+" is not of the form name=value&name=value, and is ignored")
		}
		c.properties = map[string]string{}
		for name := range values {
			c.properties[strings.ToLower(name)] = values.Get(name)
		}
		if _, set := k.Lookup("ssl"); !set {
			c.ssl = c.port == 443 || c.port == 8443
		}
		c.ssl = c.ssl || strings.EqualFold(c.properties["ssl"], "true")
		return c.check()
	})
}

func (c *connection) check() error {
	if strings.ContainsAny(c.host, "/?#@ ") || (strings.Contains(c.host, ":") && net.ParseIP(strings.Trim(c.host, "[]")) == nil) {
		return connect.Invalid("hostname", "it must be a host without a scheme, port or path")
	}
	if c.proxy() != nil && (c.proxyHost == "" || c.proxyPort < 1) {
		return connect.Invalid("proxyType", "a proxy needs proxyHost and proxyPort")
	}
	return c.limits.CheckPaths(propertiesKey, c.properties["sslrootcert"], c.properties["sslcert"], c.properties["sslkey"])
}

func (c *connection) proxy() *url.URL {
	address := net.JoinHostPort(c.proxyHost, strconv.Itoa(c.proxyPort))
	switch strings.ToUpper(c.proxyType) {
	case "HTTP":
		return &url.URL{Scheme: "http", Host: address}
	case "SOCKS":
		return &url.URL{Scheme: "socks5", Host: address}
	}
	return nil
}

// open returns a client. It reads the files for TLS.
func (c *connection) open(task connect.Task) (*endpoint.Client, error) {
	config := endpoint.Config{Address: net.JoinHostPort(strings.Trim(c.host, "[]"), strconv.Itoa(c.port)),
		User: cmp.Or(c.user, "default"), Password: c.password, Proxy: c.proxy(), Settings: maps.Clone(c.settings),
		QueryTimeout: time.Duration(c.timeoutSeconds) * time.Second, ExecTimeout: c.insertTimeout, Limits: c.limits}
	delete(config.Settings, rawTimes) // The sink applies it, also for a server that would refuse it as unknown.
	for _, warning := range c.warnings {
		task.WarnOnce(warning)
	}
	for name := range c.properties {
		switch name {
		case "ssl", "sslmode", "sslrootcert", "sslcert", "sslkey":
		default:
			task.WarnOnce("the option " + name + " of " + propertiesKey + " has no effect")
		}
	}
	if c.ssl {
		var err error
		config.TLS, err = c.loadTLS()
		if err != nil {
			return nil, connect.Fatal(fmt.Errorf("%s: %w", propertiesKey, err))
		}
	}
	return endpoint.New(config), nil
}

func (c *connection) loadTLS() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12, ServerName: c.serverName}
	config.InsecureSkipVerify = strings.EqualFold(c.properties["sslmode"], "none")
	if file := c.properties["sslrootcert"]; file != "" {
		text, err := c.limits.ReadStore(file)
		if err != nil {
			return nil, err
		}
		config.RootCAs = x509.NewCertPool()
		if !config.RootCAs.AppendCertsFromPEM(text) {
			return nil, errors.New("sslrootcert has no certificate in PEM")
		}
	}
	if file := c.properties["sslcert"]; file != "" {
		certificate, err := c.limits.ReadStore(file)
		if err != nil {
			return nil, err
		}
		key, err := c.limits.ReadStore(cmp.Or(c.properties["sslkey"], file))
		if err != nil {
			return nil, err
		}
		identity, err := tls.X509KeyPair(certificate, key)
		if err != nil {
			return nil, err
		}
		config.Certificates = []tls.Certificate{identity}
	}
	return config, nil
}
