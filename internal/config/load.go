package config

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// Options says where a node's configuration comes from. What is named later goes
// before: File, Environ (KAFKA_CFG_, KAFKA_, BARNABAS_), Overrides.
type Options struct {
	File      string   // "" is none: the product's defaults hold
	Environ   []string // as os.Environ gives it
	Overrides []string // "key=value"

	// DefaultLogDir is the log directory if no source sets log.dirs or log.dir.
	DefaultLogDir string
	// Root is the directory below which the fixed paths of other images are looked for. If it is
	// empty, that is / with the image's DefaultLogDir, and otherwise they are not looked for.
	Root string
	// ClusterID is the id that the node is asked to format for, or "".
	ClusterID string

	// Controllers are the host:port of the initial controllers, where those are given. They
	// are the default of controller.quorum.bootstrap.servers.
	Controllers []string

	// Tool leaves out what only a running node needs: that this release can
	// serve what is configured. Kafka's own rules hold all the same.
	Tool bool
}

// Warning is a line for the log about one setting.
type Warning struct {
	Origin string // "server.properties:12"
	Key    string
	Text   string
}

func (w Warning) String() string { return w.Origin + ": " + w.Key + ": " + w.Text }

// notes holds the rules of one reading of the sources, and collects what it has to report.
type notes struct {
	// released selects the rules of release e911f70. A rule that gives other settings for
	// sources which that release accepted must not apply if it is set. See released.go.
	released bool
	// image is what the container shows of another image.
	image image

	warnings []Warning
	refusals []error
	// unapplied are the warnings about settings that give way to stored data.
	unapplied []Warning
	// scramUsers become Node.SCRAMUsers.
	scramUsers []SCRAMUser
}

func (n *notes) warn(o origin, key, text string) {
	n.warnings = append(n.warnings, Warning{o.String(), key, text})
}

// Load reads the configuration of a node. The error names every wrong setting,
// a line each, with the place where it was written.
func Load(o Options) (*Broker, []Warning, error) {
	if o.Root == "" && o.DefaultLogDir == imageLogDir {
		o.Root = "/"
	}
	set := settings{}
	file, err := set.readFile(o.File)
	if err != nil {
		return nil, nil, err
	}
	return load(o, file, set)
}

// load is Load for a file that was read into set, which it changes.
func load(o Options, file []byte, set settings) (*Broker, []Warning, error) {
	current := newReading(o, file, maps.Clone(set), false)
	r := chooseReading(current, newReading(o, file, set, true), file)
	warnings := slices.Concat(r.unapplied, r.warnings)
	if o.Tool {
		warnings = r.unapplied
	}
	if r.err != nil {
		return nil, warnings, r.err
	}
	node := &r.broker.Node
	node.FromDefaults = o.File == ""
	node.Adopted = r.adopted
	node.KeepsReleased = r.released
	node.Unapplied = r.unapplied
	node.MountedFile = r.mounted
	node.DefaultClusterID = r.defaultClusterID()
	node.SCRAMUsers = r.scramUsers
	return r.broker, warnings, nil
}

// reading is the result of reading all sources by one set of rules.
type reading struct {
	notes
	options Options
	set     settings
	mounted string // the file that the container has in place of an argument
	// namedDir is the metadata log directory that the sources ask for, or "" if it is a default.
	namedDir string
	adopted  bool
	broker   *Broker // nil before finish
	err      error
}

// newReading adds the other sources to set, which has the settings of the file.
func newReading(o Options, file []byte, set settings, released bool) *reading {
	r := &reading{notes: notes{released: released}, options: o, set: set}
	if !released {
		r.image = findImage(o)
		r.mounted, r.err = set.readMountedFile(o.Environ, &r.notes)
		r.options.File = cmp.Or(r.mounted, o.File)
	}
	if r.err == nil {
		r.err = set.readRest(r.options, &r.notes)
	}
	if r.err != nil {
		return r
	}
	if set["log.dirs"].origin.name != productDefault {
		r.namedDir = set.placement().metadataDir
	}
	if r.mounted != "" {
		return r // no release read that file; chooseReading compares with what they did read
	}
	var kept notes
	r.adopted = set.keepStored(o, file, &kept)
	r.unapplied = append(r.unapplied, kept.warnings...)
	return r
}

