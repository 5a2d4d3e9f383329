// Package quota measures clients against the quotas of the metadata image: bytes produced and
// fetched, request time, controller mutations, and connections from an address. It computes how
// long a client is to be throttled, with Apache Kafka's formulas, and never waits or reads a clock.
package quota

import (
	"hash/maphash"
	"maps"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metadata/image"
)

// Kind is what a quota limits.
type Kind uint8

// The kinds of quotas.
const (
	Produce    Kind = iota // bytes per second
	Fetch                  // bytes per second
	Request                // percent of one thread's time
	Mutation               // partitions created or deleted per second
	Connection             // connections per second
	Kinds
)

// Key returns the name of the kind in AlterClientQuotas.
func (k Kind) Key() string {
	return [...]string{"producer_byte_rate", "consumer_byte_rate", "request_percentage", "controller_mutation_rate", "connection_creation_rate"}[k]
}

// maxMeters bounds the clients that are measured apart. Further ones share a meter for each kind.
const maxMeters = 50_000

// match says how one part of an entity selects clients.
type match uint8

const (
	absent   match = iota // all share one meter
	fallback              // the default entity: each has its own meter
	exact
)

type entity struct {
	user, client         match
	userName, clientName string
}

// limits is the immutable form of an image's quotas.
type limits struct {
	byEntity  [Connection]map[entity]float64
	byAddress map[netip.Addr]float64 // the zero address is the default
}

type meterKey struct {
	kind  Kind
	owner uint64 // a hash, since a client chooses the length of its id
}

// Manager holds the quotas of a broker or controller. It is safe for concurrent use.
type Manager struct {
	config config.Quotas
	seed   maphash.Seed
	limits atomic.Pointer[limits] // nil without quotas

	// Throttled counts the throttled requests or connections by kind, and ThrottleTime their
	// delays in nanoseconds.
	Throttled, ThrottleTime [Kinds]atomic.Int64

	mu     sync.RWMutex
	meters map[meterKey]*usage
	purged time.Time
}

// New returns a Manager without quotas.
func New(c config.Quotas) *Manager { return &Manager{config: c, seed: maphash.MakeSeed()} }

// Publish takes the quotas of an image. Resolve returns the addresses of an entity of type ip.
func (m *Manager) Publish(img *image.Image, resolve func(host string) []netip.Addr) {
	if immut.Len(img.Quotas) == 0 {
		m.limits.Store(nil)
		m.mu.Lock()
		defer m.mu.Unlock()
		m.meters = nil
		return
	}
	l := &limits{byAddress: map[netip.Addr]float64{}}
	for q := range immut.Values(img.Quotas) {
		var e entity
		var addresses []netip.Addr
		for _, part := range q.Entity {
			how := fallback
			name := ""
			if part.EntityName != nil {
				how = exact
				name = *part.EntityName
			}
			switch {
			case part.EntityType == "user":
				e.user = how
				e.userName = name
			case part.EntityType == "client-id":
				e.client = how
				e.clientName = name
			case part.EntityType == "ip" && how == exact:
				addresses = resolve(name)
			case part.EntityType == "ip":
				addresses = []netip.Addr{{}}
			}
		}
		l.add(q, e, addresses)
	}
	m.limits.Store(l)
}

func (l *limits) add(q *image.Quota, e entity, addresses []netip.Addr) {
	for kind := range Kinds {
		limit, found := immut.Get(q.Values, kind.Key())
		switch {
		case !found || !(limit > 0): // old versions of Apache Kafka stored such values
		case kind == Connection:
			for _, address := range addresses {
				l.byAddress[address.WithZone("")] = limit
			}
		case l.byEntity[kind] == nil:
			l.byEntity[kind] = map[entity]float64{e: limit}
		default:
			l.byEntity[kind][e] = limit
		}
	}
}

// Any reports whether any quota is set. It is false for a nil Manager.
func (m *Manager) Any() bool { return m != nil && m.limits.Load() != nil }

