package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"maps"
	"net"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"sync"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
)

// file is the configuration file of one node.
type file struct {
	*config.File
	name   string
	values map[string]string
	// broker is loaded without the refused keys. It is nil if the node's identity or listeners are refused.
	broker   *config.Broker
	refusals []config.Refusal
	warnings []config.Warning
	logged   []string // the warnings of Server.Refusals
	// unresolved are the keys whose config provider has no value on this machine.
	unresolved []string
}

// checkFile reports the problems that a file has by itself.
func (r *review) checkFile(name string) error {
	read, err := config.ReadFile(name)
	if err != nil {
		return err
	}
	f := &file{File: read, name: name, values: properties.Map(read.Properties)}
	id, err := strconv.ParseInt(cmp.Or(f.value("node.id"), f.value("broker.id")), 10, 32)
	f.load(r.Server, r.Environ)
	if f.broker != nil {
		id = int64(f.broker.Node.ID)
	}
	if f.broker != nil || err == nil {
		if other := r.files[int32(id)]; other != nil {
			return fmt.Errorf("%s and %s are both for node %d: give one file for each node", other.name, name, id)
		}
		r.files[int32(id)] = f
	}
	for _, refusal := range f.refusals {
		if !slices.Contains(f.unresolved, refusal.Key) {
			r.add(f.describe(refusal))
		}
	}
	r.reportGaps(f)
	r.checkKeysWithoutEffect(f)
	r.checkStorePermissions(f)
	return nil
}

func (f *file) value(key string) string { return strings.TrimSpace(f.values[key]) }

func (f *file) has(key string) bool {
	_, ok := f.values[key]
	return ok
}

// environment selects from the user's variables. The others could be meant for any node or for none.
func (f *file) environment(environ []string) []string {
	values := slices.Collect(maps.Values(f.values))
	return slices.DeleteFunc(slices.Clone(environ), func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		return name != "KAFKA_OPTS" && !slices.ContainsFunc(values, func(v string) bool { return strings.Contains(v, ":"+name+"}") })
	})
}

// load finds every refusal: it leaves out the refused keys and loads again, until no new one appears.
func (f *file) load(server Server, environ []string) {
	environ = f.environment(environ)
	var without []string
	for {
		var refusals []config.Refusal
		f.broker, f.warnings, refusals = f.Load(environ, without)
		if f.broker != nil {
			f.logged = nil
			refusals = server.Refusals(f.broker, slog.New(warningCollector{messages: &f.logged}))
		}
		before := len(without)
		for _, refusal := range refusals {
			if refusal.Key == "" {
				refusal.Key = findKey(refusal, f.values, without[:before])
			}
			f.record(refusal)
			if canLeaveOut(refusal) && !slices.Contains(without, refusal.Key) {
				without = append(without, refusal.Key)
			}
		}
		if len(without) == before {
			break
		}
	}
	for _, key := range sorting.Keys(f.values) {
		if f.isReference(key) && f.isUnresolved(key) {
			f.unresolved = append(f.unresolved, key)
		}
	}
}

// isUnresolved reports whether a provider has failed to read a key's value, or left the reference as it is.
func (f *file) isUnresolved(key string) bool {
	failed := slices.ContainsFunc(f.refusals, func(refusal config.Refusal) bool {
		return refusal.Key == key && (isLocal(refusal.Err) || strings.Contains(refusal.Err.Error(), "${"))
	})
	return failed || (f.broker != nil && strings.Contains(f.broker.Text(key), "${"))
}

func (f *file) record(refusal config.Refusal) {
	if f.isAboutRemoteStorage(refusal) && slices.ContainsFunc(f.refusals, f.isAboutRemoteStorage) {
		return // it has the same remedy, and may only follow from the key that was left out
	}
	known := slices.ContainsFunc(f.refusals, func(old config.Refusal) bool {
		same := old.Key == refusal.Key && (old.Key != "" || old.Listener == refusal.Listener)
		return same && (strings.HasSuffix(refusal.Err.Error(), old.Err.Error()) || (old.Key != "" && namesClass(old)))
	})
	if !known {
		f.refusals = append(f.refusals, refusal)
	}
}

// isReference reports whether a key's value comes from a config provider.
func (f *file) isReference(key string) bool {
	return f.value("config.providers") != "" && strings.Contains(f.values[key], "${")
}

// canLeaveOut reports whether a file still describes the same node without a refused key. If not,
// loading it again would only show consequences of the gap.
func canLeaveOut(refusal config.Refusal) bool {
	essential := []string{"", "process.roles", "node.id", "listeners", "advertised.listeners", "listener.security.protocol.map", "controller.listener.names",
		"inter.broker.listener.name", "controller.quorum.voters", "controller.quorum.bootstrap.servers", "zookeeper.connect"}
	return !slices.Contains(essential, refusal.Key) && (refusal.Listener == "" || namesClass(refusal))
}

func namesClass(refusal config.Refusal) bool {
	k := config.NodeKey(refusal.Key)
	return k != nil && k.Type == config.Class
}

