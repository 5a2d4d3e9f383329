package release

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// TestSurfaceIsKept describes the program as one fact a line. Every line of the last
// release must still be true.
func TestSurfaceIsKept(t *testing.T) {
	t.Parallel()
	b := binary(t)
	node := startUsedNode(t, b)
	expectFacts(t, "commands", func(t *testing.T) []string { return commands(t, b) })
	expectFacts(t, "aliases", commandAliases)
	expectFacts(t, "configuration", configurationKeys)
	expectFacts(t, "routes", func(t *testing.T) []string { return routes(t, node) })
	expectFacts(t, "metrics", func(t *testing.T) []string { return append(declaredMetrics(t), servedMetrics(t, node)...) })
	expectFacts(t, "requests", func(t *testing.T) []string { return requestVersions(t, node) })
}

// expectFacts is a subtest that compares facts with the last release's baseline NAME.txt.
func expectFacts(t *testing.T, name string, facts func(*testing.T) []string) {
	t.Run(name, func(t *testing.T) {
		needLastRelease(t)
		err := compareFacts(t, name, facts(t))
		if err != nil && strings.HasSuffix(name, "metrics") {
			// Some metrics appear a moment after their cause.
			testwait.NoError(t, "the released metrics", func() error { return compareFacts(t, name, facts(t)) })
			return
		}
		check(t, err)
	})
}

// compareFacts requires each fact of the last release's baseline NAME.txt, apart from the intended breaks.
func compareFacts(t *testing.T, name string, found []string) error {
	file := interfaceFile(name + ".txt")
	if recording() {
		writeLines(t, file, slices.Compact(slices.Sorted(slices.Values(found))))
	}
	return judge(intendedBreaks(t), name, without(readLines(t, file), found))
}

// startUsedNode starts a node that has a topic with a record and a group with an offset.
func startUsedNode(t *testing.T, b *kit.Barnabas) *kit.Node {
	node, err := kit.NewNode(b, t.TempDir(), "offsets.topic.num.partitions=1")
	check(t, err)
	node.Admin = freeAddress(t)
	node.EndWith(t)
	check(t, node.Start())
	cl := newClient(t, node.Address())
	admin := kadm.NewClient(cl)
	_, err = admin.CreateTopic(t.Context(), 1, 1, nil, "t")
	check(t, err)
	check(t, cl.ProduceSync(t.Context(), &kgo.Record{Topic: "t", Value: []byte("v")}).FirstErr())
	var offsets kadm.Offsets
	offsets.AddOffset("t", 0, 0, -1)
	testwait.NoError(t, "the commit of an offset", func() error { return admin.CommitAllOffsets(t.Context(), "g", offsets) })
	testwait.NoError(t, "the node's readiness", func() error {
		if resp, page := call(t, node, "GET /readyz?caught-up=true&in-sync=true", ""); resp.StatusCode != http.StatusOK {
			return fmt.Errorf("the node is not ready: %s", page)
		}
		return nil
	})
	return node
}

var (
	fishLine    = regexp.MustCompile(`^complete -c barnabas -n ('[^']*'|\S+) (-[als]) (\S+)( -r)?`)
	fishCommand = regexp.MustCompile(`__fish_seen_subcommand_from ([\w-]+)`)
	bashScript  = regexp.MustCompile(`(?m)^  ([\w-]+)\|([\w-]+)\)$`)
)

// commands lists commands, script names and flags. They come from the shell
// completions, which the program derives from the tables of its parsers.
func commands(t *testing.T, b *kit.Barnabas) (facts []string) {
	fish, err := b.Tool("completion", "fish")
	check(t, err)
	for line := range strings.Lines(fish.Stdout) {
		m := fishLine.FindStringSubmatch(line)
		if m == nil {
			continue
		}
		fact := "barnabas"
		for _, parent := range fishCommand.FindAllStringSubmatch(m[1], -1) {
			fact += " " + parent[1]
		}
		fact += " " + map[string]string{"-a": "", "-l": "--", "-s": "-"}[m[2]] + m[3]
		if m[4] != "" {
			fact += " VALUE"
		}
		facts = append(facts, fact)
	}
	bash, err := b.Tool("completion", "bash")
	check(t, err)
	for _, m := range bashScript.FindAllStringSubmatch(bash.Stdout, -1) {
		facts = append(facts, fmt.Sprintf("%s is barnabas %s", m[2], m[1]))
	}
	return facts
}

// tableRows calls visit for each row of a Markdown table whose first cell starts with code.
func tableRows(t *testing.T, page string, visit func(section string, cells []string)) {
	section := ""
	for _, line := range readLines(t, filepath.Join(tree(t), page)) {
		if title, ok := strings.CutPrefix(line, "## "); ok {
			section = title
		}
		if strings.HasPrefix(line, "| `") {
			cells := strings.Split(strings.ReplaceAll(line[1:], "`", ""), "|")
			for i := range cells {
				cells[i] = strings.TrimSpace(cells[i])
			}
			visit(section, cells)
		}
	}
}

