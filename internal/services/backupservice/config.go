package backupservice

import (
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"regexp"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/backup"
	"barnabas/internal/httpd"
	"barnabas/internal/remotelog/bucket"
	"barnabas/internal/services/access"
)

// DefaultPort is the port of the default listener.
const DefaultPort = 8084

// defaultCheckBytes is small, because a store may charge for each byte that is read. It is 8 GB a month.
const defaultCheckBytes = 256 << 20

// connections are the settings that the backup and the standby share.
type connections struct {
	http   httpd.Config
	client client.Properties
	store  bucket.Config
	// callers is set with authentication.method=KAFKA.
	callers access.Brokers
}

type config struct {
	connections
	// options lack the cluster and the bucket.
	options backup.Options
	// privateStore takes the permissions of other users from a store in a file system.
	privateStore bool
}

const allTopics = ".*"

func readConfig(properties map[string]string, log *slog.Logger) (config, error) {
	s := newSettings(properties)
	c := config{connections: readConnections(s, DefaultPort, "barnabas-backup", log)}
	c.privateStore = s.Bool("store.private.enable", true)
	topics := readTopics(s, "topics", allTopics)
	c.options = backup.Options{
		Scope:            backup.Scope{Include: union(topics), Exclude: union(readTopics(s, "topics.exclude", ""))},
		Expected:         topics,
		ConnectConfigs:   s.Bool("include.connect.configs", false),
		AllowDenied:      readAllowDenied(s),
		Interval:         s.Millis("interval.ms", backup.DefaultInterval),
		Retention:        s.Millis("retention.ms", backup.DefaultRetention),
		CheckInterval:    s.Millis("check.interval.ms", backup.DefaultCheckInterval),
		CheckBytesPerDay: s.Int("check.bytes.per.day", defaultCheckBytes, 0, math.MaxInt64),
		Log:              log,
	}
	delete(c.options.Expected, allTopics) // A new cluster has none.
	if c.options.Scope.Include == nil {
		s.Fail(errors.New("topics must be a list of names or regular expressions"))
	}
	return c, s.Finish(log)
}

func readAllowDenied(s *httpd.Settings) (kinds []backup.Setting) {
	for _, item := range s.List("allow.denied", "") {
		kind := backup.Setting(item)
		if !slices.Contains(backup.AllSettings(), kind) {
			s.Fail(fmt.Errorf("allow.denied: %q is not one of %v", item, backup.AllSettings()))
		}
		kinds = append(kinds, kind)
	}
	return kinds
}

func newSettings(properties map[string]string) *httpd.Settings {
	defaults := map[string]string{"access.log.enable": "false"} // the console polls
	maps.Copy(defaults, properties)
	return httpd.NewSettings(defaults)
}

func readConnections(s *httpd.Settings, defaultPort int, clientID string, log *slog.Logger) connections {
	c := connections{http: httpd.ReadConfigWith(s, defaultPort, access.Method), client: readClient(s, clientID), store: readStore(s, log)}
	if c.http.Authentication.ByService {
		c.callers = access.ReadConfig(s, c.client).Callers
	}
	return c
}

func readClient(s *httpd.Settings, clientID string) client.Properties {
	p := client.Properties{"bootstrap.servers": s.Text("bootstrap.servers", ""), "client.id": s.Text("client.id", clientID)}
	maps.Copy(p, s.Prefixed("client."))
	if p["bootstrap.servers"] == "" {
		s.Fail(errors.New("bootstrap.servers is required"))
	}
	// With only a warning, records would be transferred without the encryption that the file asks for.
	s.Refuse("security.protocol", "the keys of the Kafka client have the prefix client., as in client.security.protocol", "PLAINTEXT")
	return p
}

func readStore(s *httpd.Settings, log *slog.Logger) bucket.Config {
	const prefix = "rsm.config."
	url := s.Text(bucket.URLKey, "")
	keys := map[string]string{}
	for key, value := range s.Prefixed(prefix) {
		keys[prefix+key] = value
	}
	if url == "" && keys[prefix+"storage.backend.class"] == "" {
		s.Fail(errors.New("store is required: a URL such as s3://bucket/prefix or file:///path"))
		return bucket.Config{}
	}
	c, warnings, err := bucket.ParseURL(url, keys)
	s.Fail(err)
	for _, warning := range warnings {
		log.Warn(warning)
	}
	return c
}

// readTopics reads a list of expressions, each for a whole name. It returns nil for an empty list.
func readTopics(s *httpd.Settings, key, fallback string) map[string]*regexp.Regexp {
	expressions := map[string]*regexp.Regexp{}
	for _, item := range s.List(key, fallback) {
		expression, err := regexp.Compile(item)
		if err == nil {
			expression, err = regexp.Compile("^(?:" + item + ")$")
		}
		if err != nil {
			s.Fail(fmt.Errorf("%s: %w", key, err))
			continue
		}
		expressions[item] = expression
	}
	return expressions
}

// union returns nil if there is no expression.
func union(expressions map[string]*regexp.Regexp) *regexp.Regexp {
	var alternatives []string
	for _, expression := range expressions {
		alternatives = append(alternatives, expression.String())
	}
	if len(alternatives) == 0 {
		return nil
	}
	return regexp.MustCompile(strings.Join(alternatives, "|"))
}
