// Package gitdiff finds the lines of the working tree that differ from a commit.
package gitdiff

import (
	"fmt"
	"math"
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
)

// Changes maps the path of each changed file to its changed lines, as they are numbered now.
type Changes map[string][]Lines

// Lines is a range that includes its first and its last line.
type Lines struct{ First, Last int }

// WholeFile returns the lines of a new file.
func WholeFile() Lines { return Lines{First: 1, Last: math.MaxInt} }

// Overlaps reports whether the ranges share a line.
func (r Lines) Overlaps(other Lines) bool {
	return r.First <= other.Last && other.First <= r.Last
}

// Since returns what differs from a commit, including the files that git does not track yet.
// It must be called at the root of the repository.
func Since(commit string) (Changes, error) {
	diff, err := git("diff", "--unified=0", "--no-renames", "--no-prefix", "--no-color", "--no-ext-diff", commit, "--")
	if err != nil {
		return nil, err
	}
	untracked, err := git("ls-files", "--others", "--exclude-standard")
	if err != nil {
		return nil, err
	}
	changed := parseDiff(diff)
	for name := range strings.Lines(untracked) {
		changed[strings.TrimSpace(name)] = []Lines{WholeFile()}
	}
	return changed, nil
}

func git(args ...string) (string, error) {
	command := exec.Command("git", args...)
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return "", fmt.Errorf("git %s: %w", args[0], err)
	}
	return string(out), nil
}

var hunkHeader = regexp.MustCompile(`^@@ -\S+ \+(\d+)(?:,(\d+))? @@`)

// parseDiff reads a diff that has no context, no renames and no prefixes. Deleted lines count as a change
// of the line before them.
func parseDiff(diff string) Changes {
	changed := Changes{}
	var file string
	for line := range strings.Lines(diff) {
		if twice, found := strings.CutPrefix(line, "diff --git "); found {
			file = twice[:len(twice)/2-1] // the line is "PATH PATH\n"
			changed[file] = nil
		}
		if hunk := hunkHeader.FindStringSubmatch(line); hunk != nil {
			first, _ := strconv.Atoi(hunk[1])
			count, _ := strconv.Atoi(hunk[2]) // it is left out for one line
			changed[file] = append(changed[file], Lines{First: first, Last: first + max(count, 1) - 1})
		}
	}
	return changed
}