// findKey returns the setting that a refusal without a place names first, or "".
func findKey(refusal config.Refusal, values map[string]string, without []string) (found string) {
	text := refusal.Err.Error()
	words := strings.FieldsFunc(text, func(c rune) bool { return strings.ContainsRune(" =:;,()", c) })
	first := len(words)
	for _, name := range sorting.Keys(values) {
		k := config.NodeKey(name)
		if k == nil || slices.Contains(without, name) || !appliesTo(refusal, strings.TrimSuffix(name, k.Name)) {
			continue
		}
		at := slices.Index(words, k.Name)
		if at < 0 || (k.Type == config.Class && !strings.Contains(text, strings.TrimSpace(values[name]))) {
			continue
		}
		if at < first || (at == first && len(name) > len(found)) {
			first = at
			found = name
		}
	}
	return found
}

// appliesTo reports whether a key with a prefix belongs to the listener and mechanism of a refusal.
func appliesTo(refusal config.Refusal, prefix string) bool {
	mechanism, ok := strings.CutPrefix(prefix, "listener.name."+strings.ToLower(refusal.Listener)+".")
	return prefix == "" || (ok && (mechanism == "" || refusal.Mechanism == "" || mechanism == strings.ToLower(refusal.Mechanism)+"."))
}

const (
	lackingProblem = "Not checked, because this machine lacks something that the node may have: "
	runOnNode      = "Run this check on the node's machine, as the server's user, with its KAFKA_OPTS and the variables that the file refers to."
)

const zooKeeperAuthorizer = "kafka.security.authorizer.AclAuthorizer"

// isLocal reports whether an error is about this machine's files or network.
func isLocal(err error) bool {
	_, unreachable := errors.AsType[net.Error](err)
	return unreachable || errors.Is(err, fs.ErrNotExist) || errors.Is(err, fs.ErrPermission)
}

// describe turns a refusal into a finding. It is Unknown if this machine may be the cause.
func (f *file) describe(refusal config.Refusal) Finding {
	finding := Finding{Severity: Blocker, Check: "file", Problem: "The server refuses to start: " + explain(refusal)}
	place := f.place(refusal.Key)
	mayBeConsequence := refusal.Listener != "" && !isSelfContained(refusal)
	switch {
	case mayBeConsequence && !isLocal(refusal.Err) && f.lacksJAAS(refusal):
		return f.missingJAAS(refusal.Listener)
	case isLocal(refusal.Err) || (mayBeConsequence && len(f.unresolved) > 0):
		finding.Severity = Unknown
		finding.Problem = lackingProblem + explain(refusal)
		finding.Action = runOnNode + " If the message stays there, the server does not start."
		finding.Affected = []string{place}
	case f.isReference(refusal.Key):
		finding.Problem = "The server refuses to start with the value that a config provider has for " + refusal.Key + "."
		finding.Action = "Correct that value. It is not shown here; barnabas server prints the reason."
		finding.Affected = []string{place}
	case refusal.Key == authorizerKey && f.value(authorizerKey) == zooKeeperAuthorizer && f.value("process.roles") == "":
		finding.Action = "Keep this line while the broker runs in ZooKeeper mode. The migration to KRaft copies the ACLs. Give the broker " +
			config.StandardAuthorizer + " when you restart it in KRaft mode."
		finding.Affected = []string{place}
	case refusal.Key == authorizerKey && f.value(authorizerKey) == zooKeeperAuthorizer:
		finding.Action = "In KRaft mode, use the standard authorizer. It applies the same ACLs, which the migration to KRaft copies."
		finding.Edits = f.edit(authorizerKey, config.StandardAuthorizer)
	case f.isAboutRemoteStorage(refusal):
		finding.Action = keepOnApache
		finding.Affected = []string{place}
		finding.Edits = f.edit(tieringKey, "")
	case canLeaveOut(refusal):
		value, action := replacement(refusal.Key, refusal.Err)
		finding.Action = action
		finding.Edits = f.edit(refusal.Key, value)
	default:
		finding.Action = "Correct the file as the message says."
		if refusal.Key == "zookeeper.connect" {
			finding.Action = migrateToKRaft
		}
		finding.Affected = []string{place}
	}
	return finding
}

// isSelfContained reports whether a listener's refusal holds whatever its credentials are.
func isSelfContained(refusal config.Refusal) bool {
	return namesClass(refusal) || strings.Contains(refusal.Err.Error(), " must be ")
}

func (f *file) missingJAAS(listener string) Finding {
	return Finding{Severity: Unknown, Check: "file", Problem: "Not checked: SASL listeners whose login modules are not in the file. Without them the server may not start.",
		Affected: []string{fmt.Sprintf("%s (%s)", listener, f.name)}, Action: "Run this check, and later the server, with KAFKA_OPTS=-Djava.security.auth.login.config=FILE."}
}

