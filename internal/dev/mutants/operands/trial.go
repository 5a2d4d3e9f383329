package main

import (
	"context"
	"errors"
	"fmt"
	"go/token"
	"io"
	"os"
	"slices"

	"barnabas/internal/dev/gitdiff"
)

// mutant replaces the values of the operand with a number.
type mutant struct {
	name            string
	number          int
	onFalse, onTrue bool
}

func mutantsOf(number int, o operand) []mutant {
	negated := mutant{name: "negated", number: number, onFalse: true, onTrue: false}
	if o.operator == token.ILLEGAL {
		return []mutant{negated}
	}
	neutral := o.operator == token.LAND
	return []mutant{negated, {name: "dropped", number: number, onFalse: neutral, onTrue: neutral}}
}

func (t test) reaches(number int) bool {
	return t.values[observation{number: number, value: false}] || t.values[observation{number: number, value: true}]
}

// isChangedBy reports whether a mutant replaces one of the test's values with the opposite.
func (t test) isChangedBy(m mutant) bool {
	return (m.onFalse && t.values[observation{number: m.number, value: false}]) ||
		(!m.onTrue && t.values[observation{number: m.number, value: true}])
}

type outcome int

const (
	survived outcome = iota
	failed
	timedOut
	unreached
)

// trial tries the mutants of one package.
type trial struct {
	binary binary
	tests  []test
	out    io.Writer
	counts map[outcome]int
}

// tryPackage reports on the mutants in some lines of a package, with some of its tests.
func tryPackage(ctx context.Context, dir string, lines gitdiff.Changes, tests filter, out io.Writer) (err error) {
	operands, files, err := instrument(lines)
	if err != nil || len(operands) == 0 {
		return err
	}
	scratch, err := os.MkdirTemp("", "operands")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(scratch)) }()
	t := trial{binary: binary{dir: dir, scratch: scratch}, out: out, counts: map[outcome]int{}}
	if err := t.binary.build(ctx, files); err != nil {
		return err
	}
	t.tests, err = t.binary.observe(ctx, tests)
	if err != nil {
		return err
	}
	for number, o := range operands {
		if err := t.tryOperand(ctx, number, o); err != nil {
			return err
		}
	}
	caught := t.counts[failed] + t.counts[timedOut]
	_, err = fmt.Fprintf(out, "%s: %d mutants, %d caught (%d by a timeout), %d survived, %d unreached\n",
		dir, caught+t.counts[survived]+t.counts[unreached], caught, t.counts[timedOut], t.counts[survived], t.counts[unreached])
	return err
}

func (t trial) tryOperand(ctx context.Context, number int, o operand) error {
	mutants := mutantsOf(number, o)
	if !slices.ContainsFunc(t.tests, func(candidate test) bool { return candidate.reaches(number) }) {
		t.counts[unreached] += len(mutants)
		return t.report(o, "unreached")
	}
	for _, m := range mutants {
		result, err := t.tryMutant(ctx, m)
		if err == nil && result == survived {
			err = t.report(o, "survives "+m.name)
		}
		if err != nil {
			return err
		}
		t.counts[result]++
	}
	return nil
}

func (t trial) tryMutant(ctx context.Context, m mutant) (outcome, error) {
	for _, candidate := range t.tests {
		if !candidate.isChangedBy(m) {
			continue
		}
		if result, err := t.binary.try(ctx, candidate, m); err != nil || result != survived {
			return result, err
		}
	}
	return survived, nil
}

func (t trial) report(o operand, finding string) error {
	_, err := fmt.Fprintf(t.out, "%s:%d: %s: %.120s\n", o.start.Filename, o.start.Line, finding, o.text)
	return err
}
