package release

import (
	"cmp"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/test/kit"
)

// TestKeysAreKept describes the configuration keys of the services, of Connect's plugins, of
// Streams and of the remote store.
func TestKeysAreKept(t *testing.T) {
	t.Parallel()
	expectFacts(t, "plugin-keys", pluginKeys)
	expectFacts(t, "store-keys", storeKeys)
	expectFacts(t, "defaults", documentedDefaults)
	expectFacts(t, "service-keys", func(t *testing.T) (facts []string) {
		keys := keysToProbe(t)
		for command, modes := range serviceModes {
			for _, mode := range modes {
				facts = append(facts, probeKeys(t, binary(t), command, keys, mode)...)
			}
		}
		return facts
	})
}

var (
	codeSpan   = regexp.MustCompile("`([^`]+)`")
	keyOptions = regexp.MustCompile("(Values:|Also called) ((`[^`]*`(, | and | or )?)+)")
)

func codeSpans(text string) (spans []string) {
	for _, m := range codeSpan.FindAllStringSubmatch(text, -1) {
		spans = append(spans, m[1])
	}
	return spans
}

// cellsOf splits a row of a Markdown table.
func cellsOf(line string) []string { return strings.Split(strings.Trim(line, "|")+" ", " | ") }

// pluginKeys reads the pages that are generated from the definitions of the connectors,
// transforms and converters; a unit test keeps the two equal. A key may gain an effect, but
// not lose one.
func pluginKeys(t *testing.T) (facts []string) {
	pages, err := filepath.Glob(filepath.Join(tree(t), "docs", "connect", "keys", "*.md"))
	check(t, err)
	for _, page := range pages {
		var plugin, table string
		for _, line := range readLines(t, page) {
			switch {
			case strings.HasPrefix(line, "## "):
				plugin = line[len("## "):]
				if filepath.Base(page) == "jdbc-debezium.md" { // it has the name of another plugin
					plugin = "Debezium" + plugin
				}
			case strings.HasPrefix(line, "Type: "):
				kind, _, _ := strings.Cut(line[len("Type: "):], ".")
				for _, class := range codeSpans(line) {
					facts = append(facts, fmt.Sprintf("%s is the %s %s", plugin, kind, class))
				}
			case strings.HasPrefix(line, "| `"):
				for owner := range strings.SplitSeq(strings.TrimPrefix(plugin, "Shared by "), ", ") {
					facts = append(facts, pluginKey(owner, table, cellsOf(line))...)
				}
			case strings.HasPrefix(line, "| "):
				table = line
			}
		}
	}
	return facts
}

// pluginKey describes a row of the table that has the given header.
func pluginKey(plugin, header string, cells []string) (facts []string) {
	if !strings.HasPrefix(header, "| Key ") && !strings.HasPrefix(header, "| Accepted ") {
		return nil
	}
	for _, name := range codeSpans(cells[0]) {
		key := plugin + " " + name + ": "
		facts = append(facts, key+"accepted")
		if !strings.HasPrefix(header, "| Key ") {
			continue
		}
		facts = append(facts, fmt.Sprintf("%s%s, default %q", key, cells[1], strings.Trim(cells[2], "` ")))
		for _, m := range keyOptions.FindAllStringSubmatch(cells[3], -1) {
			for _, option := range codeSpans(m[2]) {
				facts = append(facts, key+map[string]string{"Values:": "value ", "Also called": "alias "}[m[1]]+option)
			}
		}
	}
	return facts
}

// storeKeys lists the keys below rsm.config. that the manual has.
func storeKeys(t *testing.T) (facts []string) {
	inTable := false
	for _, line := range readLines(t, pageOfDefaults(t, "operate/tiered-storage")) {
		inTable = strings.HasPrefix(line, "| Key | Default |") || (inTable && strings.HasPrefix(line, "|"))
		if inTable {
			facts = append(facts, codeSpans(cellsOf(line)[0])...)
		}
	}
	return facts
}

// literalDefault matches a default that is a value and not a description.
var literalDefault = regexp.MustCompile("^(`[^`]*`|[0-9][0-9,]*( [A-Za-z]+)?)$")

// documentedDefaults lists the defaults that the manual gives for the keys of the services, of
// Streams and of the remote store, which have no generated reference.
func documentedDefaults(t *testing.T) (facts []string) {
	for _, page := range []string{
		"reference/http-services", "security/http", "registry/running", "rest-proxy/running", "console/setup", "streams/running",
		"registry/api", "console/sign-in", "operate/tiered-storage", "operate/backup", "operate/backup-monitoring", "operate/standby-monitoring",
	} {
		column := -1
		for _, line := range readLines(t, pageOfDefaults(t, page)) {
			cells := cellsOf(line)
			switch {
			case !strings.HasPrefix(line, "|"):
				column = -1
			case slices.Contains(cells, "Default"):
				column = slices.Index(cells, "Default")
			case column > 0 && column < len(cells) && literalDefault.MatchString(cells[column]):
				for _, key := range codeSpans(cells[column-1]) {
					facts = append(facts, fmt.Sprintf("%s %s: %s", page, key, strings.Trim(cells[column], "`")))
				}
			}
		}
	}
	return facts
}

// pageOfDefaults returns the file that has the defaults which the baseline lists under a page.
func pageOfDefaults(t *testing.T, page string) string {
	moved := map[string]string{"streams/running": "streams/properties", "operate/tiered-storage": "operate/tiered-storage-stores",
		"operate/standby-monitoring": "reference/standby"}
	return filepath.Join(tree(t), "docs", cmp.Or(moved[page], page)+".md")
}

