package cli

import (
	"os"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/cli/tools/console"
)

func TestPackagesLinkEveryScript(t *testing.T) {
	text, err := os.ReadFile("../../contrib/package/scripts.txt")
	if err != nil {
		t.Fatal(err)
	}
	links := strings.Fields(strings.ReplaceAll(string(text), ".sh\n", "\n"))
	for _, c := range commands() {
		if at := slices.Index(links, c.script); at >= 0 {
			links = slices.Delete(links, at, at+1)
		} else if c.script != "" {
			t.Errorf("the packages have no link %s", c.script)
		}
	}
	for _, link := range links {
		if console.RegistryScript(link) == nil {
			t.Errorf("the link %s runs no tool", link)
		}
	}
}
