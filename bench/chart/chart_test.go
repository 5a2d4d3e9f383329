package chart

import (
	"encoding/xml"
	"slices"
	"strings"
	"testing"
)

func curve(millis ...float64) (points []Point) {
	for i, ms := range millis {
		points = append(points, Point{Rate: float64(i+1) * 10_000, Millis: ms})
	}
	return points
}

func TestARunThatHasEndedCountsAsTheSlowest(t *testing.T) {
	got := median([][]Point{curve(1, 900), curve(3, 20, 30), curve(2, 10, 40, 50)})
	if want := curve(2, 20, 40); !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestARateAfterASlowOneIsNotSustained(t *testing.T) {
	c := Chart{Theirs: "A", Ours: "B"}
	c.Add("one", curve(63, 25), curve(4, 26, 264, 10))
	var text strings.Builder
	if err := c.Print(&text, 50); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"25.0\n    under 50 ms at every rate up to 0\n", "10.0\n    under 50 ms at every rate up to 20\n"} {
		if !strings.Contains(text.String(), want) {
			t.Errorf("no %q in %s", want, &text)
		}
	}
}

func TestDrawing(t *testing.T) {
	c := Chart{Theirs: "A & B", Ours: "C"}
	c.Add("<one>", curve(10, 5000), curve(0.5, 1, 100, 1000))
	var drawn struct {
		Panel struct {
			Lines []struct {
				Points string `xml:"points,attr"`
			} `xml:"polyline"`
		} `xml:"g"`
	}
	if err := xml.Unmarshal(c.SVG(), &drawn); err != nil {
		t.Fatal(err)
	}
	want := []string{"89.0,118.7 178.0,0.0", "89.0,178.0 178.0,178.0 267.0,59.3 356.0,0.0"}
	for i, line := range drawn.Panel.Lines {
		if line.Points != want[i] {
			t.Errorf("line %d is %s, want %s", i, line.Points, want[i])
		}
	}
	var text strings.Builder
	if err := c.Print(&text, 50); err != nil || len(drawn.Panel.Lines) != 2 || !strings.Contains(text.String(), "A & B  10: 10.0  20: 5000.0\n") {
		t.Errorf("%d lines and %v; printed %s", len(drawn.Panel.Lines), err, &text)
	}
}
