package node

import (
	"log/slog"
	"maps"
	"strconv"
	"sync/atomic"

	"barnabas/internal/base/immut"
	"barnabas/internal/config"
	"barnabas/internal/config/protection"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/protocol/kafka"
)

// liveConfig is the static configuration with the overrides of the metadata log. Each role
// has its own, because each follows the metadata at its own pace.
type liveConfig struct {
	atomic.Pointer[config.Broker]
	static *config.Broker
	log    *slog.Logger

	// owned by the publishing goroutine
	dynamic config.Dynamic
	told    config.Told // keys without effect that were logged
	// warns is true for one role of a node. ignored is nil until the first image was checked.
	warns   bool
	ignored map[ignoredProtection]bool
}

func newLiveConfig(static *config.Broker, role string, log *slog.Logger) *liveConfig {
	l := &liveConfig{static: static, log: log, told: config.Told{}}
	l.warns = role == protection.Broker || !static.Node.IsBroker
	l.Store(static)
	return l
}

// update applies the overrides of img, and reports whether they have changed.
func (l *liveConfig) update(img *image.Image) bool {
	next := dynamicConfig(img, l.static.Node.ID)
	changed := !maps.Equal(next.Broker, l.dynamic.Broker) || !maps.Equal(next.Default, l.dynamic.Default)
	l.dynamic = next
	if l.warns && img.Features.MetadataVersion != 0 && (changed || l.ignored == nil) {
		l.warnOfIgnoredProtections()
	}
	if !changed {
		return false
	}
	c, problems := l.static.With(next)
	for _, p := range problems {
		l.log.Error("dynamic configuration ignored", "error", p)
	}
	for _, w := range l.told.New(next.WithoutEffect()) {
		l.log.Warn("a setting of the running node has no effect in this release", "key", w.Key, "reason", w.Text)
	}
	for _, listener := range c.IgnoredClientAuth() {
		l.log.Warn("the dynamic ssl.client.auth is not applied, because it is weaker than that of the file; change the file and restart", "listener", listener)
	}
	l.Store(c)
	return true
}

func dynamicConfig(img *image.Image, id kafka.BrokerID) config.Dynamic {
	values := func(name string) map[string]string {
		return maps.Collect(immut.All(img.Configs.Of(image.ConfigResource{Type: image.BrokerResource, Name: name})))
	}
	return config.Dynamic{Broker: values(strconv.Itoa(int(id))), Default: values("")}
}
