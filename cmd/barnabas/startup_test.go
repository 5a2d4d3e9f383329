package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"testing"
)

// initBudget bounds what the linked packages allocate before main. Every command pays for it.
const initBudget = 2 << 20

func TestPackagesAllocateLittleAtStart(t *testing.T) {
	cmd := exec.Command(os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	total := 0
	for _, match := range regexp.MustCompile(`(?m)^init .* (\d+) bytes`).FindAllSubmatch(out, -1) {
		n, _ := strconv.Atoi(string(match[1]))
		total += n
	}
	if err != nil || total == 0 || total > initBudget {
		t.Errorf("initialization allocates %d bytes, and the budget is %d (%v)\n%s", total, initBudget, err, out)
	}
	t.Logf("%d bytes", total)
}
