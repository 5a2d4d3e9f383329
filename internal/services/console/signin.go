package console

import (
	"context"
	"errors"
	"net/http"
	"slices"

	"barnabas/internal/clientopt"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
	"barnabas/internal/services/console/openid"
)

// maxCredentialBytes bounds the body of a sign-in, which anybody can send.
const maxCredentialBytes = 32 << 10

// unnamedUser is the name that is shown for a token without a readable subject.
const unnamedUser = "token"

// sessionInfo is what the application needs before it shows a page.
type sessionInfo struct {
	// Cluster is empty if the path names none of Clusters, which is empty if the only one has no name.
	Cluster  string   `json:"cluster"`
	Clusters []string `json:"clusters"`
	// Mechanism is the SASL mechanism with which users sign in, or empty.
	Mechanism string `json:"mechanism"`
	// OpenID is true if users sign in at a provider. Failure says why that has just failed.
	OpenID   bool   `json:"openId"`
	Failure  string `json:"failure,omitempty"`
	User     string `json:"user"`
	ReadOnly bool   `json:"readOnly"`
	Registry bool   `json:"registry"`
	Connect  bool   `json:"connect"`
	Backup   bool   `json:"backup"`
	Standby  bool   `json:"standby"`
	Version  string `json:"version"`
}

type credentials struct {
	User     string `json:"user"`
	Password string `json:"password"`
	Token    string `json:"token"`
	// Page is all that OpenID Connect needs: the path within the cluster to which the user returns.
	Page string `json:"page"`
}

func (c *console) sessionRoutes() []httpd.Route {
	const path = "/api/session"
	routes := []httpd.Route{{Method: "GET", Path: path, Summary: "Describe the console and the user", Open: true, Response: sessionInfo{}, Handle: c.describeSession}}
	if c.hasSignIn() {
		routes = append(routes, httpd.Route{Method: "POST", Path: path, Summary: "Sign in", Open: true, Body: credentials{}, Handle: c.withSignIn((*cluster).signIn)},
			httpd.Route{Method: "DELETE", Path: path, Summary: "Sign out", Open: true, Handle: c.withSignIn((*cluster).signOut)})
	}
	if slices.ContainsFunc(c.clusters, func(cl *cluster) bool { return cl.provider != nil }) {
		routes = append(routes, httpd.Route{Method: "GET", Path: callbackPath, Summary: "Return from the OpenID Connect provider", Open: true,
			Params: []httpd.Param{{Name: "state", Type: "string", Required: true}, {Name: "code", Type: "string"}, {Name: "iss", Type: "string"},
				{Name: "error", Type: "string"}, {Name: "error_description", Type: "string"}},
			Status: http.StatusSeeOther, Handle: c.inCluster((*cluster).finishSignIn)})
	}
	return routes
}

// withSignIn is inCluster for a route that only the clusters with sign-in have.
func (c *console) withSignIn(handle func(*cluster, *httpd.Request) (any, error)) func(*httpd.Request) (any, error) {
	return c.inCluster(func(cl *cluster, r *httpd.Request) (any, error) {
		if cl.sessions == nil {
			return nil, httpd.Errorf(404, "This cluster has no sign-in.")
		}
		return handle(cl, r)
	})
}

func (c *console) describeSession(r *httpd.Request) (any, error) {
	cl := c.clusterOf(r)
	if err := c.checkBasic(r, cl); err != nil {
		return nil, err
	}
	info := sessionInfo{Clusters: []string{}}
	for _, other := range c.clusters {
		if other.config.name != "" {
			info.Clusters = append(info.Clusters, other.config.name)
		}
	}
	if cl == nil {
		return info, nil
	}
	info.Cluster = cl.config.name
	info.Mechanism = cl.config.signIn.mechanism
	info.OpenID = cl.provider != nil
	session := cl.own
	if cl.sessions != nil {
		found, err := cl.sessions.find(r)
		if httpd.HasStatus(err, 401) {
			info.Failure = lastFailure(r)
			return info, nil
		}
		if err != nil {
			return nil, err
		}
		session = found.session
	}
	info.User = session.User
	info.ReadOnly = session.ReadOnly
	info.Version = c.version
	info.Registry = session.Registry.Configured()
	info.Connect = session.Connect.Configured()
	info.Backup = session.Backup.Configured()
	info.Standby = session.Standby.Configured()
	return info, nil
}

