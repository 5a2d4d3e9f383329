package listenerauth

import (
	"net/netip"
	"slices"
	"time"

	"barnabas/internal/config"
	"barnabas/internal/node/metrics"
	"barnabas/internal/node/network"
)

// WarnOfOpenListeners names the listeners that other machines can use without authentication.
func (s *Set) WarnOfOpenListeners() {
	var open []string
	for _, l := range s.opts.Config.Network.Listeners {
		if !s.authenticates(l) && !s.onLoopback(l.Host) {
			open = append(open, l.String())
		}
	}
	if len(open) > 0 {
		s.opts.Log.Warn("listening beyond loopback without authentication; see barnabas secure", "listeners", open)
	}
}

func (s *Set) authenticates(listener config.Listener) bool {
	return slices.ContainsFunc(s.secured, func(l *securedListener) bool {
		return l.Name == listener.Name && (l.SASL() || l.stores.RequiresCertificate())
	})
}

func (s *Set) onLoopback(host string) bool {
	if host == "" || host == "localhost" {
		return host != ""
	}
	all := s.opts.Resolve(host)
	return len(all) > 0 && !slices.ContainsFunc(all, func(ip netip.Addr) bool { return !ip.IsLoopback() })
}

// CollectMetrics reports on the listeners with TLS or SASL.
func (s *Set) CollectMetrics(scrape *metrics.Scrape, servers []*network.Server) {
	for _, l := range s.secured {
		for _, srv := range servers {
			for _, stats := range srv.Stats().Listeners {
				if stats.Name == l.Name {
					scrape.Set(metrics.Authentications, float64(stats.Authenticated.Load()), l.Name)
					scrape.Set(metrics.AuthenticationFailures, float64(stats.AuthenticationFailed.Load()), l.Name)
					scrape.Set(metrics.Reauthentications, float64(stats.Reauthenticated.Load()), l.Name)
					scrape.Set(metrics.SessionsExpired, float64(stats.Expired.Load()), l.Name)
				}
			}
		}
		if l.stores != nil {
			CollectExpiry(scrape, l.Name, l.stores.Expiry)
		}
	}
}

// CollectExpiry reports when the stores of a listener expire.
func CollectExpiry(scrape *metrics.Scrape, listener string, expiry func() (keyStore, trustStore time.Time)) {
	keyStore, trustStore := expiry()
	if !keyStore.IsZero() {
		scrape.Set(metrics.CertificateExpiry, float64(keyStore.Unix()), listener, "keystore")
	}
	if !trustStore.IsZero() {
		scrape.Set(metrics.CertificateExpiry, float64(trustStore.Unix()), listener, "truststore")
	}
}
