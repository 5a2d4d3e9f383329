package console

import (
	"context"
	"encoding/base64"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/openid"
)

// callbackPath is outside /api, which refuses the requests that another site causes. Each cluster
// has its own, so one provider's response cannot pass for that of another.
const callbackPath = "/oidc/callback"

// The cookies of a sign-in, beside that of the session.
const (
	// pendingCookie is followed by the state, so that several tabs can sign in at once.
	pendingCookie = "barnabas_pending_"
	// failureCookie takes a message to the sign-in page. In the URL, anybody could write it.
	failureCookie = "barnabas_failure"
	// signedOutCookie keeps the provider's own session from signing the user in again by one click.
	signedOutCookie = "barnabas_signed_out"
)

const (
	// maxPageBytes and maxFailureBytes keep the cookies within the limits of browsers and proxies.
	maxPageBytes, maxFailureBytes = 1500, 1000
	// revokeTimeout bounds how long the provider can delay a sign-out.
	revokeTimeout = 5 * time.Second
)

// redirect is the response to a sign-in that continues at the provider.
type redirect struct {
	URL string `json:"url"`
}

// beginSignIn returns the provider's page. The application opens it, since the content security
// policy allows no forms.
func (c *cluster) beginSignIn(r *httpd.Request, page string) (any, error) {
	if origin := r.Header.Get("Origin"); origin != "" && origin != c.public.origin {
		return nil, httpd.Errorf(400, "To sign in, open the console at %s%s/, to which the provider sends you back.", c.public.origin, c.public.base(c.config.name))
	}
	begun, err := c.provider.Begin(r.Context(), openid.Request{Page: localPage(page), ForceLogin: cookieValue(r, signedOutCookie) != ""})
	if err != nil {
		c.logFor(r, identity{}).Warn("sign-in failed", "error", err)
		return nil, httpd.Errorf(503, "The sign-in cannot start: %v", err)
	}
	r.SetCookie(c.pendingCookie(r, begun.State, begun.Pending))
	r.SetCookie(c.cookie(r, failureCookie, ""))
	r.Status = http.StatusOK
	return redirect{URL: begun.URL}, nil
}

// pendingCookie is Lax, because the provider's site leads the browser to the callback.
func (c *cluster) pendingCookie(r *httpd.Request, state, value string) *http.Cookie {
	cookie := c.cookie(r, pendingCookie+state, value)
	cookie.Path = c.public.base(c.config.name) + callbackPath
	cookie.SameSite = http.SameSiteLaxMode
	if value != "" {
		cookie.MaxAge = int(openid.PendingLifetime.Seconds())
	}
	return cookie
}

