package httpsink

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
)

type loginSettings struct {
	kind           string
	user, password string

	tokenURL                 *url.URL
	clientID, secret, scope  string
	tokenProperty, placement string
	tokenHeaders             []header
}

func (s *loginSettings) define(k *connect.Keys) {
	var tokenURL, headers, separator string
	k.Group("Login")
	k.String(&s.kind, "auth.type", "NONE", "How to log in. A login replaces an Authorization header in headers.").OneOf("NONE", "BASIC", "OAUTH2").Importance("HIGH")
	k.String(&s.user, "connection.user", "", "The user for BASIC.")
	k.Password(&s.password, "connection.password", "The password for BASIC.")
	k.String(&tokenURL, "oauth2.token.url", "", "The token endpoint for OAUTH2, which uses the client credentials grant.")
	k.String(&s.clientID, "oauth2.client.id", "", "The client's id.")
	k.Password(&s.secret, "oauth2.client.secret", "The client's secret.")
	k.String(&s.scope, "oauth2.client.scope", "any", "The scope to ask for. If it is empty, none is sent.")
	k.String(&s.placement, "oauth2.client.auth.mode", "header", "Whether the id and the secret are sent in a Basic header or in the form.").OneOf("header", "url")
	k.String(&s.tokenProperty, "oauth2.token.property", "access_token", "The member of the response that has the token.")
	k.Password(&headers, "oauth2.client.headers", "Headers for the token endpoint.")
	k.String(&separator, "oauth2.client.header.separator", "|", "What separates those headers.")
	k.Refuse("oauth2.jwt.enabled", "the token request cannot carry a signed JWT", "false")
	k.NoEffect("it applies only with oauth2.jwt.enabled", "oauth2.jwt.")
	k.Validate(func() (err error) {
		if s.kind == "BASIC" && s.user == "" && s.password == "" {
			return connect.Invalid("connection.user", "it is required with auth.type=BASIC")
		}
		if s.kind != "OAUTH2" {
			return nil
		}
		s.tokenURL, err = parseURL(tokenURL)
		if err != nil {
			return invalid("oauth2.token.url", err)
		}
		s.tokenHeaders, err = parseHeaders(headers, separator)
		for _, one := range s.tokenHeaders {
			if len(one.value.variables) > 0 {
				err = errors.New("they cannot contain variables")
			}
		}
		return invalid("oauth2.client.headers", err)
	})
}

func basicCredentials(user, password string) string {
	return base64.StdEncoding.EncodeToString([]byte(user + ":" + password))
}

// tokenRequest returns the request of RFC 6749, section 4.4.
func (s *loginSettings) tokenRequest() request {
	form := url.Values{"grant_type": {"client_credentials"}}
	if s.scope != "" {
		form.Set("scope", s.scope)
	}
	headers := http.Header{}
	for _, one := range s.tokenHeaders {
		headers.Add(one.name, one.value.literals[0])
	}
	headers.Set("Content-Type", "application/x-www-form-urlencoded")
	if s.placement == "header" {
		headers.Set("Authorization", "Basic "+basicCredentials(s.clientID, s.secret))
	} else {
		form.Set("client_id", s.clientID)
		form.Set("client_secret", s.secret)
	}
	return request{method: http.MethodPost, target: s.tokenURL.RequestURI(), header: headers, body: []byte(form.Encode())}
}

// tokenSecrets returns the parts of the token request that no error may contain, apart from the client's secret.
func (s *loginSettings) tokenSecrets() []string {
	if s.tokenURL == nil {
		return nil
	}
	found := []string{basicCredentials(s.clientID, s.secret), s.tokenURL.Path}
	for _, values := range s.tokenURL.Query() {
		found = append(found, values...)
	}
	for _, one := range s.tokenHeaders {
		found = append(found, one.secrets()...)
	}
	return found
}

// login holds a task's credentials for the API.
type login struct {
	*loginSettings
	issuer *endpoint // nil without OAuth
	// scheme and credentials make the Authorization header. Both are empty without a login.
	scheme, credentials string
	// renewAt is zero for a token without a known lifetime, which is used until the API refuses it.
	renewAt time.Time
}

func (s *loginSettings) open(connection *connectionSettings) (l *login, err error) {
	l = &login{loginSettings: s}
	switch s.kind {
	case "BASIC":
		l.scheme = "Basic"
		l.credentials = basicCredentials(s.user, s.password)
	case "OAUTH2":
		l.scheme = "Bearer"
		l.issuer, err = connection.open(s.tokenURL)
	}
	return l, err
}

// renew gets a token if one is due. With an error it returns the token endpoint's response without its body.
func (l *login) renew(ctx context.Context, now time.Time) (response, error) {
	if l.issuer == nil || (l.credentials != "" && (l.renewAt.IsZero() || now.Before(l.renewAt))) {
		return response{}, nil
	}
	got, err := l.issuer.exchange(ctx, l.tokenRequest())
	if err == nil && classifyFixed(got.status) != delivered {
		err = fmt.Errorf("%w%s", l.issuer.describe(got.status), oauthCode(got.body))
	}
	var lifetime time.Duration
	if err == nil {
		l.credentials, lifetime, err = parseToken(got.body, l.tokenProperty)
	}
	if err != nil {
		return response{status: got.status, header: got.header}, fmt.Errorf("getting an OAuth token: %w", err)
	}
	l.renewAt = time.Time{}
	if lifetime > 0 {
		l.renewAt = now.Add(lifetime / 5 * 4)
	}
	return response{}, nil
}

// discardToken makes the next request get a new token. It reports whether the login has tokens.
func (l *login) discardToken() bool {
	if l.issuer != nil {
		l.credentials = ""
	}
	return l.issuer != nil
}

// oauthCode returns ": " and the error code of RFC 6749, section 5.2, if a body has one. Other text may repeat the request.
func oauthCode(body []byte) string {
	var failure struct{ Error string }
	codes := []string{"invalid_request", "invalid_client", "invalid_grant", "unauthorized_client", "unsupported_grant_type", "invalid_scope"}
	if json.Unmarshal(body, &failure) != nil || !slices.Contains(codes, failure.Error) {
		return ""
	}
	return ": " + failure.Error
}

// errNotJSON may pass: a proxy in front of the token endpoint can show a maintenance page.
var errNotJSON = errors.New("the response is not JSON")

// parseToken reads a token endpoint's response. The lifetime is zero if it is not stated.
func parseToken(body []byte, property string) (token string, lifetime time.Duration, err error) {
	if !json.Valid(body) {
		return "", 0, errNotJSON
	}
	var members map[string]json.RawMessage
	if json.Unmarshal(body, &members) != nil || json.Unmarshal(members[property], &token) != nil || token == "" || !isHeaderValue(token) {
		return "", 0, fmt.Errorf("the response has no token in the member %q (oauth2.token.property)", property)
	}
	seconds, err := strconv.ParseFloat(strings.Trim(string(members["expires_in"]), `"`), 64) // some issuers send a string
	if err == nil && seconds > 0 {
		lifetime = time.Duration(min(seconds, (24*time.Hour).Seconds()) * float64(time.Second))
	}
	return token, lifetime, nil
}
