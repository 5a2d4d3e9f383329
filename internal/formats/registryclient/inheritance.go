package registryclient

import (
	"cmp"
	"crypto/tls"
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"barnabas/internal/base/httpclient"
)

const urlKey = "schema.registry.url"

// Inheritance is the connection that a Connect worker offers to the converters of one connector. The zero value offers nothing.
type Inheritance struct {
	// Worker is the worker's own connection. It has no URLs if the worker names no registry.
	Worker Config
	// Preferred is the Authorization of a connector's own Kafka login, or "". It is used in place of the worker's login,
	// unless the registry refuses it.
	Preferred string
	// Delegation is nil unless the connector has an owner.
	Delegation *Delegation
}

// Delegation is how the converters of a connector act for its owner.
type Delegation struct {
	// Authorization replaces that of the worker. Header limits it to the owner's rights.
	Authorization string
	Header        http.Header
	// OfWorker is set for the worker's default converters. A login in their properties is the worker's, so the owner
	// must not get its rights.
	OfWorker bool
}

// BasicAuthorization returns the value of the Authorization header for a user and a password that a colon separates.
func BasicAuthorization(userInfo string) string {
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(userInfo))
}

// ReadInheritingConfig is ReadConfig for a worker or a converter, which has Kafka's login unless it names another. So
// basic.auth.credentials.source=SASL_INHERIT is the same as no such key, and sends that login to no further URL.
func ReadInheritingConfig(property func(name string) string) (Config, error) {
	return ReadConfig(func(name string) string {
		value := property(name)
		if value == "SASL_INHERIT" && strings.HasSuffix(name, "basic.auth.credentials.source") {
			return ""
		}
		return value
	})
}

// NewClient returns the client of a converter, whose properties are as for ReadConfig. The converter inherits what it does
// not set, but nothing if it names a URL that the worker does not. Such a client gets its connections from newHTTP.
func (i Inheritance) NewClient(property func(name string) string, newHTTP func(httpclient.Options) *http.Client) (*Client, error) {
	own, err := ReadInheritingConfig(func(name string) string {
		if name == urlKey {
			return cmp.Or(property(name), strings.Join(i.Worker.URLs, ","))
		}
		return property(name)
	})
	if err != nil {
		return nil, err
	}
	if !i.isWorkersRegistry(own.URLs) {
		c := newClient(own, newHTTP)
		c.workersAddress = strings.Join(i.Worker.URLs, ",")
		return i.withLogins(c), nil
	}
	own.TLS.RootCAs = cmp.Or(own.TLS.RootCAs, i.Worker.TLS.RootCAs)
	hasLogin := own.Authorization != "" || len(own.TLS.Certificates) > 0
	if d := i.Delegation; d != nil && (!hasLogin || d.OfWorker) {
		return i.delegatedClient(own), nil
	}
	if !hasLogin {
		own.Authorization = i.Worker.Authorization
		own.Audience = i.Worker.Audience
		own.TLS.Certificates = i.Worker.TLS.Certificates
	}
	return i.withLogins(New(own)), nil
}

// adviseInheritance adds the remedy to an error that the worker's connection may not have.
func (c *Client) adviseInheritance(err error) error {
	if c.workersAddress == "" || !isTLSOrLoginFailure(err) {
		return err
	}
	return fmt.Errorf("%w; the converter's URL is not the worker's (%s), so it inherits neither trust store nor login; "+
		"omit %s to use the worker's connection", err, c.workersAddress, urlKey)
}

func isTLSOrLoginFailure(err error) bool {
	if refusal, ok := errors.AsType[*Error](err); ok {
		return refusal.Status == http.StatusUnauthorized || refusal.mayExpectTLS
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	alert, isNetworkFailure := errors.AsType[*net.OpError](err)
	return isUntrusted || errors.Is(err, http.ErrSchemeMismatch) || (isNetworkFailure && alert.Op == "remote error")
}

func (i Inheritance) isWorkersRegistry(urls []string) bool {
	for _, own := range urls {
		if !slices.ContainsFunc(i.Worker.URLs, func(known string) bool { return isSameURL(own, known) }) {
			return false
		}
	}
	return true
}

// isSameURL compares two URLs that ReadConfig has accepted.
func isSameURL(first, second string) bool {
	a, errA := url.Parse(first)
	b, errB := url.Parse(second)
	return errA == nil && errB == nil && a.Scheme == b.Scheme && strings.EqualFold(a.Host, b.Host) && a.EscapedPath() == b.EscapedPath()
}

// delegatedClient takes no trust store from an owner, because that would choose who gets the worker's password.
func (i Inheritance) delegatedClient(own Config) *Client {
	secure := &tls.Config{MinVersion: tls.VersionTLS12, RootCAs: i.Worker.TLS.RootCAs, Certificates: i.Worker.TLS.Certificates}
	if i.Delegation.OfWorker {
		secure.RootCAs = own.TLS.RootCAs
	}
	if i.Delegation.OfWorker && len(own.TLS.Certificates) > 0 {
		secure.Certificates = own.TLS.Certificates
	}
	c := New(Config{URLs: own.URLs, Authorization: cmp.Or(i.Delegation.Authorization, own.Authorization), TLS: secure})
	c.AuthorizeWith(i.Delegation.addHeader)
	return c
}

// withLogins adapts a client that may have the worker's login to its connector, and returns it.
func (i Inheritance) withLogins(c *Client) *Client {
	own := c.config
	isWorkersLogin := own.Authorization != "" && own.Authorization == i.Worker.Authorization
	switch d := i.Delegation; {
	case d != nil && d.OfWorker:
		if isWorkersLogin {
			c.config.Authorization = d.Authorization
		}
		c.AuthorizeWith(d.addHeader)
	case i.Preferred != "" && isWorkersLogin:
		// A registry that follows ACLs gives the connector's Kafka user the subjects of its topics. One with a file of
		// users knows only the worker's. An upgrade turns one into the other while the connector runs.
		c.config.Authorization = i.Preferred
		c.otherLogin = own.Authorization
	}
	return c
}

func (d *Delegation) addHeader(request *http.Request) error {
	maps.Copy(request.Header, d.Header)
	return nil
}
