package groups

import (
	"cmp"
	"errors"
	"strings"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/services/console/backend"
)

// maxPartitions bounds the partitions in a description and in a reset.
const maxPartitions = 10000

// Group describes a group.
type Group struct {
	backend.Partial
	LagBound
	ID          string   `json:"id"`
	Type        string   `json:"type"`
	Protocol    string   `json:"protocol"`
	State       string   `json:"state"`
	Assignor    string   `json:"assignor"`
	Epoch       int32    `json:"epoch"`
	Coordinator int32    `json:"coordinator"` // -1 if unknown
	Lag         *int64   `json:"lag"`
	Members     []Member `json:"members"`
	// Partitions holds those with the most lag if PartitionCount is above the limit.
	Partitions     []Partition `json:"partitions"`
	PartitionCount int         `json:"partitionCount"`
	Topics         []string    `json:"topics"`
	History        Series      `json:"history"`
	Findings       []Finding   `json:"findings"`
	// PermittedOnly is set if the group may read other topics, which the user may not describe.
	PermittedOnly bool `json:"permittedOnly"`
	// Basis is for the deletion of the group, and TopicBases for that of its offsets of a topic.
	Basis      backend.Basis            `json:"basis"`
	TopicBases map[string]backend.Basis `json:"topicBases"`

	missingTopics []string // of a streams group's topology
	blocker       *Blocker
}

// Member is a member of a group.
type Member struct {
	ID         string             `json:"id"`
	InstanceID string             `json:"instanceId"`
	ClientID   string             `json:"clientId"`
	Host       string             `json:"host"`
	Assignment map[string][]int32 `json:"assignment"`
	Lag        int64              `json:"lag"`
	// LagIncomplete is set if Lag is a lower bound.
	LagIncomplete bool `json:"lagIncomplete"`
	// Revoking counts the partitions that the member still has to give up (consumer and streams groups).
	Revoking int `json:"revoking"`
	// Tasks is set in a streams group.
	Tasks *Tasks `json:"tasks,omitempty"`
}

// Partition is the position of a group in a partition. An unknown offset is null.
// In a share group, Committed is the start offset, and no single member owns the partition.
type Partition struct {
	Topic      string `json:"topic"`
	Partition  int32  `json:"partition"`
	Committed  *int64 `json:"committed"`
	Start      *int64 `json:"start"`
	LastStable *int64 `json:"lastStable"`
	End        *int64 `json:"end"`
	Lag        *int64 `json:"lag"`
	Member     int    `json:"member"` // an index into Members, or -1
	Leaderless bool   `json:"leaderless"`
	// LagUnknown is set if Lag is null although the partition may hold unread records.
	LagUnknown bool `json:"lagUnknown"`
	// Blocked is set if the group has read up to an open transaction.
	Blocked bool `json:"blocked"`
	// Consumers counts the members of a share group that are assigned the partition.
	Consumers int `json:"consumers,omitempty"`
	// Problem says why the coordinator of a share group could not describe the partition.
	Problem string `json:"problem,omitempty"`

	next      *int64 // the first offset from Committed on that may hold a record; nil in a share group
	beyondEnd bool   // Committed is past End
	heldUp    bool   // it has been Blocked by the same transaction for heldUpAfter
}

// groupDescription describes a group of any type.
type groupDescription struct {
	client.GroupDescription
	// Only a streams group has these.
	tasks         map[string]*Tasks // by member id
	missingTopics []string
}

func description(r *backend.Request, leaders map[client.TopicPartition]int32) (groupDescription, error) {
	g, err := groupadmin.Describe(r.Context(), r.Admin, r.Conn, r.Query("group"), leaders)
	if g.Streams != nil {
		return streamsDescription(*g.Streams, leaders), err
	}
	return groupDescription{GroupDescription: g.GroupDescription}, err
}

func describe(r *backend.Request) (any, error) {
	leaders, err := leaders(r)
	if err != nil {
		return nil, err
	}
	d, err := description(r, leaders)
	if err != nil {
		return nil, err
	}
	g := Group{ID: d.GroupID, Type: d.Type, Protocol: d.Protocol, State: d.State, Assignor: d.Assignor, Epoch: d.Epoch,
		Coordinator: d.Coordinator, Partitions: []Partition{}, missingTopics: d.missingTopics}
	addOffsets := g.addCommittedOffsets
	if d.Type == shareType {
		addOffsets = g.addShareOffsets
	}
	p, known, err := addOffsets(r, d, leaders)
	if err != nil {
		return nil, err
	}
	var stuck time.Duration
	h := backend.State[history](r.Session)
	if known {
		h.reserve(g.ID)
		stuck = h.record(g.ID, time.Now(), p)
		g.Lag = &p.lag
	}
	if stuck > 0 && coordinatorsReport(r).clears(g.ID, g.State) {
		stuck = 0
	}
	g.History = h.series(g.ID)
	backend.State[transactionWatch](r.Session).markHeldUp(g.Partitions, time.Now())
	g.PermittedOnly = mayHideTopics(r)
	g.blocker = findBlocker(r, g.Partitions)
	g.Findings = findings(g, stuck)
	g.PartitionCount = len(g.Partitions)
	if g.PartitionCount > maxPartitions {
		sorting.SortStableFunc(g.Partitions, func(a, b Partition) int {
			return cmp.Or(compareFlags(b.LagUnknown, a.LagUnknown), cmp.Compare(ptr.Value(b.Lag), ptr.Value(a.Lag)))
		})
		g.Partitions = g.Partitions[:maxPartitions]
	}
	return g, nil
}

