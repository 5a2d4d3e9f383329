package node

import (
	"log/slog"

	"barnabas/internal/config"
	"barnabas/internal/node/listenerauth"
)

// Rules lets tools run the checks of a configuration that a node makes beyond those of config.Load.
type Rules struct{}

// Refusals returns why Start would refuse the listeners' security, the assignors or the store of a
// configuration. It binds no port and touches no log directory or store. Warnings go to log.
func (Rules) Refusals(c *config.Broker, log *slog.Logger) []config.Refusal {
	refusals := listenerauth.Check(c, log)
	if _, err := groupSettings(&c.Groups); err != nil && c.Node.IsBroker {
		refusals = append(refusals, config.Refusal{Err: err})
	}
	if c.Tiering.Enable && c.Node.IsBroker {
		refusals = append(refusals, storeRefusals(&c.Tiering, log)...)
	}
	return refusals
}

// IgnoresDynamic reports whether the listeners read a key only from the file.
func (Rules) IgnoresDynamic(k *config.Key) bool {
	return k.IsListenerSecurity() && listenerauth.ReadOnlyAtStart(k.Name)
}
