package group

import (
	"cmp"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/broker/coordinator/streamsgroup"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// thread is a client. It starts a task when it is told to, and closes one when it likes.
type thread struct {
	process  string
	instance *string
	id       string // "" while it is not running
	epoch    int32
	told     streamsgroup.Assignment
	running  streamsgroup.Assignment
	waiting  bool // for a response
	unsure   bool // its last response was lost, so it reports its tasks
}

type streamsModel struct {
	*rig
	t       *testing.T
	random  *rand.Rand
	threads []*thread
	lossy   bool
	ids     int
}

// TestStreamsModel runs threads against a coordinator whose log fails, lags and is compacted.
// No task has two active owners, no process holds a task twice, a replay gives the live state,
// and when the faults end every task runs.
func TestStreamsModel(t *testing.T) {
	for seed := range cmp.Or(*seedCount, streamsSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &streamsModel{rig: newStreamsRig(5), t: t, random: rand.New(rand.NewPCG(seed, 1071)), lossy: true}
			m.streamsConfig.AssignmentInterval = time.Duration(seed%2) * time.Second
			m.streamsConfig.InitialRebalanceDelay = time.Duration(seed%3) * time.Second
			m.streamsConfig.StandbyReplicas = 1
			for i := range 6 {
				th := &thread{process: fmt.Sprint("p", i%3)}
				if i >= 4 {
					th.instance = new(fmt.Sprint("i", i))
				}
				m.threads = append(m.threads, th)
			}
			for range 400 {
				m.step()
				m.checkOwners()
			}
			m.converge()
			m.checkReplay()
			expect(t, "what is left", m.leftover(), "")
		})
	}
}

func (m *streamsModel) step() {
	th := m.threads[m.random.IntN(len(m.threads))]
	switch n := m.random.IntN(100); {
	case n < 55:
		m.heartbeat(th)
	case n < 72:
		th.running = th.told
	case n < 77:
		m.stop(th)
	case n < 82:
		m.Pass(time.Duration(m.random.IntN(15_000)) * time.Millisecond)
	case n < 84:
		m.Hold = true
	case n < 90:
		m.Hold = false
		m.Release()
	case n < 92:
		m.Fail(kafka.ErrCoordinatorNotAvailable)
	case n < 93:
		m.Expire()
	case n < 94:
		m.Refuse = kafka.ErrCoordinatorNotAvailable
	case n < 96:
		m.streamsConfig.StandbyReplicas = m.random.IntN(3)
	case n < 97:
		topic, _ := m.cluster.now().ByName("t")
		m.cluster.set("t", topic.ID, topic.Partitions+1)
	case n < 98:
		m.createChangelog()
	default:
		m.checkReplay()
	}
}

func (m *streamsModel) createChangelog() {
	topic, _ := m.cluster.now().ByName("t")
	m.cluster.set("changelog", kafka.UUID{2}, topic.Partitions)
}

func (m *streamsModel) heartbeat(th *thread) {
	if th.waiting {
		return
	}
	if th.id == "" {
		m.ids++
		th.id = fmt.Sprint("m", m.ids)
	}
	req := streamsHeartbeat(th.id, th.epoch)
	if th.epoch == 0 {
		req = streamsJoin(th.id, th.process)
	} else if th.unsure || !m.lossy || m.random.IntN(3) > 0 {
		reporting(req, th.running)
	}
	req.InstanceID = th.instance
	th.waiting = true
	m.sendStreams(req, func(resp *kmsg.StreamsGroupHeartbeatResponse) {
		th.waiting = false
		th.unsure = m.lossy && m.random.IntN(10) == 0
		if !th.unsure {
			th.receive(resp)
		}
	})
}

func (th *thread) receive(resp *kmsg.StreamsGroupHeartbeatResponse) {
	switch kafka.ErrorCode(resp.ErrorCode) {
	case kafka.ErrNone:
	case kafka.ErrCoordinatorNotAvailable, kafka.ErrNotCoordinator:
		th.unsure = true
		return
	case kafka.ErrInvalidRequest:
		panic(*resp.ErrorMessage)
	default:
		*th = thread{process: th.process, instance: th.instance, id: th.id}
		return
	}
	th.epoch = resp.MemberEpoch
	if resp.ActiveTasks == nil {
		return
	}
	th.told = streamsgroup.Assignment{streamsgroup.TasksOf(resp.ActiveTasks), streamsgroup.TasksOf(resp.StandbyTasks)}
	for role, tasks := range th.told {
		th.running[role] = streamsgroup.TasksOf(slices.Concat(th.running[role].IDs(), tasks.IDs()))
	}
	// A replica that becomes active is no longer a replica.
	th.running[streamsgroup.Standby] = slices.DeleteFunc(th.running[streamsgroup.Standby], th.told[streamsgroup.Active].Has)
}

