package backup

import (
	"cmp"
	"context"
	"errors"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"

	"barnabas/test/kit"
)

var (
	copierLibraries = flag.String("libraries", "librdkafka,java", "the client libraries of the copiers")
	copierRate      = flag.Float64("rate", 25, "transactions a second that the producer of each copier aims at")
	copierPoints    = flag.Int("copier-points", 30, "how many restore points of the copiers are checked")
	copierInterval  = flag.Duration("copier-interval", 500*time.Millisecond, "the interval of the copiers' backup")
	copierStall     = flag.Duration("stall", 40*time.Millisecond, "the longest of the pauses that lengthen the rounds of the copiers' backup, or 0")
)

// maxFallback is the number of rounds by which a restore may go back to find an exact point.
const maxFallback = 2

// Each library runs a transactional producer and an exactly-once copier on three nodes. Consecutive
// restore points are then restored, each into a node of its own.
func TestCopiersAreExactAtEachPoint(t *testing.T) {
	if !*long {
		t.Skip("it takes minutes; use -long")
	}
	d := &drill{t: t, nodes: 3, interval: *copierInterval}
	var err error
	d.dir, err = os.MkdirTemp(cmp.Or(*keep, t.TempDir()), "copiers-")
	check(t, err)
	d.binary, err = kit.BuildBarnabas(d.dir)
	check(t, err)
	pipelines := d.backUpCopiers()
	all := d.listPoints(time.Unix(1, 0))
	clean := 0
	for i := len(all) - *copierPoints; i < len(all); i++ {
		if d.checkCopiersAt(all[max(0, i-maxFallback):i+1], pipelines) == 0 {
			clean++
		}
	}
	t.Logf("%d of %d points have exit code 0", clean, *copierPoints)
	if 10*clean < 9**copierPoints {
		t.Error("fewer than nine in ten points have exit code 0")
	}
}

// pipeline is a producer and a copier of one library. Its name is that of the copier's group.
//
// The key of each record says whether its transaction is "committed" or "aborted". The value of an input
// record has the number of its transaction and the count of that transaction's records. The value of an
// output record has the partition and the offset of its input. After each commit, the producer prints the
// transaction's number and the time in milliseconds. The numbers begin at the time in microseconds, so that a
// second run repeats none.
type pipeline struct {
	name             string
	producer, copier *program
}

func (p pipeline) input() string  { return p.name + "-input" }
func (p pipeline) output() string { return p.name + "-output" }

// backUpCopiers runs the pipelines until the backup has enough points of them, and then destroys the source.
func (d *drill) backUpCopiers() (pipelines []pipeline) {
	d.source = d.startSite(d.binary, d.nodes)
	for name := range strings.SplitSeq(*copierLibraries, ",") {
		d.source.createPipelineTopics(name)
		pipelines = append(pipelines, d.source.startPipeline(name))
	}
	for _, p := range pipelines {
		d.source.awaitPipelines("the first offsets of "+p.name, pipelines, func() error {
			offsets, err := d.source.committedOffsets(p.name)
			if err == nil && len(offsets) < 3 {
				return fmt.Errorf("it has %d", len(offsets))
			}
			return err
		})
	}
	store := filepath.Join(d.dir, "store")
	check(d.t, os.Mkdir(store, 0o755))
	var err error
	d.backup, err = d.binary.StartService(d.t, d.dir, "backup", "store=file://"+store,
		fmt.Sprint("interval.ms=", d.interval.Milliseconds()), "bootstrap.servers="+d.source.cluster.Bootstrap())
	check(d.t, err)
	resume := d.stallBackup()
	defer resume()
	// Each wait has a timeout of its own.
	for count := 0; count < *copierPoints+maxFallback; {
		d.source.awaitPipelines("another restore point", pipelines, func() error {
			entries, err := filepath.Glob(filepath.Join(store, "_backup", "journal", "entries", "*"))
			if err != nil || len(entries) == 0 {
				return errors.Join(err, errors.New("the journal is empty"))
			}
			var listing struct{ Count int }
			d.runTool(&listing, "restore-points")
			if listing.Count == count {
				return fmt.Errorf("it has %d", count)
			}
			count = listing.Count
			return nil
		})
	}
	resume()
	check(d.t, d.backup.Kill())
	for _, p := range pipelines {
		p.producer.kill()
		p.copier.kill()
	}
	d.source.destroy()
	return pipelines
}