// addCommittedOffsets fills in the members and partitions of a group that commits offsets, and returns their sum.
func (g *Group) addCommittedOffsets(r *backend.Request, d groupDescription, leaders map[client.TopicPartition]int32) (sum progress, known bool, err error) {
	committed, err := r.Admin.ListConsumerGroupOffsets(r.Context(), d.GroupID)
	if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return progress{}, false, err
	}
	g.setBases(committed)
	g.Topics = topicsOf(committed, d.Members)
	owners := map[client.TopicPartition]int{}
	for p := range committed {
		owners[p] = -1
	}
	g.Members = membersOf(d, owners)
	partitions := adminops.SortedPartitions(owners)
	starts, stable, ends := logBounds(r, adminops.WithLeader(partitions, leaders))
	l := logs{leaders: leaders, starts: starts, ends: ends, gaps: restoredGaps(r)}
	l.reportMissingEnds(&g.Partial, partitions)
	g.LagBound = l.lagBound(committed, d.Members)
	records := recordFinder{session: r.Session, leaders: leaders}
	next := records.next(r.Context(), map[string]standing{g.ID: {committed: committed, members: len(d.Members) > 0}}, ends)[g.ID]
	for _, p := range partitions {
		row := Partition{Topic: p.Topic, Partition: p.Partition, Member: owners[p], Leaderless: leaders[p] < 0,
			Start: backend.Optional(starts, p), LastStable: backend.Optional(stable, p), End: backend.Optional(ends, p), next: backend.Optional(next, p)}
		if c, ok := committed[p]; ok {
			row.Committed = &c.Offset
			row.beyondEnd = l.isBeyondEnd(p, c.Offset)
			row.LagUnknown = l.lacksEnd(p) || row.beyondEnd
			if row.End != nil && !row.beyondEnd {
				row.Lag = new(l.gaps.Count(p, c.Offset, *row.End))
			}
		} else {
			row.LagUnknown = l.mayHoldRecords(p)
		}
		row.Blocked = waitsForTransaction(row)
		if row.Member >= 0 {
			owner := &g.Members[row.Member]
			owner.Lag += ptr.Value(row.Lag)
			owner.LagIncomplete = owner.LagIncomplete || row.LagUnknown
		}
		g.Partitions = append(g.Partitions, row)
	}
	sum, known = progressOf(committed, ends, leaders, l.gaps)
	sum.active = owesProgress(d.Members, next, ends)
	return sum, known, nil
}

// logBounds reads the last stable offsets after the ends, so that only an open transaction, and
// not a concurrent write, puts one below its end.
func logBounds(r *backend.Request, partitions []client.TopicPartition) (starts, stable, ends offsetMap) {
	var reading sync.WaitGroup
	reading.Go(func() { starts = availableOffsets(r.Context(), r.Admin, client.EarliestOffset, partitions) })
	ends = availableOffsets(r.Context(), r.Admin, client.LatestOffset, partitions)
	stable = availableOffsets(r.Context(), r.Admin, client.LatestOffset.ReadCommitted(), partitions)
	reading.Wait()
	return starts, stable, ends
}

// membersOf returns the members, sorted, and enters the index of each partition's owner.
func membersOf(d groupDescription, owners map[client.TopicPartition]int) []Member {
	sorting.SortFunc(d.Members, func(a, b client.MemberDescription) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.MemberID, b.MemberID))
	})
	members := make([]Member, len(d.Members))
	for i, m := range d.Members {
		members[i] = Member{ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: strings.TrimPrefix(m.Host, "/"), Assignment: map[string][]int32{}}
		members[i].Tasks = d.tasks[m.MemberID]
		keeps := map[client.TopicPartition]bool{}
		for _, p := range m.TargetAssignment {
			keeps[p] = true
		}
		for _, p := range m.Assignment {
			owners[p] = i
			members[i].Assignment[p.Topic] = append(members[i].Assignment[p.Topic], p.Partition)
			if (d.Type == "Consumer" || d.Type == streamsType) && !keeps[p] {
				members[i].Revoking++
			}
		}
	}
	return members
}
