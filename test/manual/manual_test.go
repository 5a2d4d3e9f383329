package manual

import (
	"context"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var sleep = flag.Bool("sleep", false, "also run the blocks that begin with sleep")

// buildExamples is the command that builds the Streams examples. It runs in the source tree.
const buildExamples = "go build -o . ./examples/wordcount ./examples/orders\n"

const killCommand = "kill -9 PID"

// useDevPorts gives the short commands the ports that replace their defaults.
const useDevPorts = "./barnabas profile create dev$$ -b 127.0.0.1:9092 --registry http://127.0.0.1:8081 --use\n"

// elsewhere removes the commands that need the source tree. kit.BuildBarnabas runs the build,
// the gate's unit stage the tests, and TestAnotherModuleUsesThePackages the last.
var elsewhere = strings.NewReplacer("CGO_ENABLED=0 GOGC=400 go build -trimpath ./cmd/barnabas && ", "",
	"CGO_ENABLED=0 GOGC=400 go test -trimpath -vet=off -timeout 30m ./...\n", "", useModule, "")

var (
	serverCommand = regexp.MustCompile(`(?m)^(\./)?barnabas (dev|server)\b.*\n\z`)
	pagePort      = regexp.MustCompile(`:(9\d\d\d|808\d)\b`)
	devService    = regexp.MustCompile(`(?m)^ +(schema-registry|rest-proxy|connect|console) +https?://[\d.]+(:\d+)$`)
	devNode       = regexp.MustCompile(`(?m)^ +(\d) +(\d+) +[\d.]+(:\d+) +[\d.]+(:\d+) +https?://[\d.]+(:\d+)$`)
)

var servicePorts = map[string]string{"console": ":8080", "schema-registry": ":8081", "rest-proxy": ":8082", "connect": ":8083"}

func build(t *testing.T) string {
	built, err := kit.BuildBarnabas(t.TempDir())
	requireNoError(t, err)
	return built.Binary
}

func TestCommandsOfPages(t *testing.T) {
	binary := build(t)
	for _, page := range []string{"docs/streams/quickstart.md", "docs/connect/quickstart.md"} {
		t.Run(page, func(t *testing.T) { follow(t, page, binary) })
	}
}

// A reader keeps the directory, the profiles and the cluster from one page to the next, unless a page starts another.
func TestPagesInAReadersOrder(t *testing.T) {
	requireNoError(t, kit.InstallJQ())
	binary := build(t)
	r := newReader(t, binary)
	r.follow(pageText(t, "README.md"))
	failover, node, _ := strings.Cut(pageText(t, "docs/start/quickstart.md"), "## Run a node from")
	r.follow(failover)
	r.followRecipes(binary, "-b 127.0.0.1:9092 --registry http://127.0.0.1:8081")
	r.follow(node)
	secured, _, _ := strings.Cut(pageText(t, "docs/security/quickstart.md"), "## On several machines")
	r.follow(secured)
	r.followRecipes(binary, "--command-config demo/security/profile.properties")
}

// followRecipes gives the recipes their two profiles: source, which has some options, and target, for a new cluster.
func (r *reader) followRecipes(binary, source string) {
	other := newReader(r.t, binary)
	other.startServer(block{script: "./barnabas dev\n"}, 0)
	defer other.stopServer()
	r.run(block{script: "./barnabas profile create source " + source})
	other.dir = r.dir
	other.run(block{script: "./barnabas profile create target -b 127.0.0.1:9092 --registry http://127.0.0.1:8081"})
	r.follow(pageText(r.t, "docs/start/recipes.md"))
	r.run(block{script: "./barnabas profile delete source --yes; ./barnabas profile delete target --yes"})
}

func pageText(t *testing.T, page string) string {
	text, err := os.ReadFile(filepath.Join("..", "..", page))
	requireNoError(t, err)
	return string(text)
}

// follow runs the blocks of a page with a binary.
func follow(t *testing.T, page, binary string) { newReader(t, binary).follow(pageText(t, page)) }

func newReader(t *testing.T, binary string) *reader {
	r := &reader{t: t, dir: t.TempDir(), stopServer: func() {}}
	requireNoError(t, os.Symlink(binary, filepath.Join(r.dir, "barnabas")))
	return r
}

// follow runs the blocks of a text.
func (r *reader) follow(text string) {
	blocks, err := parsePage(text)
	if err != nil || len(blocks) == 0 {
		r.t.Fatalf("%d blocks: %v", len(blocks), err)
	}
	for _, b := range blocks {
		b.script = elsewhere.Replace(b.script)
		if rest, builds := strings.CutPrefix(b.script, buildExamples); builds {
			b.script = rest
			r.buildExamples()
		}
		if strings.HasPrefix(b.script, "sleep ") && !*sleep {
			continue
		}
		at := serverCommand.FindStringIndex(b.script)
		switch {
		case b.script == r.server:
			if out := r.read("server.out"); !matches(r.localize(b.output), out) {
				r.t.Fatalf("line %d: the page shows:\n%s\nstandard output:\n%s", b.line, b.output, out)
			}
		case at != nil:
			r.startServer(b, at[0])
		case strings.Contains(b.script, killCommand):
			r.killLeader(b)
		default:
			r.run(b)
		}
	}
}

// reader follows one page, as a user with two terminals would.
type reader struct {
	t          *testing.T
	dir        string            // working and home directory
	ports      map[string]string // from ":9092" to the port that replaces it
	pids       map[string]string // of the nodes of barnabas dev, by id
	server     string            // the block that has started the server
	stopServer func()
}

func (r *reader) buildExamples() {
	args := strings.Fields(buildExamples)
	args[3] = r.dir
	cmd := exec.Command(args[0], args[1:]...)
	cmd.Dir = filepath.Join("..", "..")
	if out, err := cmd.CombinedOutput(); err != nil {
		r.t.Fatalf("%v\n%s", err, out)
	}
}

// killLeader runs the quick start's block that kills the leader of its topic, and checks that another node takes over.
func (r *reader) killLeader(b block) {
	const leader = "./barnabas topic describe greetings -o json | jq -j '.[0].partitions[0].leader'"
	r.run(block{script: leader + " > leader"})
	killed := r.read("leader")
	b.script = strings.ReplaceAll(b.script, killCommand, "kill -9 "+r.pids[killed])
	r.run(b)
	r.run(block{script: "id=$(" + leader + "); [ $id -gt 0 -a $id != " + killed + " ]", repeat: true})
}

// localize replaces the ports of a page by those of this run.
func (r *reader) localize(text string) string {
	return pagePort.ReplaceAllStringFunc(text, func(port string) string {
		if r.ports[port] == "" {
			r.t.Fatalf("the page uses port %s, on which it has started nothing", port)
		}
		return r.ports[port]
	})
}

// shell prepares bash with the variables of earlier blocks and none of the test's own.
func (r *reader) shell(ctx context.Context, script string) *exec.Cmd {
	cmd := exec.CommandContext(ctx, "bash", "-eu", "-o", "pipefail", "-c", "touch .variables; . ./.variables; set -a\n"+script+"\nexport -p >.variables")
	cmd.Dir = r.dir
	cmd.Env = []string{"HOME=" + r.dir, "PATH=" + r.dir + ":" + os.Getenv("PATH")}
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGKILL) }
	return cmd
}

