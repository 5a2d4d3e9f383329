package compat

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

const (
	applicationsPage = "../../docs/clients/connect-an-application.md"
	// pageAddress is the broker's address in the page's programs.
	pageAddress = "127.0.0.1:9092"
)

// language is a section of the page.
type language struct {
	heading string
	file    string
	install string // a part of the section, which names the library that the test uses
	// command returns the command line that runs a source file.
	command func(t *testing.T, source string) []string
}

// TestManualApplications runs the programs and commands of the page against barnabas dev, with
// and without --secure. Only the broker's address and the names of the topic, the group and the
// user are changed.
func TestManualApplications(t *testing.T) {
	apache, python := installClients(t)
	barnabas, err := kit.BuildBarnabas(t.TempDir())
	must(t, err)
	page, err := os.ReadFile(applicationsPage)
	must(t, err)
	languages := []language{
		{heading: "Java", file: "Hello.java", install: "org.apache.kafka:kafka-clients:" + kit.ApacheVersion,
			command: func(_ *testing.T, source string) []string { return apache.Program("256m", source).Args }},
		{heading: "Python", file: "hello.py", install: "pip install confluent-kafka",
			command: func(_ *testing.T, source string) []string { return []string{python, source} }},
		{heading: "JavaScript", file: "hello.js", install: "npm install kafkajs",
			command: func(_ *testing.T, source string) []string { return []string{"node", source} }},
		{heading: "Go", file: "hello.go", install: "-replace=barnabas=", command: buildGoProgram},
	}
	if got, want := len(fencedBlocks(string(page))), 3+2*len(languages); got != want {
		t.Fatalf("the page has %d blocks, and the test runs %d", got, want)
	}
	for _, mode := range []string{"plain", "secure"} {
		t.Run(mode, func(t *testing.T) {
			dev := startDev(t, barnabas, mode == "secure")
			for _, l := range languages {
				t.Run(l.heading, func(t *testing.T) {
					t.Parallel()
					dev.followPage(t, string(page), l)
				})
			}
		})
	}
}

// pageSection returns the text under a heading, or before the first if heading is empty.
func pageSection(page, heading string) string {
	if heading != "" {
		_, page, _ = strings.Cut(page, "\n## "+heading+"\n")
	}
	text, _, _ := strings.Cut(page, "\n## ")
	return text
}

func fencedBlocks(text string) (blocks []string) {
	for _, m := range regexp.MustCompile("(?s)```\\w+\n(.*?)```").FindAllStringSubmatch(text, -1) {
		blocks = append(blocks, m[1])
	}
	return blocks
}

// buildGoProgram builds in this module, whose go.mod has the page's replace directive.
func buildGoProgram(t *testing.T, source string) []string {
	binary := strings.TrimSuffix(source, ".go")
	out, err := exec.CommandContext(t.Context(), "go", "build", "-o", binary, source).CombinedOutput()
	if err != nil {
		t.Fatalf("go build: %v\n%s", err, out)
	}
	return []string{binary}
}

// devCluster is a running barnabas dev with one node.
type devCluster struct {
	address string
	secure  bool
	dir     string   // the working directory of commands; it has ca.pem if the cluster is secure
	environ []string // has barnabas in PATH, and the cluster as the current profile
}

func startDev(t *testing.T, barnabas *kit.Barnabas, secure bool) *devCluster {
	c := &devCluster{secure: secure, dir: t.TempDir()}
	bin := t.TempDir()
	must(t, os.Symlink(barnabas.Binary, filepath.Join(bin, "barnabas")))
	c.environ = append(os.Environ(), "PATH="+bin+":"+os.Getenv("PATH"), "BARNABAS_CONFIG_DIR="+t.TempDir(), "BARNABAS_PROFILE=")
	log, err := os.Create(filepath.Join(t.TempDir(), "log"))
	must(t, err)
	dev := exec.Command(barnabas.Binary, "dev", "--dir", c.dir, "--port", "0", "--nodes", "1", "--kafka-only")
	if secure {
		dev.Args = append(dev.Args, "--secure")
	}
	dev.Stdout = log
	dev.Stderr = log
	must(t, dev.Start(), log.Close())
	t.Cleanup(func() { must(t, dev.Process.Signal(syscall.SIGTERM), dev.Wait()) })

	ready := regexp.MustCompile(`\n +bootstrap +(\S+)\n`)
	testwait.NoError(t, "barnabas dev", func() error {
		text, err := os.ReadFile(log.Name())
		must(t, err)
		m := ready.FindSubmatch(text)
		if m == nil {
			return fmt.Errorf("it is not ready:\n%s", text)
		}
		c.address = string(m[1])
		return nil
	})
	profile := "barnabas profile create dev --use -b " + c.address
	if secure {
		c.dir = filepath.Join(c.dir, "security")
		profile += " --command-config admin.properties"
	}
	c.shell(t, profile)
	return c
}

// run runs a command that must succeed, and returns its standard output. Its input is the page's password.
func (c *devCluster) run(t *testing.T, args ...string) string {
	t.Helper()
	ctx := testwait.Context(t)
	cmd := exec.CommandContext(ctx, args[0], args[1:]...)
	cmd.Dir = c.dir
	cmd.Env = c.environ
	cmd.Stdin = strings.NewReader("SECRET\n")
	out, err := kit.Run(cmd)
	if err != nil || out.Exit != 0 {
		t.Fatalf("%v: %v, exit code %d\n%s%s", args, err, out.Exit, out.Stdout, out.Stderr)
	}
	return out.Stdout
}

func (c *devCluster) shell(t *testing.T, script string) string {
	t.Helper()
	return c.run(t, "sh", "-ec", script)
}

// followPage does what a reader of one language does.
func (c *devCluster) followPage(t *testing.T, page string, l language) {
	page = strings.NewReplacer(pageAddress, c.address, "greetings", "greetings-"+l.heading,
		"readers", "readers-"+l.heading, "alice", "alice-"+l.heading).Replace(page)
	section := pageSection(page, l.heading)
	setup := fencedBlocks(pageSection(page, ""))
	blocks := fencedBlocks(section)
	check := fencedBlocks(pageSection(page, "Check it"))
	if len(setup) != 2 || len(blocks) != 2 || len(check) != 1 {
		t.Fatalf("the page has %d blocks of setup, %d of the language and %d of the check", len(setup), len(blocks), len(check))
	}
	if !strings.Contains(section, l.install) {
		t.Errorf("the section does not have %q", l.install)
	}
	program := blocks[0]
	addressLine := regexp.MustCompile(`.*` + regexp.QuoteMeta(c.address) + `.*\n`).FindString(program)
	if addressLine == "" {
		t.Fatalf("the program does not connect to %s", pageAddress)
	}
	c.shell(t, setup[0])
	if c.secure {
		c.shell(t, setup[1])
		program = strings.Replace(program, addressLine, addressLine+blocks[1], 1)
	}
	source := filepath.Join(t.TempDir(), l.file)
	must(t, os.WriteFile(source, []byte(program), 0o600))

	// kafkajs logs to standard output.
	if out := c.run(t, l.command(t, source)...); !slices.Contains(strings.Split(out, "\n"), "hello") {
		t.Errorf("the program has printed:\n%s", out)
	}
	// The columns are the partition, the committed offset, the end offset and the lag.
	if out := c.shell(t, check[0]); !regexp.MustCompile(`greetings\S+ +\d+ +1 +1 +0 `).MatchString(out) {
		t.Errorf("the group has not committed the record:\n%s", out)
	}
}