// stallBackup suspends the backup again and again until resume is called. On one idle machine a round
// reads all ends within a millisecond or two, and hardly any transaction commits in between. The pauses
// stand for the latency of a network and the load of a real cluster.
func (d *drill) stallBackup() (resume func()) {
	ctx, cancel := context.WithCancel(d.t.Context())
	chance := rand.New(rand.NewPCG(*seed, 3))
	var stalling sync.WaitGroup
	stalling.Go(func() {
		for *copierStall > 0 && ctx.Err() == nil {
			err := syscall.Kill(d.backup.PID(), syscall.SIGSTOP)
			time.Sleep(time.Duration(chance.Int64N(int64(*copierStall))))
			if err := errors.Join(err, syscall.Kill(d.backup.PID(), syscall.SIGCONT)); err != nil {
				d.t.Errorf("suspend the backup: %v", err)
				return
			}
			time.Sleep(time.Millisecond)
		}
	})
	return func() {
		cancel()
		stalling.Wait()
	}
}

// awaitPipelines is await, and fails at once if a program has ended.
func (s *site) awaitPipelines(what string, pipelines []pipeline, try func() error) {
	s.await(what, func() error {
		time.Sleep(s.interval) // An attempt can start a process.
		for _, p := range pipelines {
			check(s.t, errors.Join(p.producer.crashed(), p.copier.crashed()))
		}
		return try()
	})
}

func (s *site) createPipelineTopics(library string) {
	p := pipeline{name: library}
	for _, topic := range []string{p.input(), p.output()} {
		check(s.t, s.cluster.CreateTopic(topic, 3, int16(s.nodes)))
	}
}

func (s *site) startPipeline(library string) pipeline {
	p := pipeline{name: library}
	command := s.copierCommand(library)
	start := func(role string) *program {
		return s.startProgram(library+"-"+role, append(slices.Clone(command), role, s.cluster.Bootstrap(), library, fmt.Sprint(*copierRate), fmt.Sprint(*seed)))
	}
	p.producer = start("produce")
	p.copier = start("copy")
	return p
}

func (s *site) copierCommand(library string) []string {
	switch library {
	case "librdkafka":
		python, err := kit.InstallPython()
		check(s.t, err)
		return []string{python, "testdata/copier.py"}
	case "java":
		installed, err := kit.InstallApache()
		check(s.t, err)
		return []string{"java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dlog4j2.level=OFF", "-cp", s.compileCopier(installed), "Copier"}
	}
	s.t.Fatalf("-libraries has %q, but takes librdkafka and java", library)
	return nil
}

// compileCopier compiles the Java programs once in a drill, so that they start quickly. It returns their class path.
func (d *drill) compileCopier(installed *kit.Apache) string {
	classes := filepath.Join(d.dir, "classes")
	if _, err := os.Stat(classes); err != nil {
		compile := exec.Command("javac", "-J-XX:TieredStopAtLevel=1", "-proc:none", "-cp", installed.ClassPath(), "-d", classes, "testdata/Copier.java")
		if out, err := compile.CombinedOutput(); err != nil {
			d.t.Fatalf("%v\n%s", err, out)
		}
	}
	return classes + string(os.PathListSeparator) + installed.ClassPath()
}

// program is a child process that runs until it is stopped or killed.
type program struct {
	// stdout and stderr name files.
	stdout, stderr string
	ended          chan struct{}
	kill           func()
	process        *os.Process
	// result is set before ended is closed.
	result error
}

