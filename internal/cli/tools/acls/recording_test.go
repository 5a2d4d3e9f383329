package acls

import (
	"flag"
	"fmt"
	"os"
	"os/exec"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/cli/tool"
	"barnabas/internal/testnode"
)

var classPath = flag.String("record", "", "rewrite testdata/apache.txt with Apache Kafka's tool, which is on this class path")

// unordered sorts what Apache Kafka's tool prints in the order of hash tables: the entries of
// each resource, the resources, and lists in brackets.
func unordered(text string) []string {
	text = regexp.MustCompile(`operations \[.*\]`).ReplaceAllStringFunc(text, func(list string) string {
		return strings.Join(tool.SortedSet(regexp.MustCompile(`\w+`).FindAllString(list, -1)), " ")
	})
	var lines []string
	heading := ""
	for line := range strings.Lines(strings.ReplaceAll(text, ": \n \t", ": \n\t")) {
		if line[0] != '\t' {
			heading = line
		}
		lines = append(lines, heading+line)
	}
	slices.Sort(lines)
	return lines
}

func TestOutputEqualsApacheKafkas(t *testing.T) {
	if *classPath != "" {
		out, err := exec.Command("java", "-XX:TieredStopAtLevel=1", "-cp", *classPath, "testdata/Record.java", "testdata/commands.txt", testnode.Start(t, secured()...).Addr()).Output()
		if err == nil {
			err = os.WriteFile("testdata/apache.txt", out, 0o644)
		}
		if err != nil {
			t.Fatal(err)
		}
	}
	recorded, err := os.ReadFile("testdata/apache.txt")
	if err != nil {
		t.Fatal(err)
	}
	run := on(t, "--bootstrap-server "+testnode.Start(t, secured()...).Addr())
	for _, section := range regexp.MustCompile(`(?m)^\$ `).Split(string(recorded), -1)[1:] {
		line, want, _ := strings.Cut(section, "\n")
		got, stderr, exit := run("", line)
		if exit != 0 && got == "" {
			stderr = regexp.MustCompile(`(?m)^Warning.*\n`).ReplaceAllString(stderr, "")
			got = "stderr: " + strings.SplitAfter(stderr, "\n")[0]
		}
		got += fmt.Sprintln("exit", exit)
		if !slices.Equal(unordered(got), unordered(want)) {
			t.Errorf("%s\ngot\n%swant\n%s", line, got, want)
		}
	}
}
