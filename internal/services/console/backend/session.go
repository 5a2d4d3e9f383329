package backend

import (
	"context"
	"crypto/tls"
	"log/slog"
	"maps"
	"net/http"
	"reflect"
	"strings"
	"sync"

	"barnabas/client"
	"barnabas/internal/clientkit/cloudclient"
	"barnabas/internal/clientopt"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/adminconn"
)

// fetchMemory bounds the decoded records of one fetch response.
const fetchMemory = 8 << 20

// Config is what all sessions of a console have in common.
type Config struct {
	// Client holds the properties of every Kafka client.
	Client            client.Properties
	Registry, Connect Endpoint
	Backup, Standby   Endpoint
	// AdminListeners says how the admin listeners of Barnabas brokers are reached. It has no URLs.
	AdminListeners Endpoint
	ReadOnly       bool
	// Scans has one element for each scan or live tail in progress.
	Scans chan struct{}
	// ScanRecords bounds the records that one search reads.
	ScanRecords int64
	// Log is for the Kafka clients.
	Log *slog.Logger
}

// Login is the identity of a user who has signed in. The zero value is the console's own.
type Login struct {
	User string
	// SASL adds the user's login to a Kafka client.
	SASL client.Option
	// Authorization is that header for the services that have no credentials of their own.
	Authorization string
	// AuthorizeRegistry and AuthorizeConnect, if set, add the user's current token to a request.
	AuthorizeRegistry, AuthorizeConnect func(*http.Request) error
}

// Session holds the clients of one user. It is safe for concurrent use.
type Session struct {
	Admin *client.Admin
	Conn  *adminconn.Conn // of Admin
	// User is empty if the console has no sign-in.
	User              string
	ReadOnly          bool
	ScanRecords       int64
	Registry, Connect *Service
	Backup, Standby   *Service
	// AdminTLS is nil if the brokers' admin listeners use HTTP.
	AdminTLS           *tls.Config
	AdminAuthorization string

	config  Config
	options []client.Option
	schemas *registryclient.Client // nil without a registry
	ended   context.Context
	end     context.CancelFunc
	loads   sync.WaitGroup

	mu     sync.Mutex
	cache  map[string]*cacheEntry
	states map[reflect.Type]any
	scans  int
}

// Open creates a session. It does not wait for the cluster.
func Open(c Config, login Login) (s *Session, err error) {
	s = &Session{User: login.User, ReadOnly: c.ReadOnly, ScanRecords: c.ScanRecords, config: c, options: []client.Option{client.Logger(c.Log)},
		AdminTLS: c.AdminListeners.TLS, AdminAuthorization: c.AdminListeners.Authorization,
		cache: map[string]*cacheEntry{}, states: map[reflect.Type]any{}}
	if login.SASL != nil {
		s.options = append(s.options, login.SASL)
	}
	if s.AdminTLS != nil { // the cluster names these hosts, so a password goes only to one that is verified
		s.AdminAuthorization = c.AdminListeners.as(login).Authorization
	}
	adminProperties := s.properties(client.Properties{"default.api.timeout.ms": "12000", "request.timeout.ms": "10000"})
	delete(adminProperties, "client.rack") // an admin client would warn about it
	s.Admin, err = cloudclient.NewAdmin(adminProperties,
		s.with(func(o *clientopt.Settings) {
			o.OnAdminConn = func(conn *adminconn.Conn) { s.Conn = conn }
		})...)
	if err != nil {
		return nil, err
	}
	registry := c.Registry.as(login)
	s.Registry = newService("schema registry", "--schema-registry-url", registry)
	s.Connect = newService("Connect cluster", "--connect-url", c.Connect.as(login))
	s.Backup = newService("backup service", "--backup-url", c.Backup.as(login))
	s.Standby = newService("standby service", "--standby-url", c.Standby.as(login))
	s.Registry.authorize = login.AuthorizeRegistry
	s.Connect.authorize = login.AuthorizeConnect
	if s.Registry.Configured() {
		s.schemas = registryclient.New(registryclient.Config(registry))
		s.schemas.AuthorizeWith(login.AuthorizeRegistry)
	}
	s.ended, s.end = context.WithCancel(context.Background())
	return s, nil
}

