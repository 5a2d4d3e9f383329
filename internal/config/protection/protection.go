// Package protection lists the settings that protect records, and that a node's file can contain
// without effect: the other role reads them, or a dynamic value overrides them. Nodes warn of
// such settings, and doctor compares them between nodes.
package protection

import (
	"fmt"
	"math"
	"strconv"
	"strings"
)

// The roles, as process.roles names them.
const (
	Broker     = "broker"
	Controller = "controller"
)

// Setting is one protection.
type Setting struct {
	// Keys are the keys that set it. The first one that has a value counts.
	Keys []Key
	// ReadBy is the role whose value is in force.
	ReadBy string
	// AutoCreation is true if a broker that sets the key uses its own value, in place of the
	// controller's, for the topics that it creates automatically.
	AutoCreation bool
	// Dynamic is true if a cluster-wide default can set it.
	Dynamic bool
	// Critical is true if a weaker dynamic value is reported too. For other settings, such as
	// the retention, an override is routine.
	Critical bool
	// baseline is the strength that needs no setting.
	baseline int64
}

// Key is a configuration key.
type Key struct {
	Name string
	// strength returns how much a value protects. More is better.
	strength func(value string) (int64, error)
}

// MinISR is the key whose cluster-wide default the controller writes by itself.
const MinISR = "min.insync.replicas"

// Settings returns all protections.
func Settings() []Setting {
	const hour = 3_600_000
	key := func(name string, strength func(string) (int64, error)) []Key {
		return []Key{{Name: name, strength: strength}}
	}
	return []Setting{
		{Keys: key(MinISR, higher), ReadBy: Broker, Dynamic: true, Critical: true, baseline: 1},
		// Even false, the default, is a promise that a controller's file can break.
		{Keys: key("unclean.leader.election.enable", off), ReadBy: Controller, Dynamic: true, Critical: true, baseline: -1},
		{Keys: key("default.replication.factor", higher), ReadBy: Controller, AutoCreation: true, baseline: 1},
		{Keys: key("delete.topic.enable", off), ReadBy: Controller},
		{Keys: key("offsets.topic.replication.factor", higher), ReadBy: Broker, baseline: 3},
		{Keys: key("transaction.state.log.replication.factor", higher), ReadBy: Broker, baseline: 3},
		{Keys: key("transaction.state.log.min.isr", higher), ReadBy: Broker, baseline: 2},
		{Keys: key("log.flush.interval.messages", lower), ReadBy: Broker, Dynamic: true, baseline: -math.MaxInt64},
		{Keys: append(key("log.flush.interval.ms", lower), key("log.flush.scheduler.interval.ms", lower)...), ReadBy: Broker, Dynamic: true, baseline: -math.MaxInt64},
		{ReadBy: Broker, Dynamic: true, baseline: 168 * hour, Keys: []Key{
			{Name: "log.retention.ms", strength: retention(1)},
			{Name: "log.retention.minutes", strength: retention(60_000)},
			{Name: "log.retention.hours", strength: retention(hour)},
		}},
	}
}

// KeyNames returns the keys of all protections.
func KeyNames() (names []string) {
	for _, s := range Settings() {
		for _, k := range s.Keys {
			names = append(names, k.Name)
		}
	}
	return names
}

func higher(value string) (int64, error) { return strconv.ParseInt(value, 10, 64) }

func lower(value string) (int64, error) {
	n, err := higher(value)
	return -n, err
}

func off(value string) (int64, error) {
	on, err := strconv.ParseBool(strings.ToLower(value))
	if on {
		return 0, err
	}
	return 1, err
}

// retention returns the strength of a time in a unit, in milliseconds. A negative time is endless.
func retention(unitMs int64) func(string) (int64, error) {
	return func(value string) (int64, error) {
		n, err := higher(value)
		if n < 0 || n > math.MaxInt64/unitMs {
			return math.MaxInt64, err
		}
		return n * unitMs, err
	}
}

// Value is what a source of configuration says of a Setting.
type Value struct {
	Key, Text string
	strength  int64
}

// String returns key=value.
func (v Value) String() string { return v.Key + "=" + v.Text }

// Weaker reports whether v protects less than other.
func (v Value) Weaker(other Value) bool { return v.strength < other.strength }

// Read returns the value that a source has. lookup returns "" for a key that is not set.
func (s Setting) Read(lookup func(key string) string) (v Value, ok bool) {
	for _, k := range s.Keys {
		text := strings.TrimSpace(lookup(k.Name))
		if strength, err := k.strength(text); err == nil {
			return Value{Key: k.Name, Text: text, strength: strength}, true
		}
	}
	return Value{}, false
}

// Matters reports whether something is lost if the value is ignored.
func (s Setting) Matters(v Value) bool { return v.strength > s.baseline }

// Remedy says how to put a value in force in the whole cluster.
func (s Setting) Remedy(v Value) string {
	if s.AutoCreation {
		return fmt.Sprintf("Set %s in the file of every %s and of every broker that has the key, and restart them", v, s.ReadBy)
	}
	if !s.Dynamic {
		return fmt.Sprintf("Set %s in the file of every %s and restart them", v, s.ReadBy)
	}
	if first := s.Keys[0].Name; v.Key != first { // only the first key is dynamic, and it is in milliseconds
		text := strconv.FormatInt(max(v.strength, -v.strength), 10)
		if v.strength == math.MaxInt64 {
			text = "-1"
		}
		v = Value{Key: first, Text: text}
	}
	return "Run " + SetDefault(v.Key, v.Text)
}

// SetDefault returns the command that sets a cluster-wide default.
func SetDefault(key, value string) string {
	return "barnabas configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-default --add-config " + key + "=" + value
}

// RemoveOverride says how to remove the dynamic value of one node.
func RemoveOverride(node int32, key string) string {
	return fmt.Sprintf("Run barnabas configs --bootstrap-server HOST:PORT --alter --entity-type brokers --entity-name %d --delete-config %s", node, key)
}