// Find returns the meter of a client for the most specific quota that applies to it.
func (m *Manager) Find(kind Kind, principal, clientID string, now time.Time) Meter {
	return m.find(kind, principal, clientID, now, func(entity) bool { return true })
}

// FindNamed is Find among the quotas that name the user or the client id.
func (m *Manager) FindNamed(kind Kind, principal, clientID string, now time.Time) Meter {
	return m.find(kind, principal, clientID, now, func(e entity) bool { return e.user == exact || e.client == exact })
}

func (m *Manager) find(kind Kind, principal, clientID string, now time.Time, applies func(entity) bool) Meter {
	if m == nil {
		return Meter{}
	}
	l := m.limits.Load()
	if l == nil || l.byEntity[kind] == nil {
		return Meter{}
	}
	_, user, _ := strings.Cut(principal, ":")
	for _, byUser := range [...]match{exact, fallback, absent} {
		for _, byClient := range [...]match{exact, fallback, absent} {
			e := entity{user: byUser, client: byClient}
			if byUser == exact {
				e.userName = user
			}
			if byClient == exact {
				e.clientName = clientID
			}
			limit, found := l.byEntity[kind][e]
			if !found || !applies(e) {
				continue
			}
			// A default entity and an exact one have the same meter, so use is not forgotten when one replaces the other.
			owner := entity{user: min(byUser, fallback), client: min(byClient, fallback)}
			if byUser != absent {
				owner.userName = user
			}
			if byClient != absent {
				owner.clientName = clientID
			}
			return m.meter(meterKey{kind: kind, owner: maphash.Comparable(m.seed, owner)}, limit, now)
		}
	}
	return Meter{}
}

// FindAddress returns the meter of the connections from an address.
func (m *Manager) FindAddress(address netip.Addr, now time.Time) Meter {
	l := m.limits.Load()
	if l == nil {
		return Meter{}
	}
	limit, found := l.byAddress[address]
	if !found {
		limit, found = l.byAddress[netip.Addr{}]
		if !found {
			return Meter{}
		}
	}
	return m.meter(meterKey{kind: Connection, owner: maphash.Comparable(m.seed, address)}, limit, now)
}

func (m *Manager) meter(key meterKey, limit float64, now time.Time) Meter {
	meter := Meter{manager: m, kind: key.kind, limit: limit}
	windows, size := meter.windows()
	until := now.Add(time.Duration(windows) * size)
	meter.usage = m.knownUsage(key, until)
	if meter.usage == nil {
		meter.usage = m.addUsage(key, now, until)
	}
	return meter
}

// knownUsage returns the usage of a key and keeps it until the given time, or returns nil.
// The requests of known clients do not exclude each other.
func (m *Manager) knownUsage(key meterKey, until time.Time) *usage {
	m.mu.RLock()
	defer m.mu.RUnlock()
	u := m.meters[key]
	if u != nil {
		u.keep(until)
	}
	return u
}

// addUsage is knownUsage for a key that may be new.
func (m *Manager) addUsage(key meterKey, now, until time.Time) *usage {
	m.mu.Lock()
	defer m.mu.Unlock()
	u := m.meters[key]
	if u == nil {
		m.purgeLocked(now)
		if len(m.meters) >= maxMeters {
			key.owner = 0
			u = m.meters[key]
		}
	}
	if u == nil {
		u = new(usage)
		if m.meters == nil {
			m.meters = map[meterKey]*usage{}
		}
		m.meters[key] = u
	}
	u.keep(until)
	return u
}

// purgeLocked forgets the meters that would measure nothing, at most once a second.
func (m *Manager) purgeLocked(now time.Time) {
	if now.Sub(m.purged) < time.Second {
		return
	}
	m.purged = now
	maps.DeleteFunc(m.meters, func(_ meterKey, u *usage) bool { return u.needed.Load() < now.UnixNano() })
}
