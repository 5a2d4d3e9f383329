package group

import (
	"cmp"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// TestMigrationModel is TestConsumerModel for a group that members of both protocols come
// to and leave, so that it is converted again and again: see mixedCrew.
func TestMigrationModel(t *testing.T) {
	for seed := range cmp.Or(*seedCount, modelSeeds) {
		if *modelSeed == 0 || *modelSeed == seed+1 {
			newMixedCrew(t, seed+1).run(400)
		}
	}
}

// mixedPartitions are those of the one topic that all read.
const mixedPartitions = 6

// mixedCrew are consumers of both protocols, which come, go and crash while appends fail
// and the coordinator is restarted. It checks that no partition has two owners among those
// whom the coordinator counts on, and that in the end, in each kind of group and in one
// with members of both protocols, each partition has an owner.
type mixedCrew struct {
	*rig
	t     *testing.T
	rand  *rand.Rand
	seed  uint64
	trace []string
	hands []*hand
	made  int
	// cooperative says that consumers of the classic protocol go on with what they own while
	// they join, and tell so. The others give all back before.
	cooperative bool
	static      bool // some are static
}

// hand is a consumer.
type hand struct {
	*mixedCrew
	name    string
	classic bool
	// instance, if not nil, is that of a static one, which may come back with the other
	// protocol.
	instance *string
	id       string
	epoch    int32 // or generation; 0: it has to join
	joined   bool  // to that generation; a cooperative one may have to join the next
	synced   bool  // it has fetched the assignment of its generation
	assigns  []kmsg.SyncGroupRequestGroupAssignment
	owned    map[int32]bool
	keeps    map[int32]bool // of those; it gives back the others before it joins. nil: all
	waiting  bool
	life     int // answers to requests before a crash are for nobody
}

func newMixedCrew(t *testing.T, seed uint64) *mixedCrew {
	s := defaults()
	s.InitialRebalanceDelay = 0
	c := &mixedCrew{t: t, rand: rand.New(rand.NewPCG(seed, 3)), seed: seed, rig: newRig(s)}
	c.cooperative, c.static = c.rand.IntN(2) == 0, c.rand.IntN(2) == 0
	c.cluster.set("t", topicID("t"), mixedPartitions)
	return c
}

func (c *mixedCrew) say(format string, args ...any) {
	c.trace = append(c.trace, fmt.Sprintf("%8s ", c.Now.Sub(beginning))+fmt.Sprintf(format, args...))
}

func (c *mixedCrew) failf(format string, args ...any) {
	c.t.Helper()
	c.t.Fatalf("seed %d: %s\n%s", c.seed, fmt.Sprintf(format, args...), strings.Join(c.trace[max(0, len(c.trace)-60):], "\n"))
}

func (c *mixedCrew) join(classic bool) {
	var instance *string
	if c.static && c.rand.IntN(2) == 0 {
		instance = kmsg.StringPtr(fmt.Sprint("i", c.made))
	}
	c.joinAs(classic, instance)
}

func (c *mixedCrew) joinAs(classic bool, instance *string) {
	c.made++
	h := &hand{mixedCrew: c, name: fmt.Sprint("m", c.made), classic: classic, instance: instance, owned: map[int32]bool{}}
	if !classic {
		h.id = h.name
	}
	c.say("%s comes, classic %v, instance %q", h.name, classic, text(instance))
	c.hands = append(c.hands, h)
	h.step()
}

func (c *mixedCrew) run(steps int) {
	if c.rand.IntN(2) == 0 {
		c.beginWithConversion()
	}
	for range steps {
		c.act()
	}
	c.say("faults end")
	c.Hold, c.Refuse = false, kafka.ErrNone
	c.Release()
	c.join(true)
	c.join(false)
	c.settle("mixed")
	for _, classic := range []bool{false, true, false} {
		c.join(!classic)
		for range 3 { // it is in the group, and waits for what others have
			c.hands[len(c.hands)-1].step()
		}
		for _, h := range slices.Clone(c.hands) {
			switch {
			case h.classic != classic:
			case h.instance != nil:
				h.switchProtocol()
			default:
				h.leave()
			}
		}
		c.settle(fmt.Sprint("without members of one protocol: classic ", classic))
	}
	if left := c.leftover(); left != "" {
		c.failf("nobody is here, and there are %s", left)
	}
}

// beginWithConversion has a consumer of the new protocol come while the first of the classic
// one waits for the others. It is gone when the log refuses what followed, or commits it
// late.
func (c *mixedCrew) beginWithConversion() {
	c.join(true)
	c.hands[0].step() // with the id that it was given
	c.Hold = true
	c.join(false)
	c.hands[1].end()
	c.Pass(5 * time.Second)
	if c.rand.IntN(2) == 0 {
		c.commitLate()
	} else {
		c.Hold = false
		c.Fail(kafka.ErrCoordinatorNotAvailable)
	}
	c.settle("after a conversion that had no answer")
}

func (c *mixedCrew) act() {
	n := c.rand.IntN(100)
	if len(c.hands) == 0 {
		n = 0
	}
	var h *hand
	if n > 0 {
		h = c.hands[c.rand.IntN(len(c.hands))]
	}
	switch {
	case n < 5:
		c.join(c.rand.IntN(2) == 0)
	case n < 7:
		c.say("%s crashes", h.name)
		if h.instance != nil {
			h.switchProtocol()
		} else {
			h.end()
		}
	case n < 10:
		h.leave()
	case n < 75:
		h.step()
	case n < 79:
		c.say("appends are held")
		c.Hold = true
	case n < 85:
		c.Hold = false
		c.Release()
	case n < 88:
		c.say("appends fail")
		c.Hold = false
		c.Fail(kafka.ErrCoordinatorNotAvailable)
	case n < 89:
		c.say("commits take too long")
		c.commitLate()
	case n < 90:
		c.say("the coordinator is restarted")
		c.Hold = false
		c.restart()
	default:
		c.Pass(time.Duration(c.rand.IntN(3000)) * time.Millisecond)
	}
}

// settle gives all the time that they need, and looks who has what then.
func (c *mixedCrew) settle(when string) {
	for range 120 {
		for _, h := range slices.Clone(c.hands) {
			h.step()
		}
		c.Pass(time.Second)
	}
	owners := map[int32]string{}
	for _, h := range c.hands {
		if h.waiting {
			c.failf("%s: %s still waits", when, h.name)
		}
		for p := range h.owned {
			owners[p] = h.name
		}
	}
	if len(owners) != mixedPartitions {
		c.failf("%s: owners are %v", when, owners)
	}
}

// end takes a consumer away without a word.
func (h *hand) end() {
	h.life++
	h.hands = slices.DeleteFunc(h.hands, func(o *hand) bool { return o == h })
}

// switchProtocol has a static consumer come back with the other protocol.
func (h *hand) switchProtocol() {
	h.end()
	h.joinAs(!h.classic, h.instance)
}

func (h *hand) leave() {
	h.say("%s leaves", h.name)
	h.end()
	if h.classic {
		req := kmsg.NewPtrLeaveGroupRequest()
		req.Version, req.Group = 5, "g"
		req.Members = []kmsg.LeaveGroupRequestMember{{MemberID: h.id, InstanceID: h.instance}}
		h.Do(h.Leave(h.Now, req, func(*kmsg.LeaveGroupResponse) {}))
		return
	}
	req := kmsg.NewPtrConsumerGroupHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.MemberEpoch, req.InstanceID = 1, "g", h.id, -1, h.instance
	h.Do(h.ConsumerHeartbeat(h.Now, Client{}, req, nil, func(*kmsg.ConsumerGroupHeartbeatResponse) {}))
}

// step does what the consumer has to do next.
func (h *hand) step() {
	switch {
	case h.waiting:
	case !h.classic:
		h.beat()
	case !h.joined:
		h.joinClassic()
	case !h.synced:
		h.sync()
	default:
		h.heartbeat()
	}
}

// ask notes that the consumer waits; its answer is for nobody when it has gone since.
func (h *hand) ask() func(func()) {
	life := h.life
	h.waiting = true
	return func(take func()) {
		if h.life == life {
			h.waiting = false
			take()
		}
	}
}

// again says what the consumer makes of an error.
func (h *hand) again(code kafka.ErrorCode) {
	switch code {
	case kafka.ErrCoordinatorNotAvailable, kafka.ErrNotCoordinator, kafka.ErrUnreleasedInstanceID:
		return
	case kafka.ErrUnknownMemberID, kafka.ErrFencedMemberEpoch, kafka.ErrGroupIDNotFound, kafka.ErrIllegalGeneration, kafka.ErrRebalanceInProgress:
	default:
		h.failf("%s: %v", h.name, code)
	}
	h.say("%s: %v", h.name, code)
	h.joined, h.synced = false, false
	if h.classic && h.cooperative && code == kafka.ErrRebalanceInProgress {
		return
	}
	h.epoch, h.keeps = 0, nil
	clear(h.owned)
	if h.classic && code == kafka.ErrUnknownMemberID {
		h.id = ""
	}
}

// take has the consumer own what it is given.
func (h *hand) take(got map[int32]bool) {
	for p := range got {
		for _, o := range h.hands {
			if o != h && o.owned[p] && o.counts() {
				h.failf("%s gets %d, which %s has", h.name, p, o.name)
			}
		}
	}
	h.owned = got
	h.say("%s in epoch %d has %v", h.name, h.epoch, slices.Sorted(maps.Keys(got)))
}

// counts says whether the coordinator counts on the consumer as it is.
func (h *hand) counts() bool {
	if g := h.Core.consumer("g"); g != nil {
		m := g.Member(h.id)
		return m != nil && (m.Epoch == h.epoch || m.PreviousEpoch == h.epoch)
	}
	g := h.Core.classic("g")
	return g != nil && g.members[h.id] != nil && g.generation == h.epoch
}

func (h *hand) beat() {
	req := firstBeat("g", h.id)
	req.MemberEpoch, req.InstanceID = h.epoch, h.instance
	for p := range h.owned {
		rt := kmsg.NewConsumerGroupHeartbeatRequestTopic()
		rt.TopicID, rt.Partitions = topicID("t"), []int32{p}
		req.Topics = append(req.Topics, rt)
	}
	answered := h.ask()
	h.Do(h.ConsumerHeartbeat(h.Now, Client{ID: h.name}, req, nil, func(resp *kmsg.ConsumerGroupHeartbeatResponse) {
		answered(func() {
			if resp.ErrorCode != 0 {
				h.again(kafka.ErrorCode(resp.ErrorCode))
				return
			}
			h.epoch = resp.MemberEpoch
			if resp.Assignment == nil {
				return
			}
			got := map[int32]bool{}
			for _, t := range resp.Assignment.Topics {
				for _, p := range t.Partitions {
					got[p] = true
				}
			}
			h.take(got)
		})
	}))
}

func (h *hand) joinClassic() {
	req := kmsg.NewPtrJoinGroupRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.ProtocolType = 9, "g", h.id, h.instance, consumerProtocol
	req.SessionTimeoutMillis, req.RebalanceTimeoutMillis = 10_000, 20_000
	req.Protocols = []kmsg.JoinGroupRequestProtocol{{Name: "range", Metadata: h.subscription()}}
	answered := h.ask()
	h.Do(h.Join(h.Now, Client{ID: h.name}, req, func(resp *kmsg.JoinGroupResponse) {
		answered(func() {
			switch code := kafka.ErrorCode(resp.ErrorCode); code {
			case kafka.ErrNone:
				h.id, h.epoch, h.joined, h.synced, h.assigns = resp.MemberID, resp.Generation, true, false, share(resp.Members)
			case kafka.ErrMemberIDRequired:
				h.id = resp.MemberID
			default:
				h.again(code)
			}
		})
	}))
}

// subscription is what a consumer of the classic protocol says when it joins: a cooperative
// one names what it keeps.
func (h *hand) subscription() []byte {
	if h.keeps != nil {
		h.owned, h.keeps = h.keeps, nil
	}
	if !h.counts() {
		clear(h.owned) // it was silent for too long, and others may have that
	}
	m := kmsg.NewConsumerMemberMetadata()
	m.Version, m.Topics, m.Generation = 2, []string{"t"}, h.epoch
	if len(h.owned) > 0 {
		m.OwnedPartitions = []kmsg.ConsumerMemberMetadataOwnedPartition{{Topic: "t", Partitions: slices.Sorted(maps.Keys(h.owned))}}
	}
	return m.AppendTo(nil)
}

// share gives the partitions to members, one after the other. What a member owns it keeps
// up to its share, and nobody else gets what it has not given back yet.
func share(members []kmsg.JoinGroupResponseMember) []kmsg.SyncGroupRequestGroupAssignment {
	if len(members) == 0 {
		return nil // who asks does not lead
	}
	owners, since := map[int32]int{}, map[int32]int32{}
	for i := range members {
		var m kmsg.ConsumerMemberMetadata
		if m.ReadFrom(members[i].ProtocolMetadata) != nil {
			continue
		}
		for _, t := range m.OwnedPartitions {
			for _, p := range t.Partitions {
				if _, claimed := owners[p]; !claimed || since[p] < m.Generation {
					owners[p], since[p] = i, m.Generation
				}
			}
		}
	}
	shares := make([][]int32, len(members))
	for p := range int32(mixedPartitions) {
		i, owned := owners[p]
		if !owned {
			i = int(p) % len(members)
		}
		if !owned || len(shares[i]) <= mixedPartitions/len(members) {
			shares[i] = append(shares[i], p)
		}
	}
	out := make([]kmsg.SyncGroupRequestGroupAssignment, len(members))
	for i := range members {
		a := kmsg.NewConsumerMemberAssignment()
		a.Topics = []kmsg.ConsumerMemberAssignmentTopic{{Topic: "t", Partitions: shares[i]}}
		out[i].MemberID, out[i].MemberAssignment = members[i].MemberID, a.AppendTo(nil)
	}
	return out
}

func (h *hand) sync() {
	req := kmsg.NewPtrSyncGroupRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.Generation, req.GroupAssignment = 5, "g", h.id, h.instance, h.epoch, h.assigns
	answered := h.ask()
	h.Do(h.Sync(h.Now, req, func(resp *kmsg.SyncGroupResponse) {
		answered(func() {
			if resp.ErrorCode != 0 {
				h.again(kafka.ErrorCode(resp.ErrorCode))
				return
			}
			h.synced = true
			got := map[int32]bool{}
			a := kmsg.NewConsumerMemberAssignment()
			if err := a.ReadFrom(resp.MemberAssignment); err == nil {
				for _, t := range a.Topics {
					for _, p := range t.Partitions {
						got[p] = true
					}
				}
			}
			if !h.cooperative {
				h.take(got)
				return
			}
			all := maps.Clone(h.owned)
			maps.Copy(all, got)
			h.take(all)
			if len(all) > len(got) {
				h.keeps, h.joined = got, false
			}
		})
	}))
}

func (h *hand) heartbeat() {
	req := kmsg.NewPtrHeartbeatRequest()
	req.Version, req.Group, req.MemberID, req.InstanceID, req.Generation = 4, "g", h.id, h.instance, h.epoch
	if code := h.Core.Heartbeat(h.Now, req); code != kafka.ErrNone {
		h.again(code)
	}
}
