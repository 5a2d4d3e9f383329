package schemacopy

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"

	"barnabas/internal/formats/registryclient"
)

// Copier copies from one registry to another. One goroutine uses it at a time.
type Copier struct {
	Source, Target *registryclient.Client
	// SchemasOnly leaves configurations and modes as they are, which saves two requests to the source for each subject.
	SchemasOnly bool

	// sourceSettings are read once for each scope, because they take most of the requests.
	sourceSettings map[string]settings
}

// Action is the kind of a Step.
type Action string

// The actions.
const (
	Copy       Action = "copy"
	SoftDelete Action = "soft-delete"
	Configure  Action = "configure"
	SetMode    Action = "set-mode"
)

// Step is one change of the target.
type Step struct {
	Action Action
	Scope  string

	version *version
	config  map[string]any
	mode    string
}

// Detail describes the version, the configuration or the mode of the step.
func (s Step) Detail() string {
	if s.version != nil {
		return fmt.Sprintf("version %d, id %d", s.version.Version, s.version.ID)
	}
	if s.config != nil {
		text, _ := json.Marshal(s.config) // it was decoded from JSON
		return string(text)
	}
	return cmp.Or(s.mode, "inherited")
}

func (s Step) String() string {
	return fmt.Sprintf("%s %s (%s)", s.Action, nameOf(s.Scope), s.Detail())
}

// Plan is the difference between the source and the target.
type Plan struct {
	Steps []Step
	// Conflicts keep the plan from being executed.
	Conflicts []error
	// LeftBehind names what the schemas depend on and no step can copy. Execute copies the rest, and then fails with it.
	LeftBehind []error
	// Warnings name the differences that the steps leave.
	Warnings []string
	// Versions is the number of the source's versions.
	Versions int

	source, target *inventory
	targetSettings map[string]settings
}

// Plan reads both registries and changes nothing.
func (c *Copier) Plan(ctx context.Context) (*Plan, error) {
	if c.sourceSettings == nil {
		c.sourceSettings = map[string]settings{}
	}
	source, err := readInventory(ctx, c.Source)
	if err == nil && !c.SchemasOnly {
		err = readSettings(ctx, c.Source, source.scopes, c.sourceSettings)
	}
	if err != nil {
		// The cause is not wrapped, because a caller would take a registry's error for the target's.
		return nil, fmt.Errorf("cannot read the source %s: %s", c.Source.Address(), err.Error())
	}
	p := &Plan{Versions: len(source.versions), LeftBehind: source.missingKeys(), source: source, targetSettings: map[string]settings{}}
	p.target, err = readInventory(ctx, c.Target)
	if err == nil {
		err = readSettings(ctx, c.Target, source.scopes, p.targetSettings)
	}
	if err != nil {
		return nil, fmt.Errorf("cannot read the target %s: %w", c.Target.Address(), err)
	}
	first, last := c.planSettings(p)
	p.Steps = slices.Concat(first, p.planVersions(), last)
	return p, nil
}

// planSettings returns the steps that make scopes writable, and those that must follow the versions:
// an alias would redirect an import, and a read-only mode would refuse it.
func (c *Copier) planSettings(p *Plan) (first, last []Step) {
	var readOnly []Step
	for _, scope := range p.source.scopes {
		have := p.targetSettings[scope]
		want := c.sourceSettings[scope]
		mode := wantedMode(scope, c.sourceSettings)
		if want.mode != "" && want.mode != modeReadWrite && want.mode != mode {
			p.warnf("The mode %s of %s is not copied, so that the target stays writable.", want.mode, nameOf(scope))
		}
		step := Step{Action: SetMode, Scope: scope, mode: mode}
		switch changes := mode != have.mode && (!c.SchemasOnly || have.mode == modeImport); {
		case changes && isReadOnly(mode):
			readOnly = append(readOnly, step)
		case changes:
			first = append(first, step)
		}
		isUnknown := c.SchemasOnly || (scope == "" && want.config == nil)
		if !isUnknown && !reflect.DeepEqual(have.config, want.config) {
			last = append(last, Step{Action: Configure, Scope: scope, config: configChange(have.config, want.config)})
		}
	}
	return first, append(last, readOnly...)
}

// planVersions returns the steps for the versions, and adds conflicts and warnings to the plan.
func (p *Plan) planVersions() []Step {
	holders := map[key]*version{} // a version of each id that the target has or will have
	for _, v := range p.target.sorted() {
		holders[v.idKey()] = v
		if _, isCopied := p.targetSettings[v.Subject]; isCopied && !v.deleted && p.source.versions[v.key()] == nil {
			p.warnf("The target keeps %s, which the source lacks.", v)
		}
	}
	var deletions, copies []Step
	for _, v := range p.source.inDependencyOrder() {
		have := p.target.versions[v.key()]
		holder := cmp.Or(have, holders[v.idKey()], v)
		switch {
		case holder.ID != v.ID:
			p.conflictf("%s has the id %d in the source and %d in the target", v, v.ID, holder.ID)
		case !p.source.sameSchema(v, holder):
			p.conflictf("the id %d of %s belongs to another schema in the target, that of %s", v.ID, v, holder)
		case have != nil && have.deleted == v.deleted:
			if v.GUID != "" && v.GUID != have.GUID {
				p.warnf("The GUID of %s differs in the target, so records that name it by %s cannot be read there.", v, v.GUID)
			}
		case p.targetSettings[v.Subject].config["alias"] != nil:
			p.conflictf("%s cannot be changed while the subject is an alias in the target", v)
		case have != nil && v.deleted:
			deletions = append(deletions, Step{Action: SoftDelete, Scope: v.Subject, version: v})
		default:
			// Karapace and Redpanda can have several spellings under one id. Other registries allow one.
			copied := *v
			copied.Text = holder.Text
			holders[v.idKey()] = holder
			copies = append(copies, Step{Action: Copy, Scope: v.Subject, version: &copied})
			// The deletion follows at once, because it is refused when a live version refers to this one.
			if v.deleted {
				copies = append(copies, Step{Action: SoftDelete, Scope: v.Subject, version: v})
			}
		}
	}
	slices.Reverse(deletions) // a referrer goes before what it refers to
	return append(deletions, copies...)
}

func (inv *inventory) inDependencyOrder() (order []*version) {
	seen := map[*version]bool{}
	for _, v := range inv.sorted() {
		if !seen[v] {
			seen[v] = true
			inv.walk(v, seen, func(_ string, referenced *version) { order = append(order, referenced) })
			order = append(order, v)
		}
	}
	return order
}

func (p *Plan) warnf(format string, args ...any) {
	p.Warnings = append(p.Warnings, fmt.Sprintf(format, args...))
}

func (p *Plan) conflictf(format string, args ...any) {
	p.Conflicts = append(p.Conflicts, fmt.Errorf("conflict: "+format, args...))
}
