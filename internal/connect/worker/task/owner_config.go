package task

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/client"
	"barnabas/internal/base/provider"
	"barnabas/internal/base/settings"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/jaas"
)

const (
	ownersLoginKey     = "barnabas.owners.sasl.jaas.config"
	ownersDirectoryKey = "barnabas.owners.directory"
	deniedTopicsKey    = "barnabas.owners.denied.topics"
	jaasKey            = "sasl.jaas.config"
	// limitsPage ends the refusals that need more than a line to understand.
	limitsPage = "see barnabas manual connect/team-limits"
)

// tuningOverrides are the client properties that an owner may override. None chooses a server, a login, a file or a
// provider. The worker checks the right to a group.id, and itself sets transactional.id, enable.auto.commit and
// allow.auto.create.topics.
const tuningOverrides = `acks, allow.auto.create.topics, auto.commit.interval.ms, auto.offset.reset, batch.size, buffer.memory, check.crcs,
	client.rack, compression.gzip.level, compression.lz4.level, compression.type, compression.zstd.level, connections.max.idle.ms,
	default.api.timeout.ms, delivery.timeout.ms, enable.auto.commit, enable.idempotence, fetch.max.bytes, fetch.max.wait.ms, fetch.min.bytes,
	group.id, group.protocol, group.remote.assignor, heartbeat.interval.ms, isolation.level, linger.ms, max.block.ms,
	max.in.flight.requests.per.connection, max.partition.fetch.bytes, max.poll.interval.ms, max.poll.records, max.request.size,
	metadata.max.age.ms, metadata.max.idle.ms, partition.assignment.strategy, partitioner.adaptive.partitioning.enable,
	partitioner.availability.timeout.ms, partitioner.class, partitioner.ignore.keys, receive.buffer.bytes, reconnect.backoff.max.ms,
	reconnect.backoff.ms, request.timeout.ms, retries, retry.backoff.max.ms, retry.backoff.ms, send.buffer.bytes, session.timeout.ms,
	transaction.timeout.ms, transactional.id`

// owners holds the worker's properties for connectors that have an owner.
type owners struct {
	// login is their sasl.jaas.config, or empty if they use that of other connectors.
	login     string
	directory string
	// deniedTopics are closed to every owner, whatever its ACLs say.
	deniedTopics []string
}

func readOwners(s *httpd.Settings, config *Config) owners {
	o := owners{
		login:        s.Text(ownersLoginKey, ""),
		directory:    s.Text(ownersDirectoryKey, ""),
		deniedTopics: slices.Concat(s.List(deniedTopicsKey, "_schemas"), config.StateTopics, []string{config.OffsetsTopic}),
	}
	if o.login != "" {
		if _, err := jaas.Parse(o.login); err != nil {
			s.Fail(fmt.Errorf("%s: %w", ownersLoginKey, err))
		}
	}
	if o.directory != "" {
		var err error
		o.directory, err = filepath.Abs(o.directory)
		s.Fail(err)
	}
	return o
}

// loginOf returns the last layer of the properties of a connector's clients.
func (o owners) loginOf(c *plugins.Settings) client.Properties {
	if c.Owner == "" || o.login == "" {
		return nil
	}
	return client.Properties{jaasKey: o.login}
}

// filesOf returns the access to an owner's directory.
func (o owners) filesOf(owner string) localfs.Access {
	const page = "; " + limitsPage + "#files-and-secrets"
	if o.directory == "" {
		return localfs.Home("", errors.New("a connector with an owner has no files, because the worker has no "+ownersDirectoryKey+page))
	}
	// Kubernetes keeps all files of a volume in directories whose names begin with two dots.
	if strings.HasPrefix(owner, ".") || !filepath.IsLocal(owner) || filepath.Base(owner) != owner {
		return localfs.Home("", fmt.Errorf("User:%s has no files, because its name cannot be that of a directory%s", owner, page)) //nolint:staticcheck // a principal
	}
	home := filepath.Join(o.directory, owner)
	return localfs.Home(home, fmt.Errorf("it is outside %s, the directory of User:%s%s", home, owner, page))
}

// limitsOf returns the limits of a connector, or nil if it has no owner.
func (r *Runner) limitsOf(config map[string]string) *confine.Limits {
	owner := confine.OwnerOf(config)
	if owner == "" {
		return nil
	}
	rights := r.rightsOf(&plugins.Settings{Owner: owner, OwnerLogin: strings.TrimSpace(config[confine.LoginKey])})
	return &confine.Limits{Owner: owner, Files: r.owners.filesOf(owner), Topic: rights.requireTopic}
}

// ownerProviders returns the function that resolves the references of an owner. A reference to an unknown provider
// stays text, as it does for other connectors, because templates and passwords can have that form.
func (r *Runner) ownerProviders(limits *confine.Limits) func(string) (string, error) {
	providers := provider.Located(limits.Files.Path)
	for _, name := range append([]string{"env"}, r.Providers...) {
		providers.Refuse(name, fmt.Errorf("a connector of User:%s cannot use the config provider %s, but only file and directory; %s#files-and-secrets",
			limits.Owner, name, limitsPage))
	}
	return providers.Expand
}

// identityKeys say whose a connector is, what it runs and where its offsets are. The REST API and the herder judge them
// as they are written, so an owner's are never resolved.
func identityKeys() []string {
	return []string{"name", "connector.class", confine.OwnerKey, confine.LoginKey}
}

// checkOwned records what is wrong with the worker's own keys in a connector that has an owner.
func (r *Runner) checkOwned(c *plugins.Connector, config map[string]string) {
	fail := func(key, reason string) { c.Report.Fail(key, "Invalid configuration "+key+": "+reason) }
	if r.Access == nil {
		fail(confine.OwnerKey, "this worker cannot check an owner's rights, because it does not have authentication.method=KAFKA")
	}
	for _, key := range identityKeys() {
		if provider.HasReference(config[key]) {
			fail(key, "a connector with an owner cannot have a reference to a config provider here")
		}
	}
	if name := config["name"]; name != strings.TrimSpace(name) { // It would have the offsets of the name without them.
		fail("name", "it must not begin or end with a space")
	}
	tuning := settings.List(tuningOverrides)
	for _, overrides := range overridesOf(&c.Settings) {
		for name, value := range overrides.properties {
			if !slices.Contains(tuning, name) {
				fail(overrides.prefix+name, "a connector of User:"+c.Owner+" may override only properties that tune a client; "+limitsPage+"#client-overrides")
			} else if provider.HasReference(value) { // The client would resolve it with the providers of the worker's client properties.
				fail(overrides.prefix+name, "a connector with an owner cannot pass a reference to a config provider on to a client")
			}
		}
	}
}
