package backup

import (
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/test/kit"
)

var moveTopics = flag.Int("move-topics", 5, "with -long, the topics of 10 MB in the smaller move; the larger has ten times as many")

const (
	// maxPause limits the time from the last write to the source until the first to the promoted cluster.
	maxPause = 30 * time.Second

	// The earlier data of the source is in topics with so many records of this size.
	archiveRecords     = 10_000
	archiveRecordBytes = 1000
)

func TestPlannedMove(t *testing.T) {
	if !*long {
		newMove(t, 1, 1).run((*move).cutOffSlowProducer)
		return
	}
	for _, topics := range []int{*moveTopics, 10 * *moveTopics} {
		t.Run(fmt.Sprint(topics*archiveRecords*archiveRecordBytes/1_000_000, "MB"), func(t *testing.T) {
			if pause := newMove(t, 3, topics).run((*move).stopSlowProducerFirst); pause > maxPause {
				t.Errorf("nothing was written for %v, which is more than %v", pause, maxPause)
			}
		})
	}
	t.Run("forgotten producer", func(t *testing.T) { newMove(t, 1, 1).run((*move).forgetSlowProducer) })
}

// move is a drill whose source is Apache Kafka, and whose target is a standby.
type move struct {
	*drill
	target   *site
	follower *kit.Service
	// archives are the topics that no application uses.
	archives []string
	// pipelines are those that run on the source.
	pipelines []pipeline
	slow      *slowProducer
}

