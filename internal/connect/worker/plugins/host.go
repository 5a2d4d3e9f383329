package plugins

import (
	"errors"
	"fmt"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/formats/registryclient"
)

// Host is what a worker gives to the plugins of a connector.
type Host struct {
	// Converters holds the worker's converter properties, which apply where the connector names no converter.
	Converters map[string]string
	// Limits are nil for a connector without an owner.
	Limits *confine.Limits
	// Registry returns what converters inherit. It gets the connector with its Settings and its kind, and may be nil.
	Registry func(*Connector) registryclient.Inheritance
}

// registryUser is a built-in converter that can use the worker's schema registry.
type registryUser interface {
	// InheritRegistry is called before Define.
	InheritRegistry(registryclient.Inheritance)
}

// hostWithoutWorker returns the Host of a configuration that is only inspected. It lets an owner open no file.
func hostWithoutWorker(config map[string]string) Host {
	owner := confine.OwnerOf(config)
	if owner == "" {
		return Host{}
	}
	return Host{Limits: &confine.Limits{Owner: owner, Files: localfs.Home("", errors.New("only a running worker opens an owner's files"))}}
}

// admit reports whether the connector may use a class, and otherwise records the mistake for the key that names it.
func (b *builder) admit(instance connect.Configurable, class, key string) bool {
	if b.host.Limits == nil || is[confine.Plugin](instance) {
		return true
	}
	b.report.Fail(key, fmt.Sprintf("Invalid configuration %s: the class %s cannot be limited to the rights of User:%s, "+
		"so an administrator must create this connector, without %s", key, class, b.host.Limits.Owner, confine.OwnerKey))
	return false
}

// confine gives the owner's limits, if there are any, to an instance that admit has accepted.
func (b *builder) confine(instance connect.Configurable) {
	if b.host.Limits != nil {
		instance.(confine.Plugin).Confine(b.host.Limits)
	}
}

// prepareOwn prepares a converter that has its properties from the connector.
func (b *builder) prepareOwn(instance connect.Configurable) {
	b.confine(instance)
	if user, ok := instance.(registryUser); ok {
		user.InheritRegistry(b.inheritance)
	}
}

// prepareDefault prepares a converter that has its properties from the worker. Its paths are the administrator's choice,
// so it is not confined to the owner's directory.
func (b *builder) prepareDefault(instance connect.Configurable) {
	inheritance := b.inheritance
	if inheritance.Delegation != nil {
		inheritance.Delegation = new(*inheritance.Delegation)
		inheritance.Delegation.OfWorker = true
	}
	if user, ok := instance.(registryUser); ok {
		user.InheritRegistry(inheritance)
	}
}
