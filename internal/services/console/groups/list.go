package groups

import (
	"cmp"
	"context"
	"slices"
	"strings"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/base/ptr"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

const (
	// maxDetailedGroups is the largest number of groups for which the list reads the members and the lag
	// of every group. In a cluster with more groups, it reads them only for the requested page.
	maxDetailedGroups = 5000
	// maxListedTopics bounds the topic names in a row.
	maxListedTopics = 3
	// maxParallel bounds the share groups, and the streams groups, that are read at the same time.
	maxParallel = 16
	listMaxAge  = time.Second
)

// Row is a group in the list.
type Row struct {
	LagBound
	ID         string   `json:"id"`
	Type       string   `json:"type"`
	Protocol   string   `json:"protocol"`
	State      string   `json:"state"`
	Members    *int     `json:"members"` // null if unknown, like Lag
	Lag        *int64   `json:"lag"`
	Stuck      bool     `json:"stuck"`
	Topics     []string `json:"topics"` // the first few
	TopicCount int      `json:"topicCount"`
}

// List is a page of groups, with figures of all.
type List struct {
	backend.Partial
	Rows   []Row          `json:"rows"`
	Total  int            `json:"total"` // of those that match
	States map[string]int `json:"states"`
	Stuck  int            `json:"stuck"`
	Lag    int64          `json:"lag"`
	// PageOnly is set if there are too many groups to know the members and the lag of all.
	PageOnly bool `json:"pageOnly"`
	// GroupsMissing is set if some groups could not be listed. All figures are lower bounds then.
	GroupsMissing bool `json:"groupsMissing"`
	// LagIncomplete is set if Lag and Stuck are lower bounds.
	LagIncomplete bool `json:"lagIncomplete"`
	// PermittedOnly is set if the groups may read other topics, which the user may not describe.
	PermittedOnly bool `json:"permittedOnly"`
	// StuckGap says why some groups count as stuck only once the session has watched them for a minute.
	StuckGap string `json:"stuckGap"`
}

// snapshot holds all groups, sorted by id. It is shared by requests and immutable.
type snapshot struct {
	rows    []Row
	missing backend.Partial
	// groupsMissing is set if a broker has not listed its groups.
	groupsMissing bool
}

// list takes the parameters q (part of an id or a topic), topic, state, stuck, sort, desc, offset and limit.
func list(r *backend.Request) (any, error) {
	metadata, err := backend.Metadata(r)
	if err != nil {
		return nil, err
	}
	leaders := adminops.LeadersOf(metadata.Topics...)
	gr := groupReader{admin: r.Admin, conn: r.Conn, leaders: leaders, history: backend.State[history](r.Session), reported: coordinatorsReport(r),
		gaps: restoredGaps(r), records: recordFinder{session: r.Session, leaders: leaders}}
	all, err := backend.Cached(r, "groups", listMaxAge, gr.snapshot)
	if err != nil {
		return nil, err
	}
	out := List{States: map[string]int{}, PageOnly: len(all.rows) > maxDetailedGroups, StuckGap: gr.reported.gap,
		PermittedOnly: mayHideTopics(r),
		Unknown:       slices.Clone(all.missing.Unknown)}
	out.GroupsMissing = out.LacksCoordinators(metadata, kafka.ConsumerOffsetsTopic, "groups") || all.groupsMissing
	out.LagIncomplete = out.GroupsMissing
	var rows []Row
	for _, row := range all.rows {
		out.count(row)
		if row.matches(strings.ToLower(r.Query("q")), r.Query("topic"), r.Query("state")) && (row.Stuck || !r.Flag("stuck")) {
			rows = append(rows, row)
		}
	}
	sortRows(rows, r.Query("sort"))
	if r.Flag("desc") {
		slices.Reverse(rows)
	}
	page, err := backend.Page(r, rows)
	if err != nil {
		return nil, err
	}
	out.Rows = page.Rows
	out.Total = page.Total
	if out.PageOnly {
		gr.fillDetails(r.Context(), out.Rows, &out.Partial)
	}
	for i, row := range out.Rows {
		out.Rows[i].Topics = row.Topics[:min(len(row.Topics), maxListedTopics)]
	}
	return out, nil
}

func (l *List) count(row Row) {
	l.States[row.State]++
	l.Lag += row.MinLag
	l.LagIncomplete = l.LagIncomplete || row.LagIncomplete
	if row.Stuck {
		l.Stuck++
	}
}

func (row Row) matches(text, topic, state string) bool {
	contains := func(name string) bool { return strings.Contains(strings.ToLower(name), text) }
	return (state == "" || state == row.State) && (topic == "" || slices.Contains(row.Topics, topic)) &&
		(contains(row.ID) || slices.ContainsFunc(row.Topics, contains))
}

func sortRows(rows []Row, key string) {
	sorting.SortStableFunc(rows, func(a, b Row) int {
		switch key {
		case "state":
			return cmp.Compare(a.State, b.State)
		case "type":
			return cmp.Compare(a.Type, b.Type)
		case "members":
			return cmp.Compare(ptr.Value(a.Members), ptr.Value(b.Members))
		case "lag":
			return compareLags(a, b)
		}
		return 0
	})
}

// groupReader reads the rows of the list of groups. However many classic and consumer groups there are,
// it sends a constant number of requests to each broker. Each share group and streams group takes
// requests of its own.
type groupReader struct {
	admin    *client.Admin
	conn     *adminconn.Conn
	leaders  map[client.TopicPartition]int32
	gaps     adminops.Gaps
	history  *history
	reported stuckReport
	records  recordFinder
}

func (gr groupReader) snapshot(ctx context.Context) (snapshot, error) {
	limited, cancel := context.WithTimeout(ctx, 2*stepTimeout)
	defer cancel()
	listed, err := gr.admin.ListGroups(limited, client.GroupFilter{})
	if err != nil && len(listed) == 0 {
		return snapshot{}, err
	}
	sorting.SortFunc(listed, func(a, b client.GroupListing) int { return cmp.Compare(a.GroupID, b.GroupID) })
	all := snapshot{rows: make([]Row, len(listed)), groupsMissing: err != nil}
	if err != nil {
		all.missing.Lacks("the groups of some brokers", adminops.ErrorOtherThan(err))
	}
	for i, g := range listed {
		all.rows[i] = Row{ID: g.GroupID, Type: cmp.Or(g.Type, "Classic"), Protocol: g.Protocol, State: g.State, Topics: []string{}}
	}
	if len(listed) <= maxDetailedGroups {
		gr.fillDetails(ctx, all.rows, &all.missing)
	}
	return all, nil
}

// fillDetails fills in the members, topics and lag of the rows. A failure for one group does not stop it:
// it fills in what it can, and records the rest in missing.
func (gr groupReader) fillDetails(ctx context.Context, rows []Row, missing *backend.Partial) {
	var shares, others []*Row
	for i := range rows {
		row := &rows[i]
		if row.State == "Empty" {
			row.Members = new(0)
		}
		if row.Type == shareType {
			shares = append(shares, row)
		} else {
			others = append(others, row)
		}
	}
	limited, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	failures := make([]error, len(shares))
	var reading sync.WaitGroup
	reading.Go(func() {
		workers.Each(len(shares), maxParallel, func(i int) { failures[i] = gr.fillShareGroup(limited, shares[i]) })
	})
	gr.fillCommittingGroups(ctx, others, missing)
	reading.Wait()
	if err := cmp.Or(failures...); err != nil {
		missing.Lacks("some share groups", err)
	}
}

// unexpected returns the first failure that deserves a warning. A group may just have been deleted.
func unexpected(failures ...error) error {
	for _, err := range failures {
		if err := adminops.ErrorOtherThan(err, client.ErrUnknownGroup, client.ErrGroupAuthorization); err != nil {
			return err
		}
	}
	return nil
}

func (gr groupReader) fillShareGroup(ctx context.Context, row *Row) error {
	var d groupDescription
	var describeErr error
	if row.State != "Empty" {
		d, describeErr = describeShareGroup(ctx, gr.conn, row.ID)
		if describeErr == nil {
			row.State = d.State
			row.Members = new(len(d.Members))
		}
	}
	offsets, err := groupadmin.DescribeShareOffsets(ctx, gr.conn, row.ID)
	excludeGaps(ctx, gr.admin, gr.gaps, offsets)
	row.LagBound = shareLagBound(offsets)
	row.LagIncomplete = row.LagIncomplete || adminops.ErrorOtherThan(err, client.ErrUnknownGroup) != nil
	row.Topics = topicsOf(groupadmin.StartOffsets(offsets), d.Members)
	row.TopicCount = len(row.Topics)
	if p, known := shareProgress(offsets); known {
		gr.history.record(row.ID, time.Now(), p)
		row.Lag = &p.lag
	}
	return unexpected(describeErr, err)
}

// describeOccupied describes those classic, consumer and streams groups that have members.
func (gr groupReader) describeOccupied(ctx context.Context, rows []*Row) (map[string]client.GroupDescription, error) {
	var consumers, streams []string
	for _, row := range rows {
		switch {
		case row.State == "Empty":
		case row.Type == streamsType:
			streams = append(streams, row.ID)
		default:
			consumers = append(consumers, row.ID)
		}
	}
	found := make([]groupDescription, len(streams))
	failures := make([]error, len(streams))
	var reading sync.WaitGroup
	reading.Go(func() {
		workers.Each(len(streams), maxParallel, func(i int) { found[i], failures[i] = describeStreamsGroup(ctx, gr.conn, streams[i], gr.leaders) })
	})
	described, err := gr.admin.DescribeConsumerGroups(ctx, consumers...)
	reading.Wait()
	if described == nil {
		described = map[string]client.GroupDescription{}
	}
	for i, d := range found {
		if failures[i] == nil {
			described[d.GroupID] = d.GroupDescription
		}
	}
	return described, cmp.Or(unexpected(err), unexpected(failures...))
}

// fillCommittingGroups does the work of fillDetails for the groups that commit offsets, which are all but
// share groups.
func (gr groupReader) fillCommittingGroups(ctx context.Context, rows []*Row, missing *backend.Partial) {
	var ids []string
	for _, row := range rows {
		ids = append(ids, row.ID)
	}
	limited, cancel := context.WithTimeout(ctx, stepTimeout)
	defer cancel()
	var described map[string]client.GroupDescription
	var describeErr error
	var describing sync.WaitGroup
	describing.Go(func() { described, describeErr = gr.describeOccupied(limited, rows) })
	committed, err := gr.admin.ListOffsetsOfGroups(limited, ids...)
	describing.Wait()
	if describeErr != nil {
		missing.Lacks("the members of some groups", describeErr)
	}
	if err := unexpected(err); err != nil {
		missing.Lacks("the offsets of some groups", err)
	}
	failed := adminops.ErrorOtherThan(err, client.ErrUnknownGroup) != nil
	l := gr.readLogs(ctx, committed, described, missing)
	occupied := map[string]standing{}
	for id, d := range described {
		if len(d.Members) > 0 {
			occupied[id] = standing{committed: committed[id], members: true}
		}
	}
	next := gr.records.next(ctx, occupied, l.ends)
	now := time.Now()
	for _, row := range rows {
		d, ok := described[row.ID]
		if ok {
			row.State = d.State
			row.Members = new(len(d.Members))
		}
		row.Topics = topicsOf(committed[row.ID], d.Members)
		row.TopicCount = len(row.Topics)
		if _, read := committed[row.ID]; failed && !read {
			row.LagIncomplete = true
			continue
		}
		row.LagBound = l.lagBound(committed[row.ID], d.Members)
		if p, known := progressOf(committed[row.ID], l.ends, gr.leaders, gr.gaps); known {
			p.active = owesProgress(d.Members, next[row.ID], l.ends)
			row.Stuck = gr.history.record(row.ID, now, p) > 0 && !gr.reported.clears(row.ID, row.State)
			row.Lag = &p.lag
		}
		row.Stuck = row.Stuck || gr.reported.confirms(row.ID, d.Members, committed[row.ID])
	}
}

// readLogs reads the ends of the groups' partitions, and the starts of those that lack a committed offset.
func (gr groupReader) readLogs(ctx context.Context, committed map[string]client.Offsets, described map[string]client.GroupDescription, missing *backend.Partial) logs {
	all := map[client.TopicPartition]bool{}
	uncommitted := map[client.TopicPartition]bool{}
	for _, offsets := range committed {
		for p := range offsets {
			all[p] = true
		}
	}
	for id, d := range described {
		for _, p := range withoutCommit(committed[id], d.Members) {
			all[p] = true
			uncommitted[p] = true
		}
	}
	l := logs{leaders: gr.leaders, gaps: gr.gaps}
	var reading sync.WaitGroup
	reading.Go(func() {
		l.starts = availableOffsets(ctx, gr.admin, client.EarliestOffset, adminops.WithLeader(adminops.SortedPartitions(uncommitted), gr.leaders))
	})
	partitions := adminops.SortedPartitions(all)
	l.ends = availableOffsets(ctx, gr.admin, client.LatestOffset, adminops.WithLeader(partitions, gr.leaders))
	reading.Wait()
	l.reportMissingEnds(missing, partitions)
	return l
}

func topicsOf(committed client.Offsets, members []client.MemberDescription) []string {
	topics := []string{}
	for p := range committed {
		topics = append(topics, p.Topic)
	}
	for _, m := range members {
		for _, p := range m.Assignment {
			topics = append(topics, p.Topic)
		}
	}
	sorting.Sort(topics)
	return slices.Clone(slices.Compact(topics))
}
