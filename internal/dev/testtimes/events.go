package main

import (
	"bufio"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"
)

// event is a line of go test -json. "go doc test2json" describes it.
type event struct {
	Action  string
	Package string
	Test    string
	Output  string
	Elapsed float64
}

// converter holds the output of each package until its result is known.
type converter struct {
	out, times io.Writer
	running    map[string]*packageRun
}

type packageRun struct {
	output []event
	passed map[string]bool // by the name of the test, skipped ones included
}

// convert writes the text of a stream of events to out, and the durations to times.
func convert(in io.Reader, out, times io.Writer) error {
	c := converter{out: out, times: times, running: map[string]*packageRun{}}
	lines := bufio.NewReader(in)
	for {
		line, readErr := lines.ReadBytes('\n')
		if err := c.handle(line); err != nil {
			return err
		}
		if errors.Is(readErr, io.EOF) {
			return c.printUnfinished()
		}
		if readErr != nil {
			return readErr
		}
	}
}

func (c *converter) handle(line []byte) error {
	var e event
	if json.Unmarshal(line, &e) != nil {
		return c.print(string(line))
	}
	switch e.Action {
	case "build-output":
		return c.print(e.Output)
	case "output":
		run := c.packageRun(e.Package)
		run.output = append(run.output, e)
	case "pass", "skip", "fail":
		if e.Test == "" {
			return c.endPackage(e)
		}
		return c.endTest(e)
	}
	return nil
}

func (c *converter) packageRun(path string) *packageRun {
	if c.running[path] == nil {
		c.running[path] = &packageRun{passed: map[string]bool{}}
	}
	return c.running[path]
}

func (c *converter) endTest(e event) error {
	c.packageRun(e.Package).passed[e.Test] = e.Action != "fail"
	if strings.Contains(e.Test, "/") {
		return nil
	}
	_, err := fmt.Fprintf(c.times, "test %.2f %s %s\n", e.Elapsed, e.Package, e.Test)
	return err
}

func (c *converter) endPackage(e event) error {
	run := c.packageRun(e.Package)
	delete(c.running, e.Package)
	if _, err := fmt.Fprintf(c.times, "package %.2f %s\n", e.Elapsed, e.Package); err != nil {
		return err
	}
	if e.Action == "fail" || len(run.output) == 0 {
		return c.print(run.failure())
	}
	return c.print(run.output[len(run.output)-1].Output)
}

// printUnfinished prints the output of the packages that were running when go test was killed.
func (c *converter) printUnfinished() error {
	for _, path := range slices.Sorted(maps.Keys(c.running)) {
		if err := c.print(c.running[path].failure()); err != nil {
			return err
		}
	}
	return nil
}

func (c *converter) print(text string) error {
	_, err := io.WriteString(c.out, text)
	return err
}

var (
	progressLine = regexp.MustCompile(`^(=== (RUN|PAUSE|CONT|NAME) | *--- (PASS|SKIP): )`)
	logLine      = regexp.MustCompile(`^( {4}\S+\.go:\d+: | {8})`)
)

// failure returns the output without the logs of the tests that passed. Their other lines stay,
// because a panic or a data race is attributed to whichever test printed last.
func (r *packageRun) failure() string {
	var text strings.Builder
	for _, e := range r.output {
		hidden := progressLine.MatchString(e.Output) || (r.passed[e.Test] && logLine.MatchString(e.Output))
		if !hidden {
			text.WriteString(e.Output)
		}
	}
	return text.String()
}
