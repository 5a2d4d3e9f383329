package schemacopy

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net/url"
	"reflect"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

const (
	// maxPasses bounds the plans that one copy executes. A later one has what the source got meanwhile.
	maxPasses = 3
	// stopTimeout is how long the current step and the end of IMPORT mode may take after an interruption.
	stopTimeout = 30 * time.Second
)

// Execute runs a plan, and further ones until the registries agree. It then reads each id from the
// target as a consumer does, and returns the last plan, which is empty. An error joins all that is missing.
func (c *Copier) Execute(ctx context.Context, p *Plan) (*Plan, error) {
	for pass := 0; len(p.Conflicts) == 0; pass++ {
		if len(p.Steps) == 0 {
			return p, errors.Join(c.verifyIDs(ctx, p.source), errors.Join(p.LeftBehind...))
		}
		if pass == maxPasses {
			var left []error
			for _, step := range p.Steps {
				left = append(left, p.explainUndone(step))
			}
			return nil, errors.Join(left...)
		}
		err := c.runSteps(ctx, p)
		if err == nil {
			p, err = c.Plan(ctx)
		}
		if err != nil {
			return nil, err
		}
	}
	return nil, errors.Join(p.Conflicts...)
}

// explainUndone says why a step is still needed after all passes. The source's settings are read only once, so for
// those the cause is the target.
func (p *Plan) explainUndone(step Step) error {
	if step.Action != Configure || step.config == nil {
		return fmt.Errorf("not done, because the source keeps changing or the target does not store it: %s", step)
	}
	have := p.targetSettings[step.Scope].config
	names := slices.DeleteFunc(sorting.Keys(step.config), func(name string) bool { return reflect.DeepEqual(have[name], step.config[name]) })
	return fmt.Errorf("not done, because the target does not store it: %s; the target ignores %s, and --schemas-only copies without any settings",
		step, strings.Join(names, ", "))
}

// runSteps goes on after a step that the target refuses, so that one schema does not block all others.
func (c *Copier) runSteps(ctx context.Context, p *Plan) error {
	// An interruption takes effect between steps. An abandoned request for IMPORT mode could otherwise
	// arrive after the one that ends it.
	writes, cancel := context.WithCancel(context.WithoutCancel(ctx))
	defer cancel()
	stop := context.AfterFunc(ctx, func() { time.AfterFunc(stopTimeout, cancel) })
	defer stop()
	w := &writer{target: c.Target, settings: p.targetSettings}
	var failures []error
	for _, step := range p.Steps {
		if ctx.Err() != nil {
			break
		}
		if err := w.run(writes, step); err != nil {
			failures = append(failures, fmt.Errorf("cannot %s: %w", step, err))
			if registryclient.IsRegistryFault(err) {
				break
			}
		}
	}
	return errors.Join(append(failures, w.restoreMode(writes), ctx.Err())...)
}

// writer changes the target, and keeps invariant 3.
type writer struct {
	target *registryclient.Client
	// settings has the mode to which each scope returns.
	settings map[string]settings
	// changed is the scope that may have a temporary mode, or nil. It has one for certain if ready is true.
	changed *string
	ready   bool
}

func (w *writer) run(ctx context.Context, s Step) error {
	if w.changed != nil && (*w.changed != s.Scope || s.Action == SetMode) {
		if err := w.restoreMode(ctx); err != nil {
			return err
		}
	}
	if s.Action == SetMode {
		w.settings[s.Scope] = settings{mode: s.mode}
		return w.target.SetMode(ctx, s.Scope, s.mode)
	}
	if !w.ready {
		mode := modeImport
		if s.Scope == contextOf(s.Scope) {
			mode = modeReadWrite // IMPORT would block all subjects of a context or the registry
		}
		w.changed = &s.Scope
		if err := w.target.SetMode(ctx, s.Scope, mode); err != nil {
			return err
		}
	}
	// Confluent's registry can remove a subject's mode with its last version.
	w.ready = s.Action != SoftDelete
	switch s.Action {
	case Copy:
		return w.target.Import(ctx, s.version.Description)
	case SoftDelete:
		return w.target.Delete(ctx, registryclient.Deletion{Subject: s.Scope, Version: s.version.Version})
	default:
		return w.target.Configure(ctx, s.Scope, s.config)
	}
}

func (w *writer) restoreMode(ctx context.Context) error {
	if w.changed == nil {
		return nil
	}
	scope := *w.changed
	w.changed = nil
	w.ready = false
	if err := w.target.SetMode(ctx, scope, w.settings[scope].mode); err != nil {
		return fmt.Errorf("%s may be in IMPORT mode until the copy is repeated: %w", nameOf(scope), err)
	}
	return nil
}

func (c *Copier) verifyIDs(ctx context.Context, source *inventory) error {
	seen := map[key]bool{}
	onePerID := slices.DeleteFunc(source.sorted(), func(v *version) bool {
		isRepeated := seen[v.idKey()]
		seen[v.idKey()] = true
		return isRepeated
	})
	differences, err := readEach(ctx, onePerID, func(v *version) (difference, err error) {
		var got version
		if err := c.Target.Get(ctx, fmt.Sprintf("/schemas/ids/%d?subject=%s", v.ID, url.QueryEscape(contextOf(v.Subject))), &got); err != nil {
			return nil, fmt.Errorf("cannot read the id %d of %s from the target: %w", v.ID, v, err)
		}
		got.Type = cmp.Or(got.Type, schemas.Avro)
		if !source.sameSchema(v, &got) {
			return fmt.Errorf("the target returns another schema for the id %d of %s", v.ID, v), nil
		}
		return nil, nil
	})
	return errors.Join(append(differences, err)...)
}
