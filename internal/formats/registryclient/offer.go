package registryclient

import (
	"net/http"
	"sync/atomic"
)

// offer is a login that was not configured for the registry, which may not need one.
type offer struct {
	authorization string
	asked         atomic.Bool // the registry has responded with status 401
}

// Offer gives the client an Authorization header for the case that its Config has none. Without TLS, it
// is sent only to a registry that has asked for a login. Call it before the first request.
func (c *Client) Offer(authorization string) { c.offer.authorization = authorization }

func (o *offer) fits(r *http.Request) bool {
	return o.authorization != "" && r.Header.Get("Authorization") == ""
}

func (o *offer) addTo(r *http.Request) {
	if o.fits(r) && (r.URL.Scheme == "https" || o.asked.Load()) {
		r.Header.Set("Authorization", o.authorization)
	}
}

// answers reports whether a request should be repeated, because addTo now adds the login that it lacked.
func (o *offer) answers(r *http.Request, status int) bool {
	if status != http.StatusUnauthorized || !o.fits(r) {
		return false
	}
	o.asked.Store(true)
	return true
}
