package groupmember

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"maps"
	"math"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	parse "barnabas/internal/base/settings"
	"barnabas/internal/clientopt"
)

// Config describes a member.
type Config struct {
	// Properties are those of a consumer, with the same defaults. Besides the properties of
	// the connection, the member reads group.id (required), group.instance.id,
	// session.timeout.ms, heartbeat.interval.ms, max.poll.interval.ms and, for Commit,
	// default.api.timeout.ms. Properties about fetching are checked and left to the owner.
	Properties client.Properties
	// ProtocolType is the same for all members of a group, such as "consumer" or "connect".
	ProtocolType string
	// Assign runs on the leader, on a goroutine of the member, and returns the assignments by
	// member id. Its context ends when the result is no longer needed. An error is fatal
	// unless client.IsRetriable accepts it, in which case the member joins again.
	Assign func(ctx context.Context, group Group) (map[string][]byte, error)
	// RebalanceTimeout is how long the group waits for this member to join. Zero means
	// max.poll.interval.ms.
	RebalanceTimeout time.Duration
	// Session, if set, follows the membership.
	Session *Session
	// Log defaults to slog.Default.
	Log *slog.Logger
	// Logins holds the options that the properties need to log in, such as mskiam.Login.
	Logins []client.Option
}

// settings is what a member reads from its properties.
type settings struct {
	group      string
	instanceID *string

	session, heartbeat, rebalance, backoff, apiTimeout time.Duration
}

func (c Config) settings() (settings, error) {
	text := func(name string) string { return strings.TrimSpace(c.Properties[name]) }
	s := settings{group: text("group.id")}
	switch protocol := text("group.protocol"); {
	case s.group == "":
		return s, errors.New("group.id is required")
	case c.ProtocolType == "" || c.Assign == nil:
		return s, errors.New("a group member needs a protocol type and an Assign function")
	case protocol != "" && !strings.EqualFold(protocol, "classic"):
		return s, fmt.Errorf("group.protocol=%s is not supported: assignment by a member needs group.protocol=classic", protocol)
	}
	if id := text("group.instance.id"); id != "" {
		s.instanceID = &id
	}
	for _, p := range []struct {
		name, fallback string
		into           *time.Duration
	}{
		{"session.timeout.ms", "45000", &s.session},
		{"heartbeat.interval.ms", "3000", &s.heartbeat},
		{"max.poll.interval.ms", "300000", &s.rebalance},
		{"retry.backoff.ms", "100", &s.backoff},
		{"default.api.timeout.ms", "60000", &s.apiTimeout},
	} {
		ms, err := parse.InRange(cmp.Or(text(p.name), p.fallback), 0, math.MaxInt32)
		if err != nil {
			return s, fmt.Errorf("%s: %q %w", p.name, text(p.name), err)
		}
		*p.into = time.Duration(max(ms, 1)) * time.Millisecond
	}
	if s.heartbeat >= s.session {
		return s, fmt.Errorf("heartbeat.interval.ms (%d) must be lower than session.timeout.ms (%d)", s.heartbeat.Milliseconds(), s.session.Milliseconds())
	}
	s.rebalance = cmp.Or(c.RebalanceTimeout, s.rebalance)
	return s, nil
}

// connect opens a client that belongs to no group itself.
func connect(c Config, group string, log *slog.Logger) (*kgo.Client, error) {
	properties := maps.Clone(c.Properties)
	delete(properties, "group.id")
	delete(properties, "auto.offset.reset") // Some of its values need a client.Consumer.
	if _, set := properties["client.id"]; !set {
		properties["client.id"] = c.ProtocolType + "-" + group
	}
	options := []kgo.Opt{clientopt.With(client.Logger(log))}
	for _, login := range c.Logins {
		options = append(options, clientopt.With(login))
	}
	engine, warnings, err := client.New(client.ForConsumer, properties, options...)
	for _, warning := range warnings {
		log.Warn(warning)
	}
	return engine, err
}