func (c *cluster) signIn(r *httpd.Request) (any, error) {
	if r.ContentLength < 0 || r.ContentLength > maxCredentialBytes {
		return nil, httpd.Errorf(413, "A sign-in needs a Content-Length of at most %d.", maxCredentialBytes)
	}
	var given credentials
	if err := r.ReadJSON(&given); err != nil {
		return nil, err
	}
	if c.provider != nil {
		return c.beginSignIn(r, given.Page)
	}
	user, err := given.login(c.config.signIn.mechanism)
	if err != nil {
		return nil, err
	}
	err = c.admit(r, user)
	if err != nil {
		c.logFor(r, user).Warn("sign-in failed", "error", err)
	}
	return nil, err
}

// admit gives the browser a session if Kafka accepts the user's login.
func (c *cluster) admit(r *httpd.Request, user identity) error {
	credentials, err := user.current(r.Context())
	if err != nil {
		return err
	}
	login, refusal := c.sessions.logins.Verify(r.Context(), credentials)
	if refusal != nil {
		return c.explainFailedLogin(r.Context(), user, refusal)
	}
	c.sessions.remove(keyOf(r))
	cookie, err := c.sessions.add(user, login.Principal)
	if err != nil {
		return err
	}
	c.logFor(r, user).Info("signed in")
	r.SetCookie(c.cookie(r, cookieName(r), cookie))
	return nil
}

// explainFailedLogin adds what the console knows about the user's token.
func (c *cluster) explainFailedLogin(ctx context.Context, user identity, refusal error) error {
	switch large := explainLargeToken(user.tokenBytes(ctx), refusal); {
	case user.grant != nil && errors.Is(refusal, access.ErrUnsupported):
		return httpd.Errorf(502, "The provider has signed you in, but the brokers' listener does not have OAUTHBEARER in sasl.enabled.mechanisms.")
	case errors.Is(refusal, access.ErrUnsupported):
		return httpd.Errorf(502, "Kafka does not accept %s. Start the console with another sasl.mechanism.", c.config.signIn.mechanism)
	case large != nil:
		return large
	case user.grant != nil && errors.Is(refusal, access.ErrRejected):
		return explainRefusal(ctx, user.grant)
	}
	return refusal
}

func (c *cluster) signOut(r *httpd.Request) (any, error) {
	user, removed := c.sessions.remove(keyOf(r))
	r.SetCookie(c.cookie(r, cookieName(r), ""))
	if c.provider != nil { // its own session outlives one that has already ended here
		r.SetCookie(c.cookie(r, signedOutCookie, "true"))
		r.SetCookie(c.cookie(r, failureCookie, ""))
	}
	if removed && user.grant != nil {
		c.revoke(r, user)
	}
	return nil, nil
}

func (c credentials) login(mechanism string) (identity, error) {
	given := access.Credentials{User: c.User, Secret: c.Password}
	name := c.User
	if mechanism == tokenMechanism {
		given = access.Credentials{Secret: c.Token}
		name = tokenSubject(c.Token)
	}
	switch {
	case mechanism == tokenMechanism && !given.Usable():
		return identity{}, httpd.Errorf(400, "Enter an access token.")
	case name == "" || len(name) > 255 || !given.Usable():
		return identity{}, httpd.Errorf(400, "Enter a user name and a password.")
	}
	sasl, err := access.Brokers{Mechanism: mechanism}.SASL(given)
	if err != nil {
		return identity{}, httpd.Errorf(400, "The credentials cannot be used: %v", err)
	}
	return identity{User: name, SASL: clientopt.SASL(sasl), Authorization: given.Authorization(), credentials: given}, nil
}

// tokenSubject returns a name to show for a token. Only the brokers verify it.
func tokenSubject(token string) string {
	if claims, _ := openid.PeekClaims(token); claims.Subject != "" && len(claims.Subject) <= 255 {
		return claims.Subject
	}
	return unnamedUser
}

// sameUser tells tokens without a subject apart by their text, since they may be of different users.
func sameUser(a, b identity) bool {
	if a.grant != nil && b.grant != nil {
		return a.grant.Subject == b.grant.Subject
	}
	return a.User == b.User && (a.User != unnamedUser || a.Authorization == b.Authorization)
}