func newMove(t *testing.T, nodes, archives int) *move {
	// The plain group must repeat nothing, so a stall of a busy machine must not end its session.
	m := &move{drill: newDrill(t, settings{nodes: nodes, interval: 5 * time.Second, copierSession: 45 * time.Second, logins: true})}
	installed, err := kit.InstallApache()
	check(t, err)
	installed.JVM = []string{"-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC"}
	// The authorizer restricts only the slow producer and the promotion.
	m.nodeProperties = []string{"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}
	m.source = m.startSite(installed, nodes)
	m.target = m.startSite(m.binary, nodes)
	m.source.allow(operatorUser, kadm.NewACLs().Clusters().Topics("*").Groups("*").TransactionalIDs("*").Operations(kadm.OpAll))
	for i := range archives {
		m.archives = append(m.archives, fmt.Sprint("archive-", i))
	}
	return m
}

// run moves the applications and checks their results. It returns the pause of the writes.
// switchOver starts the promotion, and stops the clients.
func (m *move) run(switchOver func(*move) *program) time.Duration {
	lasting := m.source.startLastingProducers()
	m.slow = m.source.startSlowProducer()
	m.source.writeOldEvents()
	m.source.startLatestGroup()
	m.writeArchives()
	m.startSourceApplications()
	reader := m.load.startEpochReader()
	early := reader.awaitAdvance(m.source)
	m.startStandby()
	m.source.awaitProgress()
	lasting.takeUnusedIDs()

	promotion := switchOver(m)
	stopped := time.Now()
	m.awaitPromotion(promotion)
	promoted := time.Now()
	found := m.target.readOffsets()
	if err := compareOffsets(m.source.readOffsets(), found); err != nil {
		m.t.Error(err)
	}
	resumed := m.target.resumeReader(reader.stored())

	// The Streams application keeps its local state, and the workers find their connectors in their topics.
	check(m.t, os.Rename(m.source.stateDir(), m.target.stateDir()))
	m.target.startProcesses()
	l := m.target.startLoad()
	var pipelines []pipeline
	for _, p := range m.pipelines {
		pipelines = append(pipelines, m.target.startPipeline(p.name))
	}
	m.target.awaitProgress()
	m.t.Logf("the Go applications have made progress %v after the promotion", between(promoted, time.Now()))
	for _, p := range pipelines {
		m.target.awaitCopies(p)
		m.t.Logf("the programs on %s have made progress %v after the promotion", p.name, between(promoted, time.Now()))
	}
	last, first := m.ledger.acknowledgedAround(promoted)
	m.t.Logf("the pause is %v: %v until all clients had stopped, %v until the promotion had ended, %v until the first write",
		between(last, first), between(last, stopped), between(stopped, promoted), between(promoted, first))

	before, err := m.source.readAll()
	check(m.t, err)
	final := m.target.finishApplications(l, before)
	check(m.t, errors.Join(checkNoRepeats(final), checkNoGap(before, final)))
	m.finishPipelines(pipelines)
	m.target.checkResumedReaders(before, final, resumed, m.target.resumeReader(early), m.target.resumeReader(reader.stored()))
	m.target.checkLatestGroup()
	lasting.continueIn(m.target)
	m.slow.continueIn(m.target)
	m.compareTopics(found)
	return first.Sub(last)
}

// stopSlowProducerFirst gives the slow producer's topic its silence while the other applications still run.
func (m *move) stopSlowProducerFirst() *program {
	promotion := m.startPromotion()
	m.slow.stop()
	time.Sleep(2 * slowPause)
	m.stopSourceApplications()
	return promotion
}

// forgetSlowProducer leaves the slow producer running. The promotion must wait for it, and name its topic.
func (m *move) forgetSlowProducer() *program {
	promotion := m.startPromotion()
	m.stopSourceApplications()
	m.slow.awaitRecords(3)
	check(m.t, promotion.crashed())
	m.awaitReport(promotion, readingsTopic)
	m.slow.stop()
	return promotion
}

// cutOffSlowProducer leaves the slow producer running, and has the promotion deny its writes after a short silence.
func (m *move) cutOffSlowProducer() *program {
	promotion := m.startPromotion("--idle-time", "3s")
	m.stopSourceApplications()
	return promotion
}

func between(from, to time.Time) time.Duration { return to.Sub(from).Round(100 * time.Millisecond) }

// writeArchives writes records that cannot be compressed.
func (m *move) writeArchives() {
	random := rand.NewChaCha8([32]byte{byte(*seed)})
	for _, topic := range m.archives {
		check(m.t, m.source.cluster.CreateTopic(topic, 3, int16(m.nodes)))
		var records []*kgo.Record
		for i := range archiveRecords {
			value := make([]byte, archiveRecordBytes)
			_, err := random.Read(value)
			check(m.t, err)
			records = append(records, &kgo.Record{Topic: topic, Key: []byte(strconv.Itoa(i)), Value: value})
		}
		check(m.t, m.source.client.ProduceSync(m.t.Context(), records...).FirstErr())
	}
}

func (m *move) startSourceApplications() {
	m.source.createTopics()
	for library := range strings.SplitSeq(*copierLibraries, ",") {
		m.source.createPipelineTopics(library)
		m.pipelines = append(m.pipelines, m.source.startPipeline(library))
	}
	m.source.startApplications()
	m.load = m.source.startLoad()
	m.source.awaitProgress()
	for _, p := range m.pipelines {
		m.source.awaitCopies(p)
	}
}

var completeMetric = regexp.MustCompile(`(?m)^barnabas_standby_complete_timestamp_seconds (\S+)`)

// startStandby starts the backup and the follower with their default intervals. It returns when the standby has
// caught up, and has then applied a point that began later.
func (m *move) startStandby() {
	began := time.Now()
	store := filepath.Join(m.dir, "store")
	check(m.t, os.Mkdir(store, 0o755))
	var err error
	m.backup, err = m.binary.StartService(m.t, m.dir, "backup", "store=file://"+store, "include.connect.configs=true", "bootstrap.servers="+m.source.cluster.Bootstrap())
	check(m.t, err)
	m.follower, err = m.binary.StartService(m.t, m.dir, "standby", "store=file://"+store, "bootstrap.servers="+m.target.cluster.Bootstrap())
	check(m.t, err)
	m.awaitStandby(began)
	m.t.Logf("the standby has caught up after %v", between(began, time.Now()))
	m.awaitStandby(time.Now())
}

// awaitStandby waits until the standby is complete up to a time.
func (m *move) awaitStandby(until time.Time) {
	m.source.await("the standby", func() error {
		_, metrics, err := m.follower.Call("GET /metrics", "", "")
		match := completeMetric.FindStringSubmatch(metrics)
		if match == nil {
			return errors.Join(errors.New("the follower's metrics lack the time up to which it is complete"), err)
		}
		seconds, err := strconv.ParseFloat(match[1], 64)
		if err == nil && seconds < float64(until.UnixMilli())/1000 {
			return fmt.Errorf("it is complete up to %s", clock(time.Unix(int64(seconds), 0)))
		}
		return err
	})
}

// startPromotion returns when the promotion waits for the applications.
func (m *move) startPromotion(options ...string) *program {
	promotion := m.target.startProgram("promotion", append([]string{m.binary.Binary, "cluster", "promote", "--bootstrap-server", m.target.cluster.Bootstrap(),
		"--from", m.follower.Properties(), "--source", strings.Join(m.source.loginAddresses, ","), "--source-config", m.source.writeLogin(operatorUser),
		"--execute"}, options...))
	m.awaitReport(promotion, "Waiting for the members of these groups")
	return promotion
}

// awaitReport waits until the running promotion has printed a text.
func (m *move) awaitReport(promotion *program, text string) {
	check(m.t, m.source.cluster.Await("the promotion's report", func() error {
		check(m.t, promotion.crashed())
		log, err := os.ReadFile(promotion.stderr)
		if err == nil && !strings.Contains(string(log), text) {
			return fmt.Errorf("it has printed %q", log)
		}
		return err
	}))
}

// stopSourceApplications stops the readers, then the producers, and then the registry.
func (m *move) stopSourceApplications() {
	check(m.t, m.source.streams.Signal(syscall.SIGTERM))
	m.load.finishReading()
	for _, p := range m.pipelines {
		check(m.t, p.copier.stop())
	}
	for _, worker := range m.source.workers {
		check(m.t, worker.Stop())
	}
	select {
	case <-m.source.streamsEnded:
	case <-time.After(kit.Patience):
		m.t.Fatal("the Streams application does not end")
	}
	m.load.finishWriting()
	for _, p := range m.pipelines {
		check(m.t, p.producer.stop())
	}
	check(m.t, m.source.registry.Stop())
	m.t.Logf("%s all clients have stopped", clock(time.Now()))
}

func (m *move) awaitPromotion(promotion *program) {
	ended := promotion.wait()
	out, err := os.ReadFile(promotion.stdout)
	check(m.t, err)
	log, err := os.ReadFile(promotion.stderr)
	check(m.t, err)
	m.t.Logf("%s the promotion has ended:\n%s%s", clock(time.Now()), log, out)
	check(m.t, ended)
	if !strings.Contains(string(out), "Nothing is lost") {
		m.t.Fatal("the promotion does not say that nothing is lost")
	}
}

// awaitCopies waits until the producer of a pipeline has committed in this site, and its copier has advanced.
func (s *site) awaitCopies(p pipeline) {
	var before map[partition]int64
	s.await("progress of "+p.name, func() error {
		check(s.t, errors.Join(p.producer.crashed(), p.copier.crashed()))
		commits, err := os.ReadFile(p.producer.stdout)
		check(s.t, err)
		offsets, err := s.committedOffsets(p.name)
		if err != nil {
			return err
		}
		if before == nil {
			before = offsets
		}
		if len(commits) == 0 || maps.Equal(offsets, before) {
			return fmt.Errorf("its copier is still at %v, or its producer has not committed", offsets)
		}
		return nil
	})
}

// finishPipelines lets the target's copiers read all input, and audits them with the commits in both clusters.
func (m *move) finishPipelines(pipelines []pipeline) {
	for i, p := range pipelines {
		check(m.t, p.producer.stop())
		m.target.await("the last copies of "+p.name, func() error {
			check(m.t, p.copier.crashed())
			found, err := m.target.read(p.input(), p.output())
			if err == nil && (len(found.open) > 0 || len(found.records[p.output()]) < len(found.records[p.input()])) {
				return fmt.Errorf("it has copied %d of %d records", len(found.records[p.output()]), len(found.records[p.input()]))
			}
			return err
		})
		check(m.t, p.copier.stop())
		for _, run := range []pipeline{m.pipelines[i], p} {
			if found := m.target.auditPipeline(run, time.Now()); found.flaws != (flaws{}) || found.inputs != found.outputs {
				m.t.Errorf("%s, with the commits in %s: %s", p.name, run.producer.stdout, found)
			}
		}
	}
}
