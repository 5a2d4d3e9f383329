package jsonschema

import (
	"encoding/binary"
	"regexp/syntax"
	"slices"
	"unicode"

	"barnabas/internal/base/sorting"
)

// maxSearchSteps bounds one search, so that a hard pair of patterns leaves budget for the rest.
const maxSearchSteps = 300_000

// stringSet describes the strings of some lengths that match all of some patterns and none of others.
type stringSet struct {
	length           span
	matched, refused []*pattern
}

func (s stringSet) with(p *pattern) stringSet {
	s.matched = append(slices.Clip(s.matched), p)
	return s
}

func (s stringSet) without(p *pattern) stringSet {
	s.refused = append(slices.Clip(s.refused), p)
	return s
}

// automaton is a pattern that can be run one character at a time.
type automaton struct {
	*syntax.Prog
	mustMatch bool
}

// searchState holds, for each automaton, the instructions that the text so far leads to. nil means that it has matched.
type searchState [][]uint32

// isEmpty reports whether the set has no string. False means "not proven". It
// explores the product of the patterns' automata, shortest strings first.
// Patterns that are not regular are left out, which only widens the set.
func (c *checker) isEmpty(set stringSet) bool {
	if set.length.min > set.length.max || slices.ContainsFunc(set.matched, func(p *pattern) bool {
		return slices.ContainsFunc(set.refused, func(q *pattern) bool { return c.spend(1) && p.text == q.text })
	}) {
		return true
	}
	var automata []automaton
	for i, p := range slices.Concat(set.matched, set.refused) {
		if program := c.program(p); program != nil {
			automata = append(automata, automaton{Prog: program, mustMatch: i < len(set.matched)})
		}
	}
	if automata == nil {
		return false
	}
	own := budget{left: min(maxSearchSteps, c.searchLeft)}
	before := own.left
	empty := own.search(automata, set.length)
	c.searchLeft -= before - own.left
	return empty
}

func (b *budget) search(automata []automaton, length span) (empty bool) {
	letters := b.alphabet(automata)
	start := make(searchState, len(automata))
	for i := range start {
		start[i] = []uint32{}
	}
	seen := map[string]bool{}
	for n, level := 0, []searchState{start}; len(level) > 0 && n <= length.max; n++ {
		var context syntax.EmptyOp
		if n == 0 {
			context = syntax.EmptyBeginText
		}
		var next []searchState
		for _, state := range level {
			if n >= length.min && b.accepts(automata, state, context|syntax.EmptyEndText) {
				return false
			}
			for _, letter := range letters {
				after, alive := b.step(automata, state, context, letter)
				if b.left < 0 {
					return false
				}
				// Below the least length, the same state at another length is another case.
				if key := after.key(min(n+1, length.min)); alive && !seen[key] {
					seen[key] = true
					next = append(next, after)
				}
			}
		}
		level = next
	}
	return b.left >= 0
}

func (s searchState) key(length int) string {
	key := binary.AppendUvarint(nil, uint64(length))
	for _, threads := range s {
		if threads == nil {
			key = append(key, 0)
			continue
		}
		key = binary.AppendUvarint(key, uint64(len(threads)+1))
		for _, pc := range threads {
			key = binary.AppendUvarint(key, uint64(pc))
		}
	}
	return string(key)
}

// program returns the instructions of p, or nil if it needs more context than the start and the end of the text.
func (c *checker) program(p *pattern) *syntax.Prog {
	program, known := c.programs[p]
	if known || p.linear == nil || c.searchLeft <= 0 {
		return program
	}
	c.searchLeft -= 10 * p.size
	tree, err := syntax.Parse(p.linear.String(), syntax.Perl)
	if err == nil {
		program, err = syntax.Compile(tree.Simplify())
	}
	if err != nil || slices.ContainsFunc(program.Inst, func(i syntax.Inst) bool {
		return i.Op == syntax.InstEmptyWidth && syntax.EmptyOp(i.Arg)&^(syntax.EmptyBeginText|syntax.EmptyEndText) != 0
	}) {
		program = nil
	}
	c.programs[p] = program
	return program
}

// alphabet returns one character of each range in which no instruction tells characters apart.
func (b *budget) alphabet(automata []automaton) []rune {
	letters := []rune{0, '\n', '\n' + 1}
	for _, a := range automata {
		for _, inst := range a.Inst {
			if !b.spend(1 + len(inst.Rune)) {
				return letters
			}
			for _, r := range inst.Rune {
				letters = append(letters, r, min(r+1, unicode.MaxRune))
			}
			if len(inst.Rune) == 1 {
				for r := unicode.SimpleFold(inst.Rune[0]); r != inst.Rune[0]; r = unicode.SimpleFold(r) {
					letters = append(letters, r, r+1)
				}
			}
		}
	}
	sorting.Sort(letters)
	return slices.Compact(letters)
}

// closure returns the instructions that wait for a character, or matched. A match may start anywhere.
func (b *budget) closure(a automaton, threads []uint32, context syntax.EmptyOp) (waiting []uint32, matched bool) {
	b.spend(1 + len(a.Inst)/64)
	visited := make([]bool, len(a.Inst))
	for stack := append(slices.Clip(threads), uint32(a.Start)); len(stack) > 0 && b.spend(1); {
		pc := stack[len(stack)-1]
		stack = stack[:len(stack)-1]
		if visited[pc] {
			continue
		}
		visited[pc] = true
		switch inst := &a.Inst[pc]; inst.Op {
		case syntax.InstMatch:
			return nil, true
		case syntax.InstFail:
		case syntax.InstAlt, syntax.InstAltMatch:
			stack = append(stack, inst.Out, inst.Arg)
		case syntax.InstCapture, syntax.InstNop:
			stack = append(stack, inst.Out)
		case syntax.InstEmptyWidth:
			if syntax.EmptyOp(inst.Arg)&^context == 0 {
				stack = append(stack, inst.Out)
			}
		default:
			waiting = append(waiting, pc)
		}
	}
	return waiting, false
}

func (b *budget) accepts(automata []automaton, state searchState, context syntax.EmptyOp) bool {
	for i, a := range automata {
		if _, matched := b.closure(a, state[i], context); (matched || state[i] == nil) != a.mustMatch {
			return false
		}
	}
	return true
}

// step returns the state after one more character, and whether a string of the set can go on from it.
func (b *budget) step(automata []automaton, state searchState, context syntax.EmptyOp, letter rune) (searchState, bool) {
	b.spend(1)
	after := make(searchState, len(automata))
	for i, a := range automata {
		waiting, matched := b.closure(a, state[i], context)
		if matched || state[i] == nil {
			if !a.mustMatch {
				return nil, false
			}
			continue
		}
		threads := []uint32{}
		for _, pc := range waiting {
			if inst := &a.Inst[pc]; inst.MatchRune(letter) {
				threads = append(threads, inst.Out)
			}
		}
		if len(threads) == 0 && a.mustMatch && a.StartCond()&syntax.EmptyBeginText != 0 {
			return nil, false
		}
		slices.Sort(threads)
		after[i] = slices.Compact(threads)
	}
	return after, true
}
