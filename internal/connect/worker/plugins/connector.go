package plugins

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/registryclient"
)

// Connector is a connector's configuration as instances that one task can use.
type Connector struct {
	Settings
	Report   Report
	Instance connect.Configurable
	Steps    []Step
	Key      Named[connect.Converter]
	Value    Named[connect.Converter]
	Header   Named[connect.HeaderConverter]
}

// Named is an instance with the full name of its plugin.
type Named[T any] struct {
	Class    string
	Instance T
}

// Step is a transform of a chain.
type Step struct {
	Name string
	Named[connect.Transform]
	// Predicate is nil if the transform applies to every record.
	Predicate connect.Predicate
	Negate    bool
}

// Close closes the converters and transforms that hold resources.
func (c *Connector) Close() (err error) {
	all := []any{c.Key.Instance, c.Value.Instance, c.Header.Instance}
	for _, step := range c.Steps {
		all = append(all, step.Instance)
	}
	for _, instance := range all {
		if closer, ok := instance.(io.Closer); ok {
			err = errors.Join(err, closer.Close())
		}
	}
	return err
}

// Validate is Build for a caller that needs only the report.
func (r *Registry) Validate(config map[string]string) (Report, error) {
	c, err := r.Build(config, hostWithoutWorker(config))
	if err != nil {
		return Report{}, err
	}
	return c.Report, c.Close()
}

// Build configures a connector. The error reports a missing or unknown
// connector.class; other mistakes are in the result's Report, and make the instances unusable.
// The caller closes the result.
func (r *Registry) Build(config map[string]string, host Host) (*Connector, error) {
	class := strings.TrimSpace(config["connector.class"])
	if class == "" {
		return nil, errors.New("the configuration has no connector.class")
	}
	entry, err := r.Find(class, Source, Sink)
	if err != nil {
		return nil, err
	}
	c := &Connector{Instance: entry.New(), kind: entry.Kinds[0], Report: Report{Class: entry.Name, Kind: entry.Kinds[0]}}
	b := builder{registry: r, host: host, config: config, report: &c.Report}
	whole := section{properties: config, owner: "connector.class"}
	notCommon := c.Report.configure(&c.Settings, whole)
	c.Steps = b.steps(c.transforms, b.predicates(c.predicates))
	b.converters(c)
	if !b.admit(c.Instance, entry.Name, whole.owner) {
		c.Instance = nil
		return c, nil
	}
	b.confine(c.Instance)
	for _, name := range c.Report.configure(c.Instance, whole) {
		taken := slices.ContainsFunc(b.prefixes, func(prefix string) bool { return strings.HasPrefix(name, prefix) })
		if !taken && slices.Contains(notCommon, name) {
			b.unknown = append(b.unknown, name)
		}
	}
	b.warn()
	return c, nil
}

// CheckConverters validates the converter properties of a worker.
func (r *Registry) CheckConverters(host Host) (Report, error) {
	var c Connector
	b := builder{registry: r, host: Host{Registry: host.Registry}, config: host.Converters, report: &c.Report}
	b.converters(&c)
	b.warn()
	return c.Report, errors.Join(c.Report.Err(), c.Close())
}

type builder struct {
	registry *Registry
	host     Host
	// inheritance is what the host offers to this connector's converters.
	inheritance registryclient.Inheritance
	config      map[string]string
	report      *Report
	prefixes    []string // of the sections that have been configured
	unknown     []string
}

func (b *builder) converters(c *Connector) {
	if b.host.Registry != nil {
		b.inheritance = b.host.Registry(c)
	}
	c.Key = converter[connect.Converter](b, "key.converter", Converter)
	c.Value = converter[connect.Converter](b, "value.converter", Converter)
	c.Header = converter[connect.HeaderConverter](b, "header.converter", HeaderConverter)
}

func (b *builder) warn() {
	for _, name := range sorting.Keys(b.config) {
		if strings.HasSuffix(name, ".plugin.version") {
			b.report.Warnings = append(b.report.Warnings, name+" has no effect: a worker has one version of each plugin")
		}
	}
	for _, name := range b.unknown {
		if !strings.HasSuffix(name, ".plugin.version") {
			b.report.Warnings = append(b.report.Warnings, name+" is unknown and has no effect")
		}
	}
}

// link holds the keys that the worker reads for a transform or predicate.
type link struct {
	kind             Kind
	class, predicate string
	negate           bool
}

