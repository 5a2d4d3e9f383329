package iceberg

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"barnabas/connect"
)

func (c *catalog) usesOAuth() bool {
	kind := c.properties["rest.auth.type"]
	return kind == "oauth2" || (kind == "" && (c.token != "" || c.properties["credential"] != ""))
}

func (c *catalog) authorize(ctx context.Context, r *http.Request) error {
	switch c.properties["rest.auth.type"] {
	case "none":
		return nil
	case "basic":
		r.SetBasicAuth(c.properties["rest.auth.basic.username"], c.properties["rest.auth.basic.password"])
		return nil
	}
	if c.properties["credential"] != "" && (c.token == "" || (!c.expires.IsZero() && time.Now().After(c.expires))) {
		if err := c.fetchToken(ctx); err != nil {
			return err
		}
	}
	if c.token != "" {
		r.Header.Set("Authorization", "Bearer "+c.token)
	}
	return nil
}

// fetchToken uses the OAuth client credentials flow. Its errors are not errors of the catalog, whose
// status a caller would take for that of its own request.
func (c *catalog) fetchToken(ctx context.Context) error {
	form := url.Values{"grant_type": {"client_credentials"}, "scope": {cmp.Or(c.properties["scope"], "catalog")}}
	id, secret, hasID := strings.Cut(c.properties["credential"], ":")
	if !hasID {
		secret = id
		id = ""
	}
	for name, value := range map[string]string{"client_id": id, "client_secret": secret, "audience": c.properties["audience"], "resource": c.properties["resource"]} {
		if value != "" {
			form.Set(name, value)
		}
	}
	r, err := http.NewRequestWithContext(ctx, http.MethodPost, cmp.Or(c.properties["oauth2-server-uri"], c.root()+"/oauth/tokens"), strings.NewReader(form.Encode()))
	if err != nil {
		return connect.Fatal(err)
	}
	r.Header.Set("Content-Type", "application/x-www-form-urlencoded")
	var response struct {
		Token   string `json:"access_token"`
		Seconds int32  `json:"expires_in"`
	}
	switch err := c.send(r, &response); {
	case connect.IsFatal(classify(err)): // The response may quote the request.
		return connect.Fatal(fmt.Errorf("%s refused to issue a token with HTTP %d; check iceberg.catalog.credential and iceberg.catalog.scope", r.URL.Host, status(err)))
	case status(err) != 0:
		return fmt.Errorf("%s failed to issue a token with HTTP %d", r.URL.Host, status(err))
	case err != nil:
		return fmt.Errorf("get an OAuth token: %w", err)
	case response.Token == "":
		return errors.New("the response of the OAuth server has no token")
	}
	c.token = response.Token
	c.expires = time.Time{}
	if response.Seconds > 0 {
		c.expires = time.Now().Add(time.Duration(response.Seconds) * time.Second / 5 * 4)
	}
	return nil
}