// finish builds and checks the configuration. It may resolve host names.
func (r *reading) finish() *reading {
	if r.err != nil {
		return r
	}
	b, err := r.set.buildFor(r.options)
	if err == nil {
		var added bool
		added, err = r.set.readListenerVariables(b, r.options.Environ, &r.notes)
		if added {
			b, err = r.set.buildFor(r.options)
		}
	}
	r.broker = b
	r.err = err
	if err != nil || r.options.Tool {
		return r
	}
	unused, invalid := b.checkSecurity(r.set)
	r.warnings = slices.Concat(r.warnings, r.set.warnings(), unused)
	r.err = errors.Join(errors.Join(r.refusals...), r.set.refused(), errors.Join(invalid...))
	return r
}

// readRest adds all sources but the file.
func (s settings) readRest(o Options, n *notes) error {
	if err := s.readEnvironment(o.Environ, n); err != nil {
		return err
	}
	if err := s.readOverrides(o.Overrides, n); err != nil {
		return err
	}
	s.dropEmptyItems() // config.providers is a list
	if err := s.resolveProviders(o.Environ); err != nil {
		return err
	}
	s.dropEmptyItems()
	if !s.has("controller.quorum.bootstrap.servers") && len(o.Controllers) > 0 {
		s["controller.quorum.bootstrap.servers"] = setting{strings.Join(o.Controllers, ","), origin{name: "initial controllers"}}
	}
	s.addDebeziumVariables(o, n)
	if o.DefaultLogDir != "" {
		if err := s.chooseLogDir(o.DefaultLogDir, n); err != nil {
			return err
		}
	}
	if !n.released {
		if err := s.checkZooKeeper(o, n); err != nil {
			return err
		}
	}
	s.addImageDefaults(o, n)
	if o.File != "" {
		return nil
	}
	if err := s.addProductDefaults(o.Environ, n); err != nil {
		return err
	}
	if !n.released {
		s.addStoredVoter()
	}
	return nil
}

// buildFor builds the node's configuration from complete settings.
func (s settings) buildFor(o Options) (*Broker, error) {
	b, err := build(s)
	if err == nil && o.File == "" {
		b, err = withClusterDefaults(b, s)
	}
	if err == nil {
		b.layers.environ = o.Environ
	}
	return b, err
}

const listenerPrefix = "listener.name."

// listenerKey splits listener.name.<listener>.<key>. Mechanism prefixes of SASL
// stay in the key.
func listenerKey(name string) (listener, key string, ok bool) {
	rest, ok := strings.CutPrefix(name, listenerPrefix)
	if !ok {
		return "", "", false
	}
	listener, key, ok = strings.Cut(rest, ".")
	return strings.ToUpper(listener), key, ok
}

// known returns what is known of a key that is set: the key itself, or the one
// that a prefix is put before. nested says that the key is part of a plugin's or
// provider's settings, about which nothing is to be said.
func known(name string) (k *Key, nested bool) {
	if k := lookupNode(name); k != nil {
		return k, false
	}
	for _, prefix := range []string{"config.providers.", "rsm.config.", "rlmm.config."} {
		if strings.HasPrefix(name, prefix) {
			return nil, true
		}
	}
	_, key, ok := listenerKey(name)
	if !ok {
		return nil, false
	}
	if k := lookupNode(key); k != nil {
		return k, false
	}
	_, key, _ = strings.Cut(key, ".") // the mechanism
	return lookupNode(key), false
}

// warnings gives a line for each setting that is unknown or has no effect.
func (s settings) warnings() []Warning {
	var out []Warning
	for _, name := range s.names() {
		k, nested := known(name)
		tieringWhy, ofTiering := s.tieringWarning(name)
		switch {
		case tieringWhy != "":
			out = append(out, Warning{Origin: s[name].origin.String(), Key: name, Text: tieringWhy})
		case nested || ofTiering:
		case k == nil:
			out = append(out, Warning{s[name].origin.String(), name, "is not a known key and has no effect"})
		default:
			if why := k.withoutEffect(); why != "" {
				out = append(out, Warning{s[name].origin.String(), name, why})
			}
		}
	}
	return out
}

// refused names each setting that this release must not pass over.
func (s settings) refused() error {
	errs := []error{s.refusedAuthorizer(), s.refusedTieringClasses()}
	for _, name := range s.names() {
		k, _ := known(name)
		if k == nil || !k.Status.Refused() || k.isDefault(s[name].value) {
			continue
		}
		errs = append(errs, s.at(name, fmt.Errorf("%s is not supported by this release: %s", name, k.Status.Reason())))
	}
	return errors.Join(errs...)
}

// isDefault says whether text means what holds when the key is not set.
func (k *Key) isDefault(text string) bool {
	if !k.HasDefault() {
		return false
	}
	v, err := parseType(k.Name, k.Type, text)
	if err != nil {
		return false
	}
	d, err := parseType(k.Name, k.Type, k.Default)
	return err == nil && javaString(v) == javaString(d)
}