// stop ends a thread, which says so or crashes.
func (m *streamsModel) stop(th *thread) {
	if th.id == "" || th.waiting {
		return
	}
	req := streamsHeartbeat(th.id, streamsgroup.EpochLeaving)
	if th.instance != nil {
		req.InstanceID = th.instance
		req.MemberEpoch = streamsgroup.EpochStaticLeave
	}
	*th = thread{process: th.process, instance: th.instance}
	if m.random.IntN(4) > 0 {
		m.sendStreams(req, func(*kmsg.StreamsGroupHeartbeatResponse) {})
	}
}

// checkOwners looks at what the threads run, and at what the coordinator says they hold. A
// thread that the coordinator has removed is fenced by its commits.
func (m *streamsModel) checkOwners() {
	g := m.streams("g")
	if g == nil {
		return
	}
	owners := map[string]string{}
	claim := func(view, member, process string, held streamsgroup.Assignment) {
		for role, task := range held.All() {
			places := []string{fmt.Sprint(view, " task ", task.Partition, " in ", process)}
			if role == streamsgroup.Active {
				places = append(places, fmt.Sprint(view, " task ", task.Partition, " as active"))
			}
			for _, place := range places {
				if other := owners[place]; other != "" && other != member {
					m.t.Fatalf("%s and %s both %s", other, member, place)
				}
				owners[place] = member
			}
		}
	}
	for member := range g.Members() {
		claim("hold", member.ID, member.Process, member.Assigned)
		claim("hold", member.ID, member.Process, member.Revoking)
	}
	for _, th := range m.threads {
		if g.Member(th.id) != nil {
			claim("run", th.id, th.process, th.running)
		}
	}
}

func (m *streamsModel) dump() string {
	g := m.streams("g")
	if g == nil {
		return "no group"
	}
	var b strings.Builder
	fmt.Fprintln(&b, g.State(), g.Metadata, g.TargetEpoch, g.TargetTime, g.Bytes(), *g.Topology.StreamsGroupTopologyValue)
	for member := range g.Members() {
		fmt.Fprintln(&b, member.ID, member.Process, member.Instance != nil && g.Static(*member.Instance) == member, member.Progress, g.Target(member.ID))
	}
	return b.String()
}

// checkReplay moves the coordinator, to a log that is compacted in a random range. A range
// that does not begin at the start is what a load sees while the cleaner runs.
func (m *streamsModel) checkReplay() {
	m.Hold = false
	m.Release()
	live := m.dump()
	end := m.random.IntN(len(m.Log) + 1)
	if m.random.IntN(2) == 0 {
		m.Log = slices.Concat(withoutTombstones(compacted(m.Log[:end])), m.Log[end:])
	} else {
		m.Log = slices.Concat(m.Log[:end], compacted(m.Log[end:]))
	}
	m.restart()
	expect(m.t, "the state after a load", m.dump(), live)
}

func (m *streamsModel) converge() {
	m.lossy = false
	m.Hold = false
	m.Refuse = kafka.ErrNone
	m.Release()
	m.createChangelog()
	for range 30 {
		for _, th := range m.threads {
			th.running = th.told
			m.heartbeat(th)
			m.checkOwners()
		}
		m.Pass(5 * time.Second)
	}
	var active, standby int
	for _, th := range m.threads {
		active += len(th.running[streamsgroup.Active])
		standby += len(th.running[streamsgroup.Standby])
	}
	topic, _ := m.cluster.now().ByName("t")
	expect(m.t, "the group", m.listedAs(), "streams Stable")
	expect(m.t, "active tasks that run", active, topic.Partitions)
	expect(m.t, "standbys that run", standby, int(topic.Partitions)*m.streamsConfig.StandbyReplicas)
}
