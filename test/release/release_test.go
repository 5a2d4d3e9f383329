package release

import (
	"fmt"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newClient(t *testing.T, address string, options ...kgo.Opt) *kgo.Client {
	t.Helper()
	cl, err := kgo.NewClient(append(options, kgo.SeedBrokers(address), kgo.ClientID("release"), kgo.MetadataMinAge(10*time.Millisecond))...)
	check(t, err)
	t.Cleanup(cl.Close)
	return cl
}

// freeAddress returns a loopback address that is reserved for this process, and on which nothing listens.
func freeAddress(t *testing.T) string {
	ports, err := kit.FreePorts(1)
	check(t, err)
	return fmt.Sprint("127.0.0.1:", ports[0])
}

func readLines(t *testing.T, file string) []string {
	t.Helper()
	b, err := os.ReadFile(file)
	check(t, err)
	return strings.Split(strings.TrimSuffix(string(b), "\n"), "\n")
}

func writeLines(t *testing.T, file string, lines []string) {
	t.Helper()
	check(t, os.WriteFile(file, []byte(strings.Join(lines, "\n")+"\n"), 0o644))
}

// without returns the lines of a that b lacks.
func without(a, b []string) (rest []string) {
	inB := map[string]bool{}
	for _, line := range b {
		inB[line] = true
	}
	for _, line := range a {
		if !inB[line] {
			rest = append(rest, line)
		}
	}
	return rest
}
