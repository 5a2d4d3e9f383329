package registryclient

import (
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
)

// Presence says what a probe has found at an address.
type Presence int

// The results of Probe.
const (
	// Undecided is a server that fails, hangs or hangs up. A registry can do each of these, and so
	// can a proxy in front of one, so a caller must not conclude that there is no registry.
	Undecided Presence = iota
	// Present is a schema registry, also one that refuses the request.
	Present
	// NothingListens is an address that accepts no connection.
	NothingListens
	// OtherServer is a server whose response is not that of a registry.
	OtherServer
	// OtherLogin is a web server that asks for a login, but not in the way of a registry.
	OtherLogin
	// ExpectsTLS is a server with TLS at an address that begins with http://.
	ExpectsTLS
)

const (
	// probePath is a subject that is not expected to exist. Every registry refuses it with a code
	// of its own, whereas any web server may respond to / or /subjects with some JSON.
	probePath = "/subjects/barnabas-probe/versions"
	// maxProbeBytes is more than a registry's refusal takes.
	maxProbeBytes = 4 << 10
)

// Probe finds out whether a registry is at the client's first URL. It does not repeat its request,
// and the result is Undecided if ctx ends first.
func (c *Client) Probe(ctx context.Context) Presence {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.config.URLs[0]+probePath, nil)
	if err != nil {
		return Undecided
	}
	request.Header.Set("Accept", contentType)
	if c.config.Authorization != "" {
		request.Header.Set("Authorization", c.config.Authorization)
	}
	presence := Undecided
	response, err := c.http.Do(request)
	failure, isNetworkFailure := errors.AsType[*net.OpError](err)
	switch {
	case err == nil:
		presence = presenceOf(response)
	case ctx.Err() != nil:
		return Undecided
	case isNetworkFailure && failure.Op == "dial":
		return NothingListens
	case strings.Contains(err.Error(), "malformed HTTP"): // net/http has no type for this error
		presence = OtherServer
	}
	// To plain HTTP, a server with TLS responds with the status 400, sends an alert, or hangs up.
	mayExpectTLS := err != nil || response.StatusCode == http.StatusBadRequest
	if mayExpectTLS && presence != Present && request.URL.Scheme == "http" && speaksTLS(ctx, request.URL) {
		return ExpectsTLS
	}
	return presence
}

// presenceOf reads and closes the response to a probe.
func presenceOf(response *http.Response) Presence {
	data, err := io.ReadAll(io.LimitReader(response.Body, maxProbeBytes))
	err = errors.Join(err, response.Body.Close())
	var refusal Error
	_ = json.Unmarshal(data, &refusal) // the code of any other body is 0
	status := response.StatusCode
	wantsLogin := status == http.StatusUnauthorized || status == http.StatusForbidden
	// The REST proxy and Connect have errors of the same form, but for an unknown path their code is 404.
	hasRegistryCode := refusal.Code/100 == status || (wantsLogin && refusal.Code == status)
	switch {
	case hasRegistryCode || strings.Contains(response.Header.Get("Content-Type"), "schemaregistry"):
		return Present
	case err != nil || isTemporary(status):
		return Undecided
	case wantsLogin:
		return OtherLogin
	}
	return OtherServer
}

// speaksTLS reports whether a server responds to the start of a TLS handshake with a certificate or an alert.
func speaksTLS(ctx context.Context, u *url.URL) bool {
	conn, err := new(tls.Dialer).DialContext(ctx, "tcp", u.Host)
	if err == nil {
		_ = conn.Close() // nothing was written
		return true
	}
	_, isUntrusted := errors.AsType[*tls.CertificateVerificationError](err)
	alert, isNetworkFailure := errors.AsType[*net.OpError](err)
	return isUntrusted || (isNetworkFailure && alert.Op == "remote error")
}