func (l *link) Define(k *connect.Keys) {
	k.String(&l.class, "type", "", "The class name, or its short form.").Required().Type("CLASS")
	k.String(new(string), "plugin.version", "", "A worker has one version of each plugin, so this only logs a warning.")
	if l.kind == Transform {
		k.String(&l.predicate, "predicate", "", "The predicate that selects the records to transform.")
		k.Bool(&l.negate, "negate", false, "Whether to transform the records that the predicate does not select.")
	}
}

// linked configures the transform or predicate whose keys begin with prefix.
func linked[T any](b *builder, kind Kind, prefix, group string) (plugin Named[T], l link) {
	l.kind = kind
	b.prefixes = append(b.prefixes, prefix)
	s := section{prefix: prefix, properties: under(b.config, prefix), group: group, owner: prefix + "type"}
	rest := b.report.configure(&l, s)
	if l.class == "" {
		return plugin, l
	}
	entry, err := b.registry.Find(l.class, kind)
	if err != nil {
		b.report.Fail(s.owner, fmt.Sprintf("Invalid value %s for configuration %s: %v", l.class, s.owner, err))
		return plugin, l
	}
	instance := entry.New()
	if !b.admit(instance, entry.Name, s.owner) {
		return plugin, l
	}
	b.confine(instance)
	maps.DeleteFunc(s.properties, func(name, _ string) bool { return !slices.Contains(rest, prefix+name) })
	b.unknown = append(b.unknown, b.report.configure(instance, s)...)
	return Named[T]{Class: entry.Name, Instance: instance.(T)}, l
}

func (b *builder) predicates(names []string) map[string]connect.Predicate {
	all := map[string]connect.Predicate{}
	for _, name := range names[:min(len(names), maxNames)] {
		plugin, _ := linked[connect.Predicate](b, Predicate, "predicates."+name+".", "Predicates: "+name)
		all[name] = plugin.Instance
	}
	return all
}

func (b *builder) steps(names []string, predicates map[string]connect.Predicate) (steps []Step) {
	for _, name := range names[:min(len(names), maxNames)] {
		prefix := "transforms." + name + "."
		plugin, l := linked[connect.Transform](b, Transform, prefix, "Transforms: "+name)
		predicate, found := predicates[l.predicate]
		switch {
		case l.predicate != "" && !found:
			b.report.Fail(prefix+"predicate", fmt.Sprintf("Invalid value %s for configuration %spredicate: predicates does not list it", l.predicate, prefix))
		case l.predicate == "" && l.negate:
			b.report.Fail(prefix+"negate", fmt.Sprintf("Invalid value true for configuration %snegate: there is no %spredicate", prefix, prefix))
		}
		steps = append(steps, Step{Name: name, Named: plugin, Predicate: predicate, Negate: l.negate})
	}
	return steps
}

// converter configures the converter that the key names in the connector's configuration, or
// else in the worker's. Its settings come from the same place, as in Apache Kafka.
func converter[T any](b *builder, key string, kind Kind) (plugin Named[T]) {
	prefix := key + "."
	from := b.config
	own := true
	b.prefixes = append(b.prefixes, prefix)
	if strings.TrimSpace(from[key]) == "" {
		from = b.host.Converters
		own = false
		for _, name := range sorting.Keys(under(b.config, prefix)) {
			b.report.Warnings = append(b.report.Warnings, prefix+name+" has no effect unless "+key+" is set beside it")
		}
	}
	class := strings.TrimSpace(from[key])
	if class == "" {
		return plugin
	}
	entry, err := b.registry.Find(class, kind)
	if err != nil {
		b.report.Fail(key, fmt.Sprintf("Invalid value %s for configuration %s: %v", class, key, err))
		return plugin
	}
	instance := entry.New()
	if !b.admit(instance, entry.Name, key) {
		return plugin
	}
	report := b.report
	if own {
		b.prepareOwn(instance)
	} else {
		b.prepareDefault(instance)
		report = new(Report) // the worker has checked its own at its start
	}
	unknown := report.configure(instance, section{prefix: prefix, properties: under(from, prefix), owner: key, onlySet: true})
	if own {
		b.unknown = append(b.unknown, unknown...)
	}
	return Named[T]{Class: entry.Name, Instance: instance.(T)}
}
