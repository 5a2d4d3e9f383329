package node

import (
	"barnabas/internal/config"
	"barnabas/internal/config/protection"
)

// ignoredProtection is a setting of the node's file that protects records and is not in force,
// or only for some topics.
type ignoredProtection struct{ setting, effect, reason, action string }

// ignoredProtections compares the file with the dynamic configuration and with the node's roles.
func ignoredProtections(static *config.Broker, dynamic config.Dynamic) (ignored []ignoredProtection) {
	hasRole := map[string]bool{protection.Broker: static.Node.IsBroker, protection.Controller: static.Node.IsController}
	for _, s := range protection.Settings() {
		file, ok := s.Read(func(key string) string {
			if !static.IsSet(key) {
				return ""
			}
			return static.Text(key)
		})
		if !ok || !s.Matters(file) {
			continue
		}
		own, hasOwn := s.Read(func(key string) string { return dynamic.Broker[key] })
		shared, hasShared := s.Read(func(key string) string { return dynamic.Default[key] })
		found := ignoredProtection{setting: file.String(), effect: "has no effect", action: s.Remedy(file)}
		switch {
		case s.Critical && hasOwn && own.Weaker(file):
			found.reason = "this node's dynamic " + own.String() + " overrides it"
			found.action = protection.RemoveOverride(int32(static.Node.ID), own.Key)
		case s.Critical && !hasOwn && hasShared && shared.Weaker(file):
			found.reason = "the cluster's default " + shared.String() + " overrides it"
		case !hasRole[s.ReadBy] && s.AutoCreation:
			found.effect = "applies only to topics that are created automatically"
			found.reason = "other topics get the value in the " + s.ReadBy + "'s file"
		case !hasRole[s.ReadBy] && (!s.Dynamic || !hasShared):
			found.reason = "only a " + s.ReadBy + " reads it, from its own file"
		default:
			continue
		}
		ignored = append(ignored, found)
	}
	return ignored
}

// warnOfIgnoredProtections logs each such setting once, and again if it was in force in between.
func (l *liveConfig) warnOfIgnoredProtections() {
	before := l.ignored
	l.ignored = map[ignoredProtection]bool{}
	for _, p := range ignoredProtections(l.static, l.dynamic) {
		l.ignored[p] = true
		if !before[p] {
			l.log.Warn("a setting in this node's file that protects records "+p.effect, "setting", p.setting, "reason", p.reason, "action", p.action)
		}
	}
}