// properties returns defaults, overridden by the configured properties.
func (s *Session) properties(defaults client.Properties) client.Properties {
	maps.Copy(defaults, s.config.Client)
	return defaults
}

// laterProperties is properties for a client that a request creates. It bootstraps from the brokers that
// are known to be alive, because the configured ones may be those that are down.
func (s *Session) laterProperties(defaults client.Properties) client.Properties {
	p := s.properties(defaults)
	if live := s.liveBrokers(); len(live) > 0 {
		p["bootstrap.servers"] = strings.Join(live, ",")
		delete(p, "client.dns.lookup") // advertised names are used as they are
	}
	return p
}

func (s *Session) with(change func(*clientopt.Settings)) []client.Option {
	return append([]client.Option{client.Option(change)}, s.options...)
}

// Ended returns a context that ends when the session is closed.
func (s *Session) Ended() context.Context { return s.ended }

// Close closes the clients. Requests in progress fail.
func (s *Session) Close() error {
	s.mu.Lock()
	s.end() // under mu, so that no load starts after it
	s.mu.Unlock()
	err := s.Admin.Close()
	s.loads.Wait()
	s.DropCache()
	s.Registry.http.CloseIdleConnections()
	s.Connect.http.CloseIdleConnections()
	s.Backup.http.CloseIdleConnections()
	s.Standby.http.CloseIdleConnections()
	if s.schemas != nil {
		s.schemas.Close()
	}
	return err
}

// Schemas returns the caching client of the schema registry.
func (s *Session) Schemas() (*registryclient.Client, error) {
	if s.schemas == nil {
		return nil, s.Registry.notConfigured()
	}
	return s.schemas, nil
}

// NewConsumer returns a consumer that joins no group and creates no topic. Its Poll also returns
// when only a position has moved. The caller closes it.
func (s *Session) NewConsumer(extra client.Properties) (*client.Consumer, error) {
	p := s.laterProperties(client.Properties{"fetch.max.bytes": "4194304", "default.api.timeout.ms": "12000", "request.timeout.ms": "10000"})
	maps.Copy(p, client.Properties{"allow.auto.create.topics": "false", "enable.auto.commit": "false", "auto.offset.reset": "earliest"})
	delete(p, "group.id")
	maps.Copy(p, extra)
	return cloudclient.NewConsumer(p, s.with(func(o *clientopt.Settings) {
		o.FetchMemory = fetchMemory
		o.ReportProgress = true
	})...)
}

// NewProducer returns a producer that leaves the limit on a record's size to the topic. The caller
// closes it.
func (s *Session) NewProducer() (*client.Producer, error) {
	p := s.laterProperties(client.Properties{"max.request.size": "16777216", "max.block.ms": "10000"})
	p["linger.ms"] = "0"
	p["acks"] = "all"
	delete(p, "transactional.id")
	return cloudclient.NewProducer(p, s.options...)
}

// StartScan takes one of the console's slots for reading records. A session that has signed in gets at
// most half of them.
func (s *Session) StartScan() (done func(), err error) {
	s.mu.Lock()
	defer s.mu.Unlock()
	slots := s.config.Scans
	if s.User == "" || 2*s.scans < cap(slots) {
		select {
		case slots <- struct{}{}:
			s.scans++
			return func() {
				s.mu.Lock()
				defer s.mu.Unlock()
				s.scans--
				<-slots
			}, nil
		default:
		}
	}
	return nil, httpd.Errorf(429, "Too many searches and live tails are running (scans.max is %d). Stop one, or try again later.", cap(slots))
}