// localPage returns page if it is a path, with or without a query, that stays below the cluster's
// base. Otherwise it returns "/".
func localPage(page string) string {
	path, _, _ := strings.Cut(page, "?")
	if len(page) > maxPageBytes {
		page = path
	}
	// Browsers read a backslash as a slash, drop tabs, and resolve dots even if they are escaped.
	unsafe := func(c rune) bool { return c <= ' ' || c > '~' || c == '"' || c == '#' }
	leaves := func(segment string) bool {
		name, err := url.PathUnescape(segment)
		return err != nil || name == "." || name == ".."
	}
	if len(page) > maxPageBytes || !strings.HasPrefix(path, "/") || strings.HasPrefix(path, "//") || strings.Contains(path, `\`) ||
		strings.ContainsFunc(page, unsafe) || slices.ContainsFunc(strings.Split(path, "/"), leaves) {
		return "/"
	}
	return strings.ReplaceAll(page, `\`, "%5C")
}

// finishSignIn is the callback. It always leads back to the application. The Strict cookie of the
// session is not sent for that page, which needs none, but it is for the page's own requests.
func (c *cluster) finishSignIn(r *httpd.Request) (any, error) {
	if c.provider == nil {
		return nil, httpd.Errorf(404, "This cluster has no sign-in by OpenID Connect.")
	}
	state := r.Query("state")
	pending := cookieValue(r, pendingCookie+state)
	if pending != "" {
		r.SetCookie(c.pendingCookie(r, state, ""))
	}
	var user identity
	grant, page, err := c.provider.Finish(r.Context(), r.URL.Query(), pending)
	if err == nil {
		user = c.identityOf(grant)
		err = c.admit(r, user)
	}
	if err == nil {
		r.SetCookie(c.cookie(r, signedOutCookie, ""))
		if !grant.Refreshable() {
			c.logFor(r, user).Warn("the provider has sent no refresh token, so the session ends with the access token; oidc.scopes may need offline_access")
		}
	} else {
		c.logFor(r, user).Warn("sign-in failed", "error", err)
		c.setFailure(r, err)
	}
	r.SetHeader("Location", c.public.origin+c.public.base(c.config.name)+localPage(page))
	return nil, nil
}

func (c *cluster) setFailure(r *httpd.Request, err error) {
	text := err.Error()
	if _, isSentence := errors.AsType[*httpd.Error](err); !isSentence {
		text = "The sign-in has failed: " + strings.TrimRight(text, ". ") + "."
	}
	cookie := c.cookie(r, failureCookie, base64.RawURLEncoding.EncodeToString([]byte(text[:min(len(text), maxFailureBytes)])))
	cookie.MaxAge = 120
	r.SetCookie(cookie)
}

// lastFailure returns why the browser's last sign-in has failed, or "".
func lastFailure(r *httpd.Request) string {
	text, _ := base64.RawURLEncoding.DecodeString(cookieValue(r, failureCookie)) // a damaged cookie shows what is left of it
	return string(text)
}

// identityOf returns a login that asks the grant for its token each time that it needs one. It has
// no Authorization, so the token reaches no service but those of oidc.token.recipients.
func (c *cluster) identityOf(grant *openid.Grant) identity {
	mechanism := oauth.Oauth(func(ctx context.Context) (oauth.Auth, error) {
		token, err := grant.Token(ctx)
		return oauth.Auth{Token: token}, err
	})
	authorize := func(r *http.Request) error {
		token, err := grant.Token(r.Context())
		if err == nil {
			r.Header.Set("Authorization", "Bearer "+token)
		}
		return err
	}
	user := identity{User: grant.Name, SASL: clientopt.SASL(mechanism), grant: grant}
	if c.config.openID.toRegistry {
		user.AuthorizeRegistry = authorize
	}
	if c.config.openID.toConnect {
		user.AuthorizeConnect = authorize
	}
	return user
}

// explainRefusal says what to compare, because a broker does not tell a client why it refuses a token.
func explainRefusal(ctx context.Context, grant *openid.Grant) error {
	token, err := grant.Token(ctx)
	if err != nil {
		return err
	}
	const refused = "The provider has signed you in, but Kafka has refused the access token."
	claims, isJWT := openid.PeekClaims(token)
	if !isJWT {
		return httpd.Errorf(401, "%s It is not a JWT. Many providers issue one only if oidc.audience, oidc.resource or oidc.scopes names an API.", refused)
	}
	audience := "It has no audience"
	if len(claims.Audience) > 0 {
		audience = fmt.Sprintf("Its audience is %.200q", strings.Join(claims.Audience, ", "))
	}
	return httpd.Errorf(401, "%s %s, and its issuer is %.200q. They must match the brokers' sasl.oauthbearer.expected.audience and "+
		"sasl.oauthbearer.expected.issuer. The brokers' log has the exact reason.", refused, audience, claims.Issuer)
}

// revoke follows a sign-out. The session has ended whether or not the provider responds.
func (c *cluster) revoke(r *httpd.Request, user identity) {
	ctx, cancel := context.WithTimeout(context.WithoutCancel(r.Context()), revokeTimeout)
	defer cancel()
	if err := user.grant.Revoke(ctx); err != nil {
		c.logFor(r, user).Warn("the tokens of a user who has signed out were not revoked", "error", err)
	}
}
