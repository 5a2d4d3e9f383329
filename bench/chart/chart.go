// Package chart collects curves of latency over the offered rate, and prints or draws their medians.
//
// Files:
//
//	chart.go  the curves of all pairs, and their medians as a table
//	svg.go    the drawing
package chart

import (
	"cmp"
	"fmt"
	"io"
	"slices"
	"strings"
)

// Point is the p99 at one rate of records a second.
type Point struct{ Rate, Millis float64 }

// Chart has a panel for each workload.
type Chart struct {
	Theirs, Ours string // names of the two sides
	panels       []*panel
}

type panel struct {
	title string
	// runs has the curves of theirs and of ours.
	runs [2][][]Point
}

// Add adds the curves of one pair. All have the same rates, but end where their server is overloaded.
func (c *Chart) Add(title string, theirs, ours []Point) {
	at := slices.IndexFunc(c.panels, func(p *panel) bool { return p.title == title })
	if at < 0 {
		at = len(c.panels)
		c.panels = append(c.panels, &panel{title: title})
	}
	p := c.panels[at]
	p.runs[0] = append(p.runs[0], theirs)
	p.runs[1] = append(p.runs[1], ours)
}

// Empty reports whether no curve has been added.
func (c *Chart) Empty() bool { return len(c.panels) == 0 }

// median returns the median at each rate, the upper one of an even number. A run that has ended
// before a rate counts as the slowest there, so the curve ends when half of the runs have.
func median(runs [][]Point) (curve []Point) {
	for i := 0; ; i++ {
		var reached []Point
		for _, run := range runs {
			if i < len(run) {
				reached = append(reached, run[i])
			}
		}
		if len(reached) <= len(runs)/2 {
			return curve
		}
		slices.SortFunc(reached, byMillis)
		curve = append(curve, reached[len(runs)/2])
	}
}

func byMillis(a, b Point) int { return cmp.Compare(a.Millis, b.Millis) }

// sustained returns the last rate before a curve first reaches a limit in ms, or 0.
func sustained(curve []Point, limit float64) (rate float64) {
	for _, point := range curve {
		if point.Millis >= limit {
			break
		}
		rate = point.Rate
	}
	return rate
}

// Print writes the medians of each curve, and up to which rate all of them are under a limit in ms.
func (c *Chart) Print(w io.Writer, limit float64) error {
	var out strings.Builder
	for _, p := range c.panels {
		fmt.Fprintf(&out, "\n%s; p99 in ms at each 1,000 records/s\n", p.title)
		for side, name := range []string{c.Theirs, c.Ours} {
			out.WriteString("  " + name)
			curve := median(p.runs[side])
			for _, point := range curve {
				fmt.Fprintf(&out, "  %g: %.1f", point.Rate/1000, point.Millis)
			}
			fmt.Fprintf(&out, "\n    under %g ms at every rate up to %g\n", limit, sustained(curve, limit)/1000)
		}
	}
	_, err := io.WriteString(w, out.String())
	return err
}
