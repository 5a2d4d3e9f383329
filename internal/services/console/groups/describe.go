package groups

import (
	"cmp"
	"errors"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// maxPartitions bounds the partitions in a description and in a reset.
const maxPartitions = 10000

// Group describes a group.
type Group struct {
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
}

// Member is a member of a group.
type Member struct {
	ID         string             `json:"id"`
	InstanceID string             `json:"instanceId"`
	ClientID   string             `json:"clientId"`
	Host       string             `json:"host"`
	Assignment map[string][]int32 `json:"assignment"`
	Lag        int64              `json:"lag"`
	// Revoking counts the partitions that the member still has to give up (consumer protocol).
	Revoking int `json:"revoking"`
}

// Partition is the position of a group in a partition. An unknown offset is null.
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
}

// description also finds the groups that only ListGroups knows: share and streams groups.
func description(r *backend.Request) (client.GroupDescription, error) {
	id := r.Query("group")
	described, err := r.Admin.DescribeConsumerGroups(r.Context(), id)
	if d := described[id]; !errors.Is(err, client.ErrUnknownGroup) && d.State != "Dead" {
		return d, err
	}
	listed, err := r.Admin.ListGroups(r.Context())
	if i := slices.IndexFunc(listed, func(g client.GroupListing) bool { return g.GroupID == id }); i >= 0 {
		return client.GroupDescription{GroupID: id, Type: listed[i].Type, Protocol: listed[i].Protocol, State: listed[i].State, Coordinator: -1}, nil
	}
	return client.GroupDescription{}, cmp.Or[error](err, httpd.Errorf(404, "There is no group %q. It was deleted, or its offsets have expired.", id))
}

func describe(r *backend.Request) (any, error) {
	d, err := description(r)
	if err != nil {
		return nil, err
	}
	committed, err := r.Admin.ListConsumerGroupOffsets(r.Context(), d.GroupID)
	if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
		return nil, err
	}
	leaders, err := leaders(r)
	if err != nil {
		return nil, err
	}
	g := Group{ID: d.GroupID, Type: d.Type, Protocol: d.Protocol, State: d.State, Assignor: d.Assignor, Epoch: d.Epoch,
		Coordinator: d.Coordinator, Topics: topicsOf(committed, d.Members), Partitions: []Partition{}}
	owners := map[client.TopicPartition]int{}
	for p := range committed {
		owners[p] = -1
	}
	g.Members = membersOf(d, owners)
	partitions := adminops.SortedPartitions(owners)
	starts, stable, ends := logBounds(r, withLeader(partitions, leaders))
	for _, p := range partitions {
		row := Partition{Topic: p.Topic, Partition: p.Partition, Member: owners[p], Leaderless: leaders[p] < 0,
			Start: backend.Optional(starts, p), LastStable: backend.Optional(stable, p), End: backend.Optional(ends, p)}
		if c, ok := committed[p]; ok {
			row.Committed = &c.Offset
			if row.End != nil {
				row.Lag = new(max(0, *row.End-c.Offset))
			}
		}
		if row.Member >= 0 {
			g.Members[row.Member].Lag += ptr.Value(row.Lag)
		}
		g.Partitions = append(g.Partitions, row)
	}
	var stuck time.Duration
	h := backend.State[history](r.Session)
	if p, known := progressOf(committed, ends, leaders); known {
		h.reserve(g.ID)
		p.active = owesProgress(d.Members, committed, ends)
		stuck = h.record(g.ID, time.Now(), p)
		g.Lag = &p.lag
	}
	g.History = h.series(g.ID)
	g.Findings = findings(g, stuck)
	g.PartitionCount = len(g.Partitions)
	if g.PartitionCount > maxPartitions {
		slices.SortStableFunc(g.Partitions, func(a, b Partition) int { return cmp.Compare(ptr.Value(b.Lag), ptr.Value(a.Lag)) })
		g.Partitions = g.Partitions[:maxPartitions]
	}
	return g, nil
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
func membersOf(d client.GroupDescription, owners map[client.TopicPartition]int) []Member {
	slices.SortFunc(d.Members, func(a, b client.MemberDescription) int {
		return cmp.Or(cmp.Compare(a.ClientID, b.ClientID), cmp.Compare(a.MemberID, b.MemberID))
	})
	members := make([]Member, len(d.Members))
	for i, m := range d.Members {
		members[i] = Member{ID: m.MemberID, InstanceID: m.InstanceID, ClientID: m.ClientID, Host: strings.TrimPrefix(m.Host, "/"), Assignment: map[string][]int32{}}
		keeps := map[client.TopicPartition]bool{}
		for _, p := range m.TargetAssignment {
			keeps[p] = true
		}
		for _, p := range m.Assignment {
			owners[p] = i
			members[i].Assignment[p.Topic] = append(members[i].Assignment[p.Topic], p.Partition)
			if d.Type == "Consumer" && !keeps[p] {
				members[i].Revoking++
			}
		}
	}
	return members
}