// run runs a block that ends by itself.
func (r *reader) run(b block) {
	shown := r.localize(b.output)
	try := func() error {
		var stdout, stderr strings.Builder
		cmd := r.shell(testwait.Context(r.t), r.localize(b.script))
		cmd.Stdout = &stdout
		cmd.Stderr = &stderr
		err := cmd.Run()
		if cmd.Process != nil && strings.Contains(b.script, " &\n") {
			r.t.Cleanup(func() { _ = cmd.Cancel() }) // fails if the page has stopped its programs
		}
		if err != nil || !matches(shown, stdout.String()) {
			return fmt.Errorf("line %d:\n%s\nthe page shows:\n%s\nerror: %v\nstandard output:\n%s\nstandard error:\n%s", b.line, b.script, shown, err, &stdout, &stderr)
		}
		r.t.Logf("line %d:\n%s%s%s", b.line, b.script, &stdout, &stderr)
		return nil
	}
	if b.repeat {
		testwait.NoError(r.t, "the output of a block", try)
	} else {
		requireNoError(r.t, try())
	}
}

// startServer stops the previous server, and runs a block whose last command, at offset
// last of its script, is a server. It returns when the server is ready.
func (r *reader) startServer(b block, last int) {
	r.stopServer()
	command := strings.TrimSpace(b.script[last:])
	dev := strings.Contains(command, "barnabas dev")
	r.ports = map[string]string{}
	r.pids = map[string]string{}
	r.server = b.script
	if dev {
		command += " --port 0"
	} else {
		free, err := kit.FreePorts(3)
		if err != nil {
			r.t.Fatal(err)
		}
		r.mapNode(1, fmt.Sprint(":", free[0]), fmt.Sprint(":", free[1]), fmt.Sprint(":", free[2]))
		command += " --override barnabas.admin.listener=127.0.0.1:9095"
	}
	r.launch(r.localize("exec >server.out 2>server.err\n" + b.script[:last] + "exec " + command))

	testwait.NoError(r.t, "the server", func() error {
		out := r.read("server.out")
		nodes := devNode.FindAllStringSubmatch(out, -1)
		for _, m := range nodes {
			id, _ := strconv.Atoi(m[1]) // one digit
			r.mapNode(id, m[3], m[4], m[5])
			r.pids[m[1]] = m[2]
		}
		services := devService.FindAllStringSubmatch(out, -1)
		for _, m := range services {
			r.ports[servicePorts[m[1]]] = m[2]
		}
		if strings.Contains(out, " is ready") && (!dev || (len(nodes) == 3 && len(services) == len(servicePorts))) && matches(r.localize(b.output), out) {
			return nil
		}
		return fmt.Errorf("line %d:\n%s\nthe page shows:\n%s\nstandard output:\n%s", b.line, b.script, b.output, out)
	})
	if dev && !strings.Contains(command, "--secure") {
		r.run(block{script: useDevPorts})
	}
}

