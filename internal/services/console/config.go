package console

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/props"
	"barnabas/internal/services/access"
	"barnabas/internal/services/console/backend"
)

// DefaultPort is the port of the default listener.
const DefaultPort = 8080

const tokenMechanism = "OAUTHBEARER"

// The values of authentication.method.
const (
	methodNone  = "NONE"
	methodBasic = "BASIC"
	methodKafka = access.Method
	methodOIDC  = "OIDC"
)

type config struct {
	http   httpd.Config
	public publicURL
	// clusters has one cluster without a name, unless the key clusters is set.
	clusters []clusterConfig
}

type clusterConfig struct {
	name    string
	method  string
	backend backend.Config
	signIn  signInConfig
	openID  *openIDConfig // nil unless method is OIDC
	log     *slog.Logger
}

// signInConfig is the configuration of a cluster whose users sign in.
type signInConfig struct {
	mechanism string // empty without sign-in
	claim     string // of a token, with the name of its user
	sessionLimits
}

type sessionLimits struct {
	limit int
	// idle and lifetime end a session.
	idle, lifetime time.Duration
}

// sharedConfig holds the keys that are set once and apply to each cluster.
type sharedConfig struct {
	log                *slog.Logger
	public             publicURL
	readOnly           bool
	scans, scanRecords int64
	// sessions reads its keys on the first call, so that they are reported if nobody signs in.
	sessions func() sessionLimits
}

func readConfig(properties map[string]string, log *slog.Logger) (config, error) {
	defaults := map[string]string{"access.log.enable": "false"} // open pages poll
	if _, sasl := cutSASL(properties["client.security.protocol"]); sasl {
		defaults["authentication.method"] = methodKafka
	}
	maps.Copy(defaults, properties)
	s := httpd.NewSettings(defaults)
	s.Refuse("access.control.allow.origin", "the console serves only its own pages")
	methodIsSet := strings.TrimSpace(s.Peek("authentication.")["method"]) != ""
	c := config{http: httpd.ReadConfigWith(s, DefaultPort, methodKafka, methodOIDC), public: readPublicURL(s)}
	c.http.Headers = setSecurityHeaders
	c.http.AlwaysCheckHost = true
	c.http.PublicOrigin = c.public.origin
	shared := readShared(s, c.public, log)
	method := c.http.Authentication.Method
	switch names := s.List("clusters", ""); {
	case len(names) == 0:
		c.clusters = []clusterConfig{shared.readCluster(s, "", method)}
	case methodIsSet:
		c.clusters = shared.readClusters(s, names, method)
	default:
		c.clusters = shared.readClusters(s, names, "")
	}
	if method == methodNone && slices.ContainsFunc(c.clusters, func(cluster clusterConfig) bool { return cluster.method != methodNone }) {
		c.http.Authentication.OpenPaths = s.List("authentication.skip.paths", "")
	}
	for _, path := range c.http.Authentication.OpenPaths {
		if c.public.isRewritten(path) {
			log.Warn("an entry of authentication.skip.paths has no effect; write it without the prefix of public.url and without /clusters/NAME", "path", path)
		}
	}
	return c, s.Finish(log)
}

func readShared(s *httpd.Settings, public publicURL, log *slog.Logger) sharedConfig {
	return sharedConfig{
		log:         log,
		public:      public,
		readOnly:    s.Bool("read.only", false),
		scans:       s.Int("scans.max", 16, 1, 1024),
		scanRecords: s.Int("scan.max.records", 1_000_000, 1000, 1<<40),
		sessions: sync.OnceValue(func() sessionLimits {
			return sessionLimits{
				limit:    int(s.Int("sessions.max", 256, 1, 1<<16)),
				idle:     s.Millis("session.idle.ms", 30*time.Minute),
				lifetime: s.Millis("session.lifetime.ms", 12*time.Hour),
			}
		}),
	}
}

