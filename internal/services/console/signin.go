package console

import (
	"cmp"
	"encoding/base64"
	"encoding/json"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/oauth"

	"barnabas/client"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/login"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/services/console/backend"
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
	User      string `json:"user"`
	ReadOnly  bool   `json:"readOnly"`
	Registry  bool   `json:"registry"`
	Connect   bool   `json:"connect"`
	Version   string `json:"version"`
}

type credentials struct {
	User     string `json:"user"`
	Password string `json:"password"`
	Token    string `json:"token"`
}

func (c *console) sessionRoutes() []httpd.Route {
	const path = "/api/session"
	routes := []httpd.Route{{Method: "GET", Path: path, Summary: "Describe the console and the user", Open: true, Response: sessionInfo{}, Handle: c.describeSession}}
	if c.hasSignIn() {
		routes = append(routes, httpd.Route{Method: "POST", Path: path, Summary: "Sign in", Open: true, Body: credentials{}, Handle: c.withSignIn((*cluster).signIn)},
			httpd.Route{Method: "DELETE", Path: path, Summary: "Sign out", Open: true, Handle: c.withSignIn((*cluster).signOut)})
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
	session := cl.own
	if cl.sessions != nil {
		session, _ = cl.sessions.find(r)
		if session == nil {
			return info, nil
		}
	}
	info.User = session.User
	info.ReadOnly = session.ReadOnly
	info.Version = c.version
	info.Registry = session.Registry.Configured()
	info.Connect = session.Connect.Configured()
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
	user, err := given.login(c.config.signIn.mechanism)
	if err != nil {
		return nil, err
	}
	log := c.logFor(r, user.User)
	if refusal := c.sessions.logins.Check(r.Context(), c.sessions.newAdmin(user)); refusal != nil {
		log.Warn("sign-in failed", "error", refusal)
		return nil, refusal
	}
	c.sessions.remove(keyOf(r))
	cookie, err := c.sessions.add(user)
	if err != nil {
		return nil, err
	}
	log.Info("signed in")
	r.SetCookie(c.cookie(r, cookieName(r), cookie))
	return nil, nil
}

func (c *cluster) signOut(r *httpd.Request) (any, error) {
	c.sessions.remove(keyOf(r))
	r.SetCookie(c.cookie(r, cookieName(r), ""))
	return nil, nil
}

func (c credentials) login(mechanism string) (backend.Login, error) {
	// Control characters separate the fields of PLAIN and OAUTHBEARER.
	usable := func(s string) bool { return s != "" && !strings.ContainsFunc(s, func(c rune) bool { return c < ' ' }) }
	if mechanism == tokenMechanism {
		if !usable(c.Token) {
			return backend.Login{}, httpd.Errorf(400, "Enter an access token.")
		}
		return backend.Login{User: tokenSubject(c.Token), Authorization: "Bearer " + c.Token,
			SASL: client.EngineOption(kgo.SASL(oauth.Auth{Token: c.Token}.AsMechanism()))}, nil
	}
	if !usable(c.User) || !usable(c.Password) || len(c.User) > 255 {
		return backend.Login{}, httpd.Errorf(400, "Enter a user name and a password.")
	}
	sasl, err := login.New(mechanism, nil, props.Map{"username": c.User, "password": c.Password})
	if err != nil {
		return backend.Login{}, httpd.Errorf(400, "The credentials cannot be used: %v", err)
	}
	user := backend.Login{User: c.User, SASL: client.EngineOption(kgo.SASL(sasl))}
	if !strings.Contains(c.User, ":") { // HTTP Basic would read such a name as another user's
		user.Authorization = "Basic " + base64.StdEncoding.EncodeToString([]byte(c.User+":"+c.Password))
	}
	return user, nil
}

// tokenSubject returns a name to show for a token. Only the brokers verify it.
func tokenSubject(token string) string {
	var claims struct{ Sub string }
	if parts := strings.Split(token, "."); len(parts) == 3 {
		if payload, err := base64.RawURLEncoding.DecodeString(parts[1]); err != nil || json.Unmarshal(payload, &claims) != nil || len(claims.Sub) > 255 {
			claims.Sub = ""
		}
	}
	return cmp.Or(claims.Sub, unnamedUser)
}

// sameUser tells tokens without a subject apart by their text, since they may be of different users.
func sameUser(a, b backend.Login) bool {
	return a.User == b.User && (a.User != unnamedUser || a.Authorization == b.Authorization)
}