// mapNode records the real ports of the node that the pages show at 9092, 9192 or 9292.
func (r *reader) mapNode(id int, client, controller, admin string) {
	base := 9092 + 100*(id-1)
	r.ports[fmt.Sprint(":", base)] = client
	r.ports[fmt.Sprint(":", base+1)] = controller
	r.ports[fmt.Sprint(":", base+3)] = admin
}

// launch starts a script in the background and sets stopServer, which presses Ctrl-C.
func (r *reader) launch(script string) {
	if err := os.RemoveAll(filepath.Join(r.dir, "server.out")); err != nil {
		r.t.Fatal(err)
	}
	ctx, kill := context.WithCancel(context.Background())
	cmd := r.shell(ctx, script)
	r.t.Cleanup(kill)
	if err := cmd.Start(); err != nil {
		r.t.Fatal(err)
	}
	r.t.Cleanup(func() { r.stopServer() })
	r.stopServer = func() {
		r.stopServer = func() {}
		defer time.AfterFunc(testwait.Limit, kill).Stop()
		if err := cmd.Process.Signal(os.Interrupt); err != nil {
			r.t.Error(err)
		}
		if err := cmd.Wait(); err != nil || r.t.Failed() {
			r.t.Errorf("the server ended with error %v:\n%s%s", err, r.read("server.out"), r.read("server.err"))
		}
	}
}

// read returns a file of the working directory, or nothing if it does not exist yet.
func (r *reader) read(name string) string {
	data, err := os.ReadFile(filepath.Join(r.dir, name))
	if err != nil && !os.IsNotExist(err) {
		r.t.Fatal(err)
	}
	return string(data)
}
