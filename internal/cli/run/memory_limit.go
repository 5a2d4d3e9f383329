package run

import (
	"errors"
	"fmt"
	"log/slog"
	"math"
	"math/big"
	"regexp"
	"runtime/debug"
	"strings"
	"sync"

	"barnabas/internal/node/network"
)

// minMemory is the least that --memory may say: a node without clients needs a
// third of it.
const minMemory = 64 << 20

// limitMemory sets the Go memory limit from --memory or else, unless GOMEMLIMIT is set, from
// the cgroup's limit (0 is none). It returns the default size of the request budget.
func limitMemory(flag string, environ []string, cgroup int64, log *slog.Logger) (budget int64, err error) {
	switch {
	case flag != "":
		size, err := parseSize(flag)
		if err != nil {
			return 0, fmt.Errorf("--memory %s: %w", flag, err)
		}
		if size < minMemory {
			return 0, fmt.Errorf("--memory %s: must be at least 64M", flag)
		}
		debug.SetMemoryLimit(size)
	case lookup(environ, "GOMEMLIMIT") == "" && cgroup > 0:
		// The cgroup is also charged for socket buffers, the page cache and the program's
		// code. A large container does not raise the budget: its memory serves better as
		// page cache.
		unlimited := network.DefaultBudget()
		limit := max(cgroup/4*3, minMemory/2)
		debug.SetMemoryLimit(limit)
		budget = min(unlimited, network.DefaultBudget())
		log.Info("memory is limited by the cgroup", "cgroup_bytes", cgroup, "go_limit_bytes", limit, "request_budget_bytes", budget)
		return budget, nil
	}
	if limit := debug.SetMemoryLimit(-1); cgroup > 0 && limit > cgroup && limit < math.MaxInt64 {
		log.Warn("--memory or GOMEMLIMIT exceeds the cgroup's limit, so the kernel may kill the process", "go_limit_bytes", limit, "cgroup_bytes", cgroup)
	}
	return network.DefaultBudget(), nil
}

var sizePattern = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`(?i)^(\d+(?:\.\d+)?(?:e\d\d?)?) *(?:([KMGTP])I?)?B?$`)
})

// parseSize reads a number of bytes as the JVM, Docker, Kubernetes and GOMEMLIMIT spell it:
// 512m, 512MB, 512Mi, 512MiB, 1.5G, 1e9. All units are powers of 1024.
func parseSize(text string) (int64, error) {
	if m := sizePattern().FindStringSubmatch(strings.TrimSpace(text)); m != nil {
		if number, ok := new(big.Rat).SetString(m[1]); ok {
			shift := 0
			if m[2] != "" {
				shift = 10 * (1 + strings.Index("KMGTP", strings.ToUpper(m[2])))
			}
			size := new(big.Int).Lsh(number.Num(), uint(shift))
			if size.Quo(size, number.Denom()).IsInt64() {
				return size.Int64(), nil
			}
		}
	}
	return 0, errors.New("must be a number of bytes such as 512M, 512Mi or 1.5G")
}