// configurationKeys reads the page that is generated from the key registry; a unit
// test keeps the two equal. A key may gain an effect, but not lose one.
func configurationKeys(t *testing.T) (facts []string) {
	tableRows(t, "docs/reference/configuration.md", func(section string, cells []string) {
		key := section + " " + cells[0]
		facts = append(facts, key+": "+cells[1])
		if cells[2] != "" && cells[2] != "restart" {
			facts = append(facts, key+": "+cells[2])
		}
		if !strings.HasPrefix(cells[3], "refused") {
			facts = append(facts, key+": accepted")
		}
		if cells[3] == "supported" {
			facts = append(facts, key+": honoured")
		}
	})
	return facts
}

// declaredMetrics reads names, types and labels from the page that a unit test keeps
// equal to the metrics table.
func declaredMetrics(t *testing.T) (facts []string) {
	tableRows(t, "docs/reference/metrics.md", func(_ string, cells []string) {
		facts = append(facts, fmt.Sprintf("declared %s {%s}", cells[0], cells[1]))
	})
	return facts
}

// servedMetrics lists the metrics that a running node exports, without those of the Go runtime.
func servedMetrics(t *testing.T, node *kit.Node) (facts []string) {
	_, page := call(t, node, "GET /metrics", "")
	for line := range strings.Lines(page) {
		if metric, ok := strings.CutPrefix(strings.TrimSpace(line), "# TYPE "); ok && !strings.HasPrefix(metric, "go_") {
			facts = append(facts, "served "+metric)
		}
	}
	return facts
}

// call sends a request such as "GET /livez" to the admin listener.
func call(t *testing.T, node *kit.Node, route, body string) (*http.Response, string) {
	method, path, _ := strings.Cut(route, " ")
	req, err := http.NewRequestWithContext(t.Context(), method, "http://"+node.Admin+path, strings.NewReader(body))
	check(t, err)
	resp, err := http.DefaultClient.Do(req)
	check(t, err)
	page, err := io.ReadAll(resp.Body)
	check(t, err)
	check(t, resp.Body.Close())
	return resp, string(page)
}

// routes calls each route of the admin listener but that of share groups, which groups_test.go calls.
func routes(t *testing.T, node *kit.Node) (facts []string) {
	for route, body := range map[string]string{
		"GET /": "", "GET /metrics": "", "GET /livez": "", "GET /readyz": "",
		"GET /readyz?caught-up=true": "", "GET /readyz?in-sync=true": "", "GET /groups/stuck": "",
		"GET /groups/why?group=g": "", "GET /topics/why?topic=t": "",
		"GET /loglevel": "", "PUT /loglevel": "info",
		"GET /debug/pprof/": "", "GET /debug/pprof/heap": "", "GET /debug/pprof/goroutine": "", "GET /debug/pprof/cmdline": "",
		"GET /debug/pprof/profile?seconds=1": "", "GET /debug/pprof/trace?seconds=0.01": "",
		"GET /debug/pprof/symbol": "", "POST /debug/pprof/symbol": "",
	} {
		facts = append(facts, routeFacts(t, node, route, body)...)
	}
	return facts
}

// routeFacts notes the status, the content type and the top-level JSON fields of a route, if it exists.
func routeFacts(t *testing.T, node *kit.Node, route, body string) (facts []string) {
	resp, page := call(t, node, route, body)
	if resp.StatusCode == http.StatusNotFound {
		return nil
	}
	kind, _, _ := strings.Cut(resp.Header.Get("Content-Type"), ";")
	facts = append(facts, fmt.Sprintf("%s: %d %s", route, resp.StatusCode, kind))
	var fields map[string]any
	if json.Unmarshal([]byte(page), &fields) == nil {
		for _, name := range slices.Sorted(maps.Keys(fields)) {
			facts = append(facts, fmt.Sprintf("%s: field %s", route, name))
		}
	}
	return facts
}

// requestVersions lists every version that the two listeners advertise.
func requestVersions(t *testing.T, node *kit.Node) (facts []string) {
	for listener, port := range map[string]int{"broker": node.Port, "controller": node.Controller} {
		cl := newClient(t, fmt.Sprint("127.0.0.1:", port))
		req := kmsg.NewPtrApiVersionsRequest()
		req.ClientSoftwareName = "release"
		req.ClientSoftwareVersion = "1"
		resp, err := req.RequestWith(t.Context(), cl.SeedBrokers()[0])
		check(t, err)
		for _, api := range resp.ApiKeys {
			for version := api.MinVersion; version <= api.MaxVersion; version++ {
				facts = append(facts, fmt.Sprintf("%s %s v%d", listener, kmsg.NameForKey(api.ApiKey), version))
			}
		}
	}
	return facts
}