// serviceModes are, for each command, the settings under which it reads further keys. No
// service gets as far as listening or connecting.
var serviceModes = map[string][][]string{
	"schema-registry":     {{"authentication.method=BASIC"}},
	"rest-proxy":          {{"authentication.method=BASIC"}, {"authentication.method=KAFKA"}},
	"console":             {{"authentication.method=BASIC"}, {"authentication.method=KAFKA"}, {"authentication.method=OIDC"}},
	"backup":              {{"authentication.method=BASIC"}},
	"standby":             {{"authentication.method=BASIC"}},
	"connect-distributed": {{"authentication.method=BASIC"}},
	"connect-standalone":  {{"authentication.method=BASIC"}},
}

// probeSettings apply in every mode.
var probeSettings = []string{
	"listeners=https://127.0.0.1:0", "admin.listeners=https://127.0.0.1:0", "security.protocol=SASL_SSL", "config.providers=",
	"schema.registry.url=https://127.0.0.1:1", "connect.url=https://127.0.0.1:1", "basic.auth.credentials.source=USER_INFO",
	"unknown.key=",
}

// keysToProbe returns the keys of the baseline. For a recording, it returns every string in the
// services' source that could be a key, alone and after each that could be a prefix. A key that
// ends in ".*" stands for a prefix.
func keysToProbe(t *testing.T) []string {
	keys := map[string]bool{"listeners.https.ssl.keystore.location": true, "admin.listeners.https.ssl.keystore.location": true}
	if !recording() {
		for _, line := range readLines(t, interfaceFile("service-keys.txt")) {
			keys[strings.TrimSuffix(strings.Fields(line)[1], ":")] = true
		}
		return slices.Collect(maps.Keys(keys))
	}
	literals := serviceLiterals(t)
	for _, literal := range literals {
		if !strings.HasSuffix(literal, ".") {
			keys[literal] = true
			continue
		}
		if strings.Contains(literal, "listeners.https.") {
			continue // the warning names unread keys without this prefix
		}
		keys[literal+"*"] = true
		for _, rest := range literals {
			if strings.HasSuffix(rest, ".") {
				rest += "*"
			}
			keys[literal+rest] = true
			keys[literal+strings.TrimPrefix(rest, "schema.registry.")] = true
		}
	}
	return slices.Collect(maps.Keys(keys))
}

var keyLiteral = regexp.MustCompile(`"([a-z][a-z0-9-]*(\.[a-z0-9-]+)+\.?|[a-z]+\.)"`)

func serviceLiterals(t *testing.T) []string {
	literals := []string{"listeners", "port", "topic", "partitions", "store", "topics"}
	internal := os.DirFS(filepath.Join(tree(t), "internal"))
	for _, dir := range []string{"httpd", "formats/registryclient", "services/*", "services/console/openid", "services/console/backend",
		"connect/worker", "connect/worker/task", "security/credentials", "security/credentials/*"} {
		files, err := fs.Glob(internal, dir+"/*.go")
		check(t, err)
		for _, file := range files {
			if strings.HasSuffix(file, "_test.go") {
				continue
			}
			text, err := fs.ReadFile(internal, file)
			check(t, err)
			for _, m := range keyLiteral.FindAllSubmatch(text, -1) {
				literals = append(literals, string(m[1]))
			}
		}
	}
	return slices.Compact(slices.Sorted(slices.Values(literals)))
}

var (
	unreadKeys = regexp.MustCompile(`unknown or have no effect.*keys=(\S+)`)
	keyRule    = regexp.MustCompile(`([\w.-]+): "\?" must be (one of )?(.*)`)
	refusedKey = regexp.MustCompile(`([\w.-]+) is not supported`)
)

// probeKeys gives every key an invalid value. The service then warns about the keys that it did
// not read, reports the valid values of the others, and ends.
func probeKeys(t *testing.T, b *kit.Barnabas, command string, keys, mode []string) (facts []string) {
	var lines []string
	for _, key := range keys {
		if !strings.HasPrefix(key, "config.providers") {
			lines = append(lines, key+"=?")
		}
	}
	file := filepath.Join(t.TempDir(), "probe.properties")
	writeLines(t, file, slices.Concat(lines, probeSettings, mode))
	out, err := b.Tool(command, file)
	check(t, err)
	warnings := unreadKeys.FindAllStringSubmatch(out.Stderr, -1)
	if out.Exit == 0 || !strings.Contains(out.Stderr, "unknown.key") {
		t.Fatalf("%s: exit %d, and no warning about unknown keys:\n%.4000s", command, out.Exit, out.Stderr)
	}
	read := keys
	for _, m := range warnings {
		read = without(read, strings.Split(strings.Trim(m[1], `"`), ","))
	}
	for _, m := range refusedKey.FindAllStringSubmatch(out.Stderr, -1) {
		read = without(read, m[1:])
	}
	for _, key := range read {
		covered := slices.ContainsFunc(read, func(other string) bool {
			return other != key && strings.HasSuffix(other, "*") && strings.HasPrefix(key, strings.TrimSuffix(other, "*"))
		})
		if !recording() || (!covered && !strings.HasPrefix(key, "config.providers.")) {
			facts = append(facts, fmt.Sprintf("%s %s: accepted", command, key))
		}
	}
	for _, m := range keyRule.FindAllStringSubmatch(out.Stderr, -1) {
		values := []string{m[3]}
		if m[2] != "" {
			values = strings.Split(m[3], ", ")
		}
		for _, value := range values {
			facts = append(facts, fmt.Sprintf("%s %s: may be %s", command, m[1], value))
		}
	}
	return facts
}