// lacksJAAS reports whether a listener's refusal may come from a JAAS file that this run does not have.
func (f *file) lacksJAAS(refusal config.Refusal) bool {
	aboutStores := refusal.Mechanism == "" && !strings.Contains(refusal.Err.Error(), "sasl.")
	return !aboutStores && slices.Contains(f.listenersWithoutJAAS(), refusal.Listener)
}

// listenersWithoutJAAS returns the listeners for which Apache Kafka needs a JAAS file, if none is named.
func (f *file) listenersWithoutJAAS() (names []string) {
	if f.broker == nil || f.broker.Network.JAASFile != "" {
		return nil
	}
	for _, l := range f.broker.SecuredListeners() {
		mechanisms := cmp.Or(f.broker.SecuritySettings(l, "")["sasl.enabled.mechanisms"], "GSSAPI")
		if !l.Served {
			mechanisms = f.broker.Text("sasl.mechanism.controller.protocol")
		}
		lacks := func(m string) bool {
			return f.broker.SecuritySettings(l, strings.TrimSpace(m))["sasl.jaas.config"] == ""
		}
		if l.SASL() && slices.ContainsFunc(strings.Split(mechanisms, ","), lacks) {
			names = append(names, l.Name)
		}
	}
	return names
}

func (r *review) reportGaps(f *file) {
	for _, key := range f.unresolved {
		r.add(Finding{Severity: Unknown, Check: "file", Problem: "Not checked: values that their config providers do not have here.",
			Affected: []string{f.place(key) + " (" + key + ")"}, Action: runOnNode})
	}
	if f.broker == nil {
		r.add(Finding{Severity: Unknown, Check: "file", Problem: "Not checked: TLS, SASL and rules that span several keys, because the file does not describe a KRaft node yet.",
			Affected: []string{f.name}, Action: "Correct the file and run this check again."})
	}
	for _, message := range f.logged {
		r.add(Finding{Severity: Note, Check: "file", Problem: "The server will warn: " + message, Affected: []string{f.name}})
	}
}

var (
	quotedValue = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`(?s)Invalid value .* for configuration `)
	})
	bound = sync.OnceValue(func() *regexp.Regexp {
		return regexp.MustCompile(`Value must be (?:at least|no more than) (-?[0-9.]+)$`)
	})
)

// explain returns the server's message. It keeps a quoted value only if that is a class, because a
// stray backslash can join a line with a password to any other.
func explain(refusal config.Refusal) string {
	text := refusal.Err.Error()
	if !namesClass(refusal) || strings.Contains(quotedValue().FindString(text), "=") {
		text = quotedValue().ReplaceAllString(text, "invalid value of ")
	}
	if refusal.Listener != "" && !namesClass(refusal) {
		text = strings.TrimSpace("listener "+refusal.Listener+" "+refusal.Mechanism) + ": " + text
	}
	return text
}

// replacement returns the nearest value that is accepted, or "" to remove the key, and what that entails.
func replacement(key string, err error) (value, action string) {
	const assignors = "org.apache.kafka.coordinator.group.assignor."
	if m := bound().FindStringSubmatch(err.Error()); m != nil {
		return m[1], "Use the nearest valid value."
	}
	switch key {
	case "authorizer.class.name":
		return config.StandardAuthorizer, "Express the authorizer's rules as ACLs, and switch Apache Kafka to the standard authorizer first."
	case "group.consumer.assignors":
		return assignors + "UniformAssignor," + assignors + "RangeAssignor", "Use the built-in assignors, and name no other in a consumer's group.remote.assignor."
	case "zookeeper.metadata.migration.enable":
		return "", finalizeMigration
	}
	if strings.Contains(err.Error(), "class") {
		return "", "Do without the class: what it enforces or provides ends with this change."
	}
	return "", "Correct the value, or remove it to use the default."
}

// place returns the file and line of the setting that counts for a key.
func (f *file) place(key string) string {
	for _, p := range slices.Backward(f.Properties) {
		if p.Key == key && key != "" {
			return fmt.Sprintf("%s:%d", f.name, p.Line)
		}
	}
	return f.name
}

// edit returns the edits that give a key a value, or with "" remove all its lines.
func (f *file) edit(key, value string) (edits []Edit) {
	text := ""
	if value != "" {
		text = key + "=" + strings.ReplaceAll(value, `\`, `\\`)
	}
	for _, p := range f.Properties {
		if p.Key == key {
			edits = append(edits, Edit{File: f.name, Line: p.Line, Key: key, Text: text})
		}
	}
	if len(edits) == 0 && value != "" {
		return []Edit{{File: f.name, Key: key, Text: text}}
	}
	return edits
}

// warningCollector is a slog.Handler that keeps the messages of warnings, without their attributes.
type warningCollector struct{ messages *[]string }

func (warningCollector) Enabled(_ context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn
}
func (c warningCollector) WithAttrs([]slog.Attr) slog.Handler { return c }
func (c warningCollector) WithGroup(string) slog.Handler      { return c }

func (c warningCollector) Handle(_ context.Context, record slog.Record) error {
	*c.messages = append(*c.messages, record.Message)
	return nil
}
