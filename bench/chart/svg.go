package chart

import (
	"fmt"
	"html"
	"math"
	"strings"
)

// Sizes in pixels.
const (
	columns     = 2
	panelWidth  = 430
	panelHeight = 250
	headHeight  = 56
	// The margins of a panel around its plot.
	left, right, top, bottom = 58, 16, 28, 44
	plotWidth                = panelWidth - left - right
	plotHeight               = panelHeight - top - bottom
)

// decades is the span of the latency axis, which begins at 1 ms. Points outside it are drawn on its edge.
const decades = 3

// colors of the two sides, which the common kinds of color blindness also tell apart.
var colors = [2]string{"#d55e00", "#0072b2"}

// SVG draws the medians. The latency axis is logarithmic, and all panels have the same axes.
func (c *Chart) SVG() []byte {
	var out strings.Builder
	rows := (len(c.panels) + columns - 1) / columns
	fmt.Fprintf(&out, `<svg xmlns="http://www.w3.org/2000/svg" width="%d" height="%d" font-family="sans-serif" font-size="12" fill="#222">`+"\n",
		columns*panelWidth, headHeight+rows*panelHeight)
	out.WriteString(`<rect width="100%" height="100%" fill="#fff"/>` + "\n")
	fmt.Fprintf(&out, `<text x="%d" y="22" font-size="15" font-weight="bold">End-to-end p99 latency over the offered rate; lower is better</text>`+"\n", left)
	for side, name := range []string{c.Theirs, c.Ours} {
		fmt.Fprintf(&out, `<text x="%d" y="44" font-size="14" font-weight="bold" fill="%s">● %s</text>`+"\n", left+side*150, colors[side], html.EscapeString(name))
	}
	for i, p := range c.panels {
		fmt.Fprintf(&out, `<g transform="translate(%d %d)">`+"\n", i%columns*panelWidth+left, headHeight+i/columns*panelHeight+top)
		plot := plot{out: &out, highest: c.highestRate()}
		plot.axes(p.title)
		for side, runs := range p.runs {
			plot.curve(median(runs), colors[side])
		}
		out.WriteString("</g>\n")
	}
	out.WriteString("</svg>\n")
	return []byte(out.String())
}

func (c *Chart) highestRate() (highest float64) {
	for _, p := range c.panels {
		for _, runs := range p.runs {
			for _, point := range median(runs) {
				highest = max(highest, point.Rate)
			}
		}
	}
	return highest
}

// plot draws into one panel.
type plot struct {
	out     *strings.Builder
	highest float64 // the rate at the right edge
}

func (p plot) x(rate float64) float64 { return rate / p.highest * plotWidth }

func (p plot) y(millis float64) float64 {
	return plotHeight * (1 - min(max(math.Log10(millis), 0), decades)/decades)
}

func (p plot) axes(title string) {
	fmt.Fprintf(p.out, `<text y="-9" font-weight="bold">%s</text>`+"\n", html.EscapeString(title))
	for _, millis := range []float64{1, 10, 50, 100, 1000} {
		style := `stroke="#ddd"`
		if millis == 50 {
			style = `stroke="#888" stroke-dasharray="4 3"`
		}
		fmt.Fprintf(p.out, `<path d="M0 %.1fh%d" %s/><text x="-6" y="%.1f" text-anchor="end">%g ms</text>`+"\n", p.y(millis), plotWidth, style, p.y(millis)+4, millis)
	}
	tick := 20_000 * math.Ceil(p.highest/200_000)
	for rate := 0.0; rate <= p.highest; rate += tick {
		fmt.Fprintf(p.out, `<text x="%.1f" y="%d" text-anchor="middle">%g</text>`+"\n", p.x(rate), plotHeight+16, rate/1000)
	}
	fmt.Fprintf(p.out, `<text x="%d" y="%d" text-anchor="middle">1,000 records of 1 KiB a second</text>`+"\n", plotWidth/2, plotHeight+33)
}

func (p plot) curve(points []Point, color string) {
	var line, dots strings.Builder
	for _, point := range points {
		fmt.Fprintf(&line, "%.1f,%.1f ", p.x(point.Rate), p.y(point.Millis))
		fmt.Fprintf(&dots, `<circle cx="%.1f" cy="%.1f" r="3"/>`, p.x(point.Rate), p.y(point.Millis))
	}
	fmt.Fprintf(p.out, `<polyline points="%s" fill="none" stroke="%s" stroke-width="2"/>`+"\n", strings.TrimSpace(line.String()), color)
	fmt.Fprintf(p.out, `<g fill="%s">%s</g>`+"\n", color, dots.String())
}
