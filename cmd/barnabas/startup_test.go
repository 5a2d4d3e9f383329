package main

import (
	"os"
	"os/exec"
	"regexp"
	"strconv"
	"strings"
	"testing"

	"barnabas/internal/base/race"
)

const (
	// initBudget bounds what the linked packages allocate before main. Every command pays for it.
	initBudget = 2 << 20
	// mongoDriverBudget is in addition. The driver and its SCRAM library build their tables at start, and
	// no build tag or import leaves them out.
	mongoDriverBudget = 300 << 10
)

func TestPackagesAllocateLittleAtStart(t *testing.T) {
	if race.Enabled {
		t.Skip("allocations are counted without the race detector")
	}
	cmd := exec.Command(os.Args[0], "-test.run=^$")
	cmd.Env = append(os.Environ(), "GODEBUG=inittrace=1")
	out, err := cmd.CombinedOutput()
	total := 0
	mongoDriver := 0
	for _, match := range regexp.MustCompile(`(?m)^init (\S+) .* (\d+) bytes`).FindAllStringSubmatch(string(out), -1) {
		n, _ := strconv.Atoi(match[2])
		if strings.HasPrefix(match[1], "go.mongodb.org/") || strings.HasPrefix(match[1], "github.com/xdg-go/") {
			mongoDriver += n
		} else {
			total += n
		}
	}
	if err != nil || total == 0 || total > initBudget {
		t.Errorf("initialization allocates %d bytes, and the budget is %d (%v)\n%s", total, initBudget, err, out)
	}
	if mongoDriver > mongoDriverBudget {
		t.Errorf("MongoDB's driver allocates %d bytes, and its budget is %d", mongoDriver, mongoDriverBudget)
	}
	t.Logf("%d bytes, and %d in MongoDB's driver", total, mongoDriver)
}
