package backups

import (
	"cmp"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"time"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// minGap is the shortest time without a restore point that is listed. It leaves out a slow round,
// and the pauses of "cluster backup --every 1m".
const minGap = 2 * time.Minute

func pointsCommand() command {
	return command{
		name: "restore-points",
		about: "Usage: barnabas cluster restore-points --from URL-OR-FILE [--since TIME] [--until TIME]\n\n" +
			"Prints the range of a backup's restore points, the times without one, the incomplete ones, the\n" +
			"offsets that were never copied, and the deleted topics that can be restored.\n" +
			"With --since or --until it lists single points. It needs no cluster.",
		reach: onlyBackup,
		options: []options.Option{
			{Name: "since", Argument: options.Required, Value: "time", Help: "List the points from this time on, such as 2027-01-02T08:00:00Z, or 90m for 90 minutes ago. A time without a zone is local."},
			{Name: "until", Argument: options.Required, Value: "time", Help: "List the points up to this time."},
		},
		prepare: preparePoints,
	}
}

func preparePoints(set *options.Set) (func(*session) (int, error), error) {
	bounds := map[string]time.Time{"since": {}, "until": time.Date(9999, time.January, 1, 0, 0, 0, 0, time.UTC)}
	now := time.Now()
	for _, name := range []string{"since", "until"} {
		if !set.Has(name) {
			continue
		}
		t, err := tool.ParseTime(set.Get(name), now)
		if err != nil {
			return nil, fmt.Errorf("--%s: %w", name, err)
		}
		bounds[name] = t
	}
	if bounds["until"].Before(bounds["since"]) {
		return nil, errors.New("--until is before --since")
	}
	return func(s *session) (int, error) {
		l := newListing(s.store.location)
		if set.HasAny("since", "until") {
			l.Points = []point{}
		}
		if err := l.read(s, bounds["since"], bounds["until"]); err != nil {
			return 0, fmt.Errorf("%s: %w", s.store.location, err)
		}
		if s.asJSON {
			return 0, tool.PrintJSON(s.IO, l)
		}
		l.print(s)
		return 0, nil
	}, nil
}

// listing is the restore points of a time range. Its size follows their number only if Points is set.
type listing struct {
	Store     string `json:"store"`
	ClusterID string `json:"clusterId"`
	// Count, Oldest and Newest cover the journal and the Generations of 0.3.
	Count      int64          `json:"count"`
	Oldest     point          `json:"oldest,omitzero"`
	Newest     point          `json:"newest,omitzero"`
	Gaps       []stretch      `json:"gaps"`
	Incomplete []stretch      `json:"incomplete"`
	Deleted    []deletedTopic `json:"deletedTopics"`
	Lost       []lostRange    `json:"lostRanges"`
	// Unreadable has the errors of the generations that are not listed.
	Generations []point  `json:"generations"`
	Unreadable  []string `json:"unreadable,omitempty"`
	// Points is nil unless the single points are wanted.
	Points []point `json:"points,omitzero"`
}

// point is a restore point. Its time selects it in a restore.
type point struct {
	Number int64     `json:"number"`
	Time   time.Time `json:"time"`
	Lacks  []string  `json:"lacks,omitempty"`
	Notes  []string  `json:"notes,omitempty"`
}

func (p point) String() string { return fmt.Sprintf("%d of %s", p.Number, formatTime(p.Time)) }

// stretch is the points on both sides of a gap, or the first and the last of consecutive incomplete ones.
type stretch struct {
	From point `json:"from"`
	To   point `json:"to"`
}

func (s stretch) length() time.Duration { return s.To.Time.Sub(s.From.Time) }

type deletedTopic struct {
	Name      string    `json:"name"`
	ID        state.ID  `json:"id"`
	LastPoint int64     `json:"lastPoint"`
	Noticed   time.Time `json:"noticed"`
}

func newListing(store string) *listing {
	return &listing{Store: store, Gaps: []stretch{}, Incomplete: []stretch{}, Deleted: []deletedTopic{}, Lost: []lostRange{}, Generations: []point{}}
}

// add takes the points in their order.
func (l *listing) add(p point) {
	previous := l.Newest
	if l.Count == 0 {
		l.Oldest = p
	} else if gap := (stretch{From: previous, To: p}); gap.length() >= minGap {
		l.Gaps = append(l.Gaps, gap)
	}
	switch {
	case len(p.Lacks) == 0:
	case len(previous.Lacks) > 0:
		l.Incomplete[len(l.Incomplete)-1].To = p
	default:
		l.Incomplete = append(l.Incomplete, stretch{From: p, To: p})
	}
	if l.Points != nil {
		l.Points = append(l.Points, p)
	}
	// 0.3 can have written generations after the journal's points.
	if !p.Time.Before(previous.Time) {
		l.Newest = p
	}
	l.Count++
}

func (l *listing) read(s *session, since, until time.Time) error {
	s.Progressf("reading the backup")
	if err := inspect.Reach(s.Context, s.store.Bucket); err != nil {
		return err
	}
	numbers, err := generation.List(s.Context, s.store.Bucket)
	if err != nil {
		return err
	}
	for _, number := range slices.Backward(numbers) {
		if err := l.readGeneration(s, number, since, until); err != nil {
			return err
		}
	}
	err = l.readJournal(s, since, until)
	if errors.Is(err, journal.ErrNoBackup) && len(numbers) > 0 {
		return nil
	}
	return err
}

func (l *listing) readGeneration(s *session, number int64, since, until time.Time) error {
	x, err := generation.Read(s.Context, s.store.Bucket, number)
	if inspect.IsUnusable(err) {
		l.Unreadable = append(l.Unreadable, fmt.Sprintf("generation %d: %v", number, err))
		return nil
	}
	if err != nil {
		return err
	}
	l.ClusterID = x.ClusterID
	if !x.Time.Before(since) && !x.Time.After(until) {
		p := point{Number: number, Time: x.Time.UTC(), Lacks: x.Lacks}
		l.Generations = append(l.Generations, p)
		l.add(p)
	}
	return nil
}

func (l *listing) readJournal(s *session, since, until time.Time) error {
	r, err := journal.Open(s.Context, s.store.journal())
	if err != nil {
		return err
	}
	for h, err := range r.Headers(s.Context, since, until) {
		if err != nil {
			return err
		}
		l.add(point{Number: h.Number, Time: h.Ended.UTC(), Lacks: h.Lacks, Notes: h.Notes})
		if l.Count%1000 == 0 {
			s.Progressf("reading the restore points of %s", h.Ended.UTC().Format(time.DateOnly))
		}
	}
	oldest, err := r.Oldest(s.Context)
	if err != nil {
		return err
	}
	newest := r.Newest()
	l.ClusterID = newest.Cluster.ID
	l.Lost = slices.DeleteFunc(lostRangesOf(newest), func(r lostRange) bool { return r.Noticed.Before(since) || r.Since.After(until) })
	for id, d := range newest.Deleted {
		if d.LastPoint >= oldest.Number && !d.Noticed.Before(since) && !d.Noticed.After(until) {
			l.Deleted = append(l.Deleted, deletedTopic{Name: d.Name, ID: id, LastPoint: d.LastPoint, Noticed: d.Noticed.UTC()})
		}
	}
	sorting.SortFunc(l.Deleted, func(a, b deletedTopic) int { return cmp.Or(a.Noticed.Compare(b.Noticed), cmp.Compare(a.Name, b.Name)) })
	return nil
}

func (l *listing) print(s *session) {
	s.Printf("%s has %s of cluster %s", l.Store, phrase.Counted(l.Count, "restore point"), tool.Printable(l.ClusterID))
	if l.Points != nil {
		s.Printf(" in that time")
	}
	s.Printf(".\n")
	if l.Count > 0 {
		s.Printf("Oldest: %s\nNewest: %s, %s\n", l.Oldest, l.Newest, describeAge(l.Newest.Time, time.Now()))
	}
	printLines(s, "Warning: cannot read ", l.Unreadable)
	printSection(s, "Generations of release 0.3", []string{"POINT", "TIME", "STATE"}, l.Generations, pointRow)
	printSection(s, "Deleted topics, which a restore with --topic brings back", []string{"TOPIC", "DELETION NOTICED", "LAST POINT"}, l.Deleted,
		func(d deletedTopic) []string {
			return []string{tool.Printable(d.Name), formatTime(d.Noticed), strconv.FormatInt(d.LastPoint, 10)}
		})
	printLostRanges(s, l.Lost)
	if l.Points != nil {
		printRows(s, "Restore points", []string{"POINT", "TIME", "STATE"}, l.Points, pointRow)
		return
	}
	// The longest gaps come last, so that printSection keeps them.
	gaps := sorting.SortedStableFunc(slices.Values(l.Gaps), func(a, b stretch) int { return cmp.Compare(a.length(), b.length()) })
	printSection(s, "Times without a point, when nothing changed or the backup was down", []string{"AFTER", "BEFORE", "LENGTH"}, gaps,
		func(g stretch) []string {
			return []string{g.From.String(), g.To.String(), g.length().Round(time.Second).String()}
		})
	printSection(s, "Incomplete points", []string{"FIRST", "LAST", "THE FIRST LACKS"}, l.Incomplete,
		func(i stretch) []string { return []string{i.From.String(), i.To.String(), firstAndCount(i.From.Lacks)} })
	s.Printf("\nTo list single points, add --since or --until.\n")
}

func pointRow(p point) []string {
	text := "complete"
	if len(p.Lacks) > 0 {
		text = "lacks " + firstAndCount(p.Lacks)
	}
	if len(p.Notes) > 0 {
		text += "; " + firstAndCount(p.Notes)
	}
	return []string{strconv.FormatInt(p.Number, 10), formatTime(p.Time), text}
}

func firstAndCount(texts []string) string {
	if len(texts) == 1 {
		return tool.Printable(texts[0])
	}
	return fmt.Sprintf("%s (and %d more)", tool.Printable(texts[0]), len(texts)-1)
}

// printSection is printRows for the last maxListed items.
func printSection[T any](s *session, title string, header []string, items []T, row func(T) []string) {
	omitted := max(0, len(items)-maxListed)
	printRows(s, title, header, items[omitted:], row)
	if omitted > 0 {
		s.Printf("%d more, which -o json lists.\n", omitted)
	}
}

// printRows prints a table with a title, unless it is empty.
func printRows[T any](s *session, title string, header []string, items []T, row func(T) []string) {
	if len(items) == 0 {
		return
	}
	rows := [][]string{header}
	for _, item := range items {
		rows = append(rows, row(item))
	}
	s.Printf("\n%s:\n", title)
	tool.PrintTable(s.IO, rows)
}