// clusterName needs no escaping in a key, a URL or a cookie.
var clusterName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_-]{0,39}$`)
})

// readClusters reads the keys cluster.NAME.*. method is the console's authentication.method, or
// empty if that is not set.
func (shared sharedConfig) readClusters(s *httpd.Settings, names []string, method string) (clusters []clusterConfig) {
	for i, name := range names {
		if !clusterName().MatchString(name) || slices.Contains(names[:i], name) {
			s.Fail(fmt.Errorf("clusters: %q must be a unique name of at most 40 letters, digits, hyphens and underscores", name))
			continue
		}
		s.Section("cluster."+name+".", func(section *httpd.Settings) {
			clusters = append(clusters, shared.readCluster(section, name, readMethod(section, method)))
		})
	}
	reportServers(clusters)
	for _, key := range sorting.Keys(s.Peek("")) {
		if misspelledReadOnly.MatchString(key) {
			s.Refuse(key, "write read.only", "false")
		}
	}
	// A key that misses its cluster may be the one that makes it read-only.
	misplaced := []string{"cluster"}
	for _, name := range names {
		misplaced = append(misplaced, name+".")
	}
	for _, prefix := range misplaced {
		for _, rest := range sorting.Keys(s.Prefixed(prefix)) {
			s.Fail(fmt.Errorf("%q must have the form cluster.NAME.KEY, with a NAME from clusters", prefix+rest))
		}
	}
	// As defaults, these keys would send the credentials of one cluster to another.
	for _, prefix := range []string{"bootstrap.servers", "client.", "schema.registry.", "connect.", "backup.", "standby.", "admin.listener.", "oidc."} {
		own := s.Prefixed(prefix)
		for _, rest := range sorting.Keys(own) {
			if own[rest] != "" {
				s.Fail(fmt.Errorf("%q or its flag cannot be used together with clusters; set cluster.NAME.%s", prefix+rest, prefix+rest))
			}
		}
	}
	return clusters
}

// misspelledReadOnly matches the key of other consoles, whose operator believes that nothing can be changed.
var misspelledReadOnly = regexp.MustCompile(`(?i)^read[._-]?only$`)

// reportServers logs where each name leads. A block of keys that was copied and not changed gives a
// cluster the name of another.
func reportServers(clusters []clusterConfig) {
	nameOf := map[string]string{}
	for _, c := range clusters {
		servers := c.backend.Client["bootstrap.servers"]
		c.log.Info("cluster configured", "bootstrap_servers", servers, "authentication", c.method, "read_only", c.backend.ReadOnly)
		for server := range strings.FieldsSeq(strings.ReplaceAll(strings.ToLower(servers), ",", " ")) {
			if other, taken := nameOf[server]; taken && other != c.name {
				c.log.Warn("two clusters have the same bootstrap server; of a repeated key, the last value counts", "other", other, "server", server)
			}
			nameOf[server] = c.name
		}
	}
}

// readMethod reads the authentication.method of a named cluster.
func readMethod(s *httpd.Settings, consoleMethod string) string {
	fallback := consoleMethod
	if fallback == "" {
		fallback = methodNone
		if _, sasl := cutSASL(s.Peek("client.")["security.protocol"]); sasl {
			fallback = methodKafka
		}
	}
	others := slices.DeleteFunc([]string{methodNone, methodBasic, methodKafka, methodOIDC}, func(m string) bool { return m == fallback })
	method := s.Choice("authentication.method", append([]string{fallback}, others...)...)
	if method == methodBasic && consoleMethod != methodBasic {
		s.Fail(errors.New("authentication.method=BASIC must be set for the whole console, with its authentication.users.file"))
	}
	return method
}

func (shared sharedConfig) readCluster(s *httpd.Settings, name, method string) clusterConfig {
	c := clusterConfig{name: name, method: method, log: shared.log}
	if name != "" {
		c.log = c.log.With("cluster", name)
	}
	clients := client.Properties{"client.id": s.Text("client.id", "barnabas-console")}
	maps.Copy(clients, s.Prefixed("client."))
	clients["bootstrap.servers"] = s.Text("bootstrap.servers", clients["bootstrap.servers"])
	switch {
	case clients["bootstrap.servers"] != "":
	case name == "":
		s.Fail(errors.New("name the cluster with --bootstrap-server or bootstrap.servers"))
	default:
		s.Fail(errors.New("bootstrap.servers is not set"))
	}
	c.backend = backend.Config{
		Client:      clients,
		Log:         withoutRepeats(c.log),
		ReadOnly:    s.Bool("read.only", false) || shared.readOnly,
		Scans:       make(chan struct{}, shared.scans),
		ScanRecords: shared.scanRecords,
		Registry:    readEndpoint(s, "schema.registry.", s.Text("schema.registry.url", "")),
		Connect:     readEndpoint(s, "connect.", s.Text("connect.url", "")),
		Backup:      readEndpoint(s, "backup.", s.Text("backup.url", "")),
		Standby:     readEndpoint(s, "standby.", s.Text("standby.url", "")),
	}
	if len(s.Peek("admin.listener.")) > 0 {
		secure := len(s.Peek("admin.listener.ssl.")) > 0
		e := readEndpoint(s, "admin.listener.", "https://broker") // the brokers report the real addresses
		c.backend.AdminListeners.Authorization = e.Authorization
		if secure {
			c.backend.AdminListeners.TLS = e.TLS
		}
	}
	switch method {
	case methodOIDC:
		requireOwnTokens(s, clients)
		c.signIn = signInConfig{mechanism: tokenMechanism, claim: access.ReadClaim(s), sessionLimits: shared.sessions()}
		c.openID = readOpenID(s, c, shared.public)
		return c
	case methodKafka:
		c.signIn = signInConfig{mechanism: readMechanism(s, clients, c.log), claim: access.ReadClaim(s), sessionLimits: shared.sessions()}
	}
	refuseOpenID(s)
	return c
}

func cutSASL(protocol string) (transport string, found bool) {
	return strings.CutPrefix(strings.ToUpper(strings.TrimSpace(protocol)), "SASL_")
}

// readEndpoint reads the keys that a registry's client has, under another prefix.
func readEndpoint(s *httpd.Settings, prefix, urls string) backend.Endpoint {
	if urls == "" {
		return backend.Endpoint{}
	}
	const registryPrefix = "schema.registry."
	c, err := registryclient.ReadConfig(func(name string) string {
		switch short, prefixed := strings.CutPrefix(name, registryPrefix); {
		case !prefixed:
			return ""
		case short == "url":
			return urls
		default:
			return s.Text(prefix+short, "")
		}
	})
	if err != nil {
		s.Fail(errors.New(strings.ReplaceAll(err.Error(), registryPrefix, prefix)))
	}
	return backend.Endpoint(c)
}

// readMechanism also takes SASL out of the clients' properties: each session adds its own login.
func readMechanism(s *httpd.Settings, clients client.Properties, log *slog.Logger) string {
	mechanism := props.Map(clients).Text("sasl.mechanism", "SCRAM-SHA-512")
	transport, sasl := cutSASL(clients["security.protocol"])
	switch {
	case !sasl:
		s.Fail(errors.New("authentication.method=KAFKA needs client.security.protocol=SASL_SSL or SASL_PLAINTEXT"))
	case !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", tokenMechanism}, mechanism):
		s.Fail(fmt.Errorf("users cannot sign in with sasl.mechanism=%s; with authentication.method=BASIC or NONE they all share the configured login", mechanism))
	case clients["sasl.jaas.config"] != "":
		log.Info("users sign in with their own credentials, so sasl.jaas.config is not used")
	}
	clients["security.protocol"] = transport
	maps.DeleteFunc(clients, func(name, _ string) bool { return strings.HasPrefix(name, "sasl.") })
	return mechanism
}

// contentSecurityPolicy allows only the console's own files, and no conversion of strings to markup.
const contentSecurityPolicy = "default-src 'none'; script-src 'self'; style-src 'self'; img-src 'self'; font-src 'self'; connect-src 'self'; " +
	"base-uri 'none'; form-action 'none'; frame-ancestors 'none'; require-trusted-types-for 'script'; trusted-types 'none'"

func setSecurityHeaders(h http.Header) {
	h.Set("Content-Security-Policy", contentSecurityPolicy)
	h.Set("Cross-Origin-Opener-Policy", "same-origin")
	h.Set("Cross-Origin-Resource-Policy", "same-origin")
	h.Set("Referrer-Policy", "same-origin")
	h.Set("Cache-Control", "no-store")
}