func (s *site) startProgram(name string, command []string) *program {
	p := &program{stdout: filepath.Join(s.dir, name+".out"), stderr: filepath.Join(s.dir, name+".log"), ended: make(chan struct{})}
	stdout, err := os.Create(p.stdout)
	check(s.t, err)
	stderr, err := os.Create(p.stderr)
	check(s.t, err)
	cmd := exec.Command(command[0], command[1:]...)
	cmd.Stdout = stdout
	cmd.Stderr = stderr
	check(s.t, errors.Join(cmd.Start(), stdout.Close(), stderr.Close()))
	p.process = cmd.Process
	go func() {
		p.result = cmd.Wait()
		close(p.ended)
	}()
	p.kill = sync.OnceFunc(func() {
		_ = cmd.Process.Kill() // It fails only if the process has ended.
		<-p.ended
	})
	s.t.Cleanup(p.kill)
	return p
}

// wait returns when the program has ended, and fails unless its exit code is 0.
func (p *program) wait() error {
	select {
	case <-p.ended:
	case <-time.After(kit.Patience):
		p.kill()
	}
	if p.result == nil {
		return nil
	}
	log, err := os.ReadFile(p.stderr)
	return errors.Join(fmt.Errorf("%w; %s:\n%s", p.result, p.stderr, log), err)
}

// stop asks the program to end cleanly, and waits for that.
func (p *program) stop() error { return errors.Join(p.process.Signal(syscall.SIGTERM), p.wait()) }

func (p *program) crashed() error {
	select {
	case <-p.ended:
		log, err := os.ReadFile(p.stderr)
		return errors.Join(fmt.Errorf("a program has ended by itself; %s:\n%s", p.stderr, log), err)
	default:
		return nil
	}
}

func (s *site) committedOffsets(group string) (map[partition]int64, error) {
	offsets, err := kadm.NewClient(s.client).FetchOffsets(s.t.Context(), group)
	committed := map[partition]int64{}
	offsets.Each(func(o kadm.OffsetResponse) { committed[partition{topic: o.Topic, index: o.Partition}] = o.At })
	return committed, errors.Join(err, offsets.Error())
}

// checkCopiersAt restores the last of the points, and returns the exit code. The plan may choose any of them.
func (d *drill) checkCopiersAt(allowed []point, pipelines []pipeline) (exit int) {
	asked := allowed[len(allowed)-1]
	s := d.startSite(d.binary, 1)
	defer s.client.Close()
	defer s.destroy()
	var planned plan
	exit = s.runTool(&planned, "restore", "--generation", fmt.Sprint(asked.Number), "--replication-factor", "1",
		"--bootstrap-server", s.cluster.Bootstrap(), "--execute")
	line := fmt.Sprintf("point %d: chose %d, exit code %d", asked.Number, planned.Generation, exit)
	right := slices.ContainsFunc(allowed, func(p point) bool { return p.Number == planned.Generation })
	for _, p := range pipelines {
		found := s.auditPipeline(p, planned.CompleteUpTo)
		line += fmt.Sprintf("; %s: %s", p.name, found)
		reported := exit != 0 && slices.ContainsFunc(planned.Losses, func(loss string) bool { return strings.Contains(loss, p.name) })
		right = right && (found.flaws == flaws{} || (reported && found.isReportable()))
	}
	if !right {
		d.t.Errorf("%s: WRONG, with the losses %q", line, planned.Losses)
		return exit
	}
	d.t.Log(line)
	return exit
}

func (s *site) auditPipeline(p pipeline, completeUpTo time.Time) audit {
	var restored *snapshot
	s.await("the restored topics", func() (err error) {
		restored, err = s.read(p.input(), p.output())
		if err != nil {
			return err
		}
		restored.committed[p.name], err = s.committedOffsets(p.name)
		return err
	})
	commits, err := os.ReadFile(p.producer.stdout)
	check(s.t, err)
	found, err := auditCopies(p, restored, string(commits), completeUpTo)
	check(s.t, err)
	if found.inputs == 0 || found.outputs == 0 || len(restored.open) > 0 {
		s.t.Errorf("%s has %s, and open transactions in %v", p.name, found, restored.open)
	}
	return found
}
