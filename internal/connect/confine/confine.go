// Package confine describes the limits of a connector that has an owner. docs/design/access.md has the design.
//
// Such a connector may use only classes that implement Plugin. That holds for the connector itself, and for its
// transforms, predicates and converters. The package is internal, so plugins of third parties are for administrators.
package confine

import (
	"context"
	"net/netip"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/connect"
	"barnabas/internal/connect/localfs"
)

// The keys of a connector's configuration that name its owner.
const (
	// OwnerKey has the name of a user, without the principal's type.
	OwnerKey = "barnabas.owner"
	// LoginKey is SCRAM if the owner had such a credential when it was named.
	LoginKey = "barnabas.owner.login"
	// SCRAM is the value of LoginKey with which the deletion of the owner stops the connector.
	SCRAM = "SCRAM"
)

// OwnerOf returns the owner that a connector's configuration names, or "". References are not resolved in it.
func OwnerOf(config map[string]string) string { return strings.TrimSpace(config[OwnerKey]) }

// Plugin is a class that keeps Limits. It opens no file outside Limits.Files, and uses no credential of the worker's
// environment, such as a variable, a file in its home directory, a machine role or a Unix socket.
type Plugin interface {
	// Confine is called before Define, and only if the connector has an owner. The instance keeps the limits,
	// and reports keys that break them as it does other mistakes, by Keys.Validate or Key.Check.
	Confine(limits *Limits)
}

// Harmless is embedded by a class that uses nothing but its records and the text of its configuration.
type Harmless struct{}

// Confine implements Plugin.
func (Harmless) Confine(*Limits) {}

// Limits are those of one owner. They are nil for a connector of the administrators, and the methods then allow everything.
type Limits struct {
	Owner string
	// Files allows the owner's directory, if it has one. A localfs.User gets the same value.
	Files localfs.Access
	// Topic returns an error unless the owner has a right on a topic of the worker's cluster.
	Topic func(ctx context.Context, op kmsg.ACLOperation, topic string) error
	// Forbidden lists networks that the connector may not dial, besides those of Dialer.
	Forbidden []netip.Prefix
}

// RequireTopic fails unless the owner has a right on a topic of the worker's cluster. It is safe for concurrent use,
// and blocks only before it refuses. The task must return the error, and must not treat it as a record's fault.
func (l *Limits) RequireTopic(ctx context.Context, op kmsg.ACLOperation, topic string) error {
	if l == nil {
		return nil
	}
	return l.Topic(ctx, op, topic)
}

// ChooseTopic returns the name of a topic that a source derives by default. That is usual, unless the owner may write
// only to own, which is next to the source's other topics. It can block, so a task calls it once.
func (l *Limits) ChooseTopic(ctx context.Context, usual, own string) string {
	mayWrite := func(topic string) bool { return l.RequireTopic(ctx, kmsg.ACLOperationWrite, topic) == nil }
	if !mayWrite(usual) && mayWrite(own) {
		return own
	}
	return usual
}

// TopicAdviser is a source that derives topics besides those of its data.
type TopicAdviser interface {
	// AdviseOnTopic returns a sentence with the keys that move or turn off such a topic, and "" for any other.
	AdviseOnTopic(topic string) string
}

// Path returns the name under which to open the path that a key has, or the key's mistake. An empty path stays empty.
func (l *Limits) Path(key, path string) (string, error) {
	if l == nil || path == "" {
		return path, nil
	}
	allowed, err := l.Files.Path(path)
	if err != nil {
		return "", connect.Invalid(key, "%v", err)
	}
	return allowed, nil
}

// Refuse returns the mistake of a key that asks for something of the worker, such as "a Unix socket".
func (l *Limits) Refuse(key, what string) error {
	if l == nil {
		return nil
	}
	return connect.Invalid(key, "a connector of User:%s cannot use %s; only one that an administrator creates without an owner can", l.Owner, what)
}
