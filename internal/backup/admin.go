package backup

import (
	"cmp"
	"context"
	"errors"
	"slices"
	"time"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/adminconn"
)

// admin reads the state that does not come from fetched batches: configurations, access rules and the state of groups.
type admin struct {
	*inspect.Cluster
	scope       Scope
	allowDenied []Setting
}

// settings is the state of a cluster that belongs to no topic. What cannot be read keeps its last value.
type settings struct {
	access   state.Access
	groups   map[string]state.Group
	defaults map[string]string
	withheld []string
	brokers  state.BrokerSettings
	diagnostics
	// transient is set if something could not be read for a reason that may be temporary, so that the next round tries
	// again.
	transient bool
}

// adminTimeout is the time for the requests of one kind, unless default.api.timeout.ms is shorter.
const adminTimeout = 30 * time.Second

func (a *admin) topicConfigs(ctx context.Context, names []string) (map[string]inspect.Config, map[string]error) {
	configs, err := a.Configs(ctx, client.TopicConfigs, names)
	if err == nil {
		return configs, nil
	}
	return configs, topicFailures(names, configs, err)
}

// topicFailures returns the part of an error that is about each topic without a result.
func topicFailures[T any](names []string, results map[string]T, err error) map[string]error {
	byResource := map[string]error{}
	general := errors.New("the response omits it")
	for _, err := range adminconn.SplitErrors(err) {
		if resource, ok := errors.AsType[*client.ResourceError](err); ok {
			byResource[resource.Resource] = resource.Err
		} else {
			general = err
		}
	}
	failures := map[string]error{}
	for _, name := range names {
		if _, ok := results[name]; !ok {
			failures[name] = cmp.Or(byResource[client.TopicConfigs(name).String()], general)
		}
	}
	return failures
}

func (a *admin) settings(ctx context.Context, old settings, listed map[string]inspect.Topic) settings {
	s := old
	s.diagnostics = diagnostics{}
	s.transient = false
	for _, read := range []func(context.Context, *settings){a.readACLs, a.readQuotas, a.readUsers, a.readDefaults, a.readBrokers, a.readGroupConfigs} {
		limited, cancel := context.WithTimeout(ctx, adminTimeout)
		read(limited, &s)
		cancel()
	}
	a.findHiddenTopics(ctx, &s, listed)
	return s
}

// checkRead reports whether a request has succeeded. Otherwise it records a lack, or only a warning if the cluster
// does not support the request.
func (s *settings) checkRead(what string, err error) bool {
	switch {
	case err == nil:
	case errors.Is(err, client.ErrUnsupportedVersion):
		s.warn("The backup does not have %s: %v", what, err)
	default:
		s.lack(what, err)
		s.transient = s.transient || !isDenial(err)
	}
	return err == nil
}

// checkSetting is checkRead for a request whose denial the user can accept.
func (a *admin) checkSetting(s *settings, kind Setting, what string, err error) bool {
	if a.acceptsDenial(kind, err) {
		s.warn("The backup does not have %s, which allow.denied accepts: %v", what, err)
		return false
	}
	return s.checkRead(what, err)
}

func (a *admin) acceptsDenial(kind Setting, err error) bool {
	return isDenial(err) && slices.Contains(a.allowDenied, kind)
}

// isDenial reports whether a request has failed, and only for lack of permission.
func isDenial(err error) bool {
	return err != nil && !slices.ContainsFunc(adminconn.SplitErrors(err), func(err error) bool {
		return !errors.Is(err, client.ErrClusterAuthorization) && !errors.Is(err, client.ErrGroupAuthorization)
	})
}

// readDefaults reads the dynamic defaults of all brokers. Of a sensitive one it keeps only the name.
func (a *admin) readDefaults(ctx context.Context, s *settings) {
	resource := client.BrokerConfigs("")
	described, err := a.Admin.DescribeConfigs(ctx, resource)
	if !a.checkSetting(s, Defaults, "the defaults of the brokers", err) {
		return
	}
	s.defaults = nil
	s.withheld = nil
	for _, e := range described[resource] {
		switch {
		case e.Source != "DYNAMIC_DEFAULT_BROKER_CONFIG":
		case e.Sensitive || e.Null:
			s.withheld = append(s.withheld, e.Name)
		case s.defaults == nil:
			s.defaults = map[string]string{e.Name: e.Value}
		default:
			s.defaults[e.Name] = e.Value
		}
	}
	sorting.Sort(s.withheld)
}

// brokerTimeout keeps a broker that has just died from delaying the round.
const brokerTimeout = 2 * time.Second

// readBrokers reads the settings that a restore compares with its target's. They are not restored, and many
// vendors hide them, so a failure is no lack.
func (a *admin) readBrokers(ctx context.Context, s *settings) {
	ctx, cancel := context.WithTimeout(ctx, brokerTimeout)
	defer cancel()
	if brokers, err := a.Brokers(ctx); err == nil && brokers.Described {
		s.brokers = brokers.ClientFacing
	}
}
