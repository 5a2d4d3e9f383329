package upkeep

import (
	"context"
	"errors"
	"maps"
	"slices"
	"time"

	"barnabas/internal/backup/journal"
	"barnabas/internal/base/sorting"
)

// CheckOptions configure a Checker.
type CheckOptions struct {
	// Interval is the least time between two listings of the journal. A large journal is listed less often,
	// so that listings average at most requestsPerInterval requests in that time.
	Interval time.Duration
	// BytesPerDay is how much of the packs is read, on average, to compare it with its checksums. It may be 0.
	BytesPerDay int64
}

const (
	requestsPerInterval = 30
	// spansPerStep keeps a journal that has lost many objects from blocking the other upkeep.
	spansPerStep = 8
	// maxGaps limits the gaps that are known at a time. Further spans are examined when some have been patched.
	maxGaps = 100_000
)

// Checker finds the damaged objects of a journal, and patches them with what its caller copies again. It keeps
// nothing that a new process needs, because the journal marks the damaged packs. It belongs to the goroutine
// of the writer's Upkeep.
type Checker struct {
	editor  *journal.Editor
	options CheckOptions

	// listed is the time of the last listing, and cost counts the requests of that and of the examinations since.
	listed time.Time
	cost   int64
	// due has the spans to examine by their first entries, each with a suspect pack or "".
	due map[int64]string
	// findings has the examined spans that have damaged packs, by their names.
	findings map[string]*finding
	// others has the damage of objects that are no packs.
	others []error
	// recent begins again with the newest pack at each interval. all passes every pack.
	recent, all scan
}

// NewChecker returns the checker of an upkeep's journal.
func (u *Upkeep) NewChecker(options CheckOptions) *Checker {
	return &Checker{editor: u.editor, options: options, due: map[int64]string{}, findings: map[string]*finding{}}
}

// Step does the checks that are due, and sends no request if none is. Damage is no error: Damage returns it.
func (c *Checker) Step(ctx context.Context, now time.Time) error {
	if err := c.list(ctx, now); err != nil {
		return err
	}
	if err := c.readPacks(ctx, now); err != nil {
		return err
	}
	c.followCatalog()
	return c.examineDue(ctx)
}

// list looks for missing and resized objects. It also has all marked packs examined again, which may be back.
func (c *Checker) list(ctx context.Context, now time.Time) error {
	pause := max(c.options.Interval, c.options.Interval/requestsPerInterval*time.Duration(c.cost))
	if !elapsed(c.listed, now, pause) {
		return nil
	}
	c.listed = now
	inventory, err := c.editor.TakeInventory(ctx)
	if err == nil && len(inventory.Damaged) > 0 {
		// An object is also missing if another instance has taken over, and has replaced it.
		err = c.editor.Confirm(ctx)
	}
	if err != nil {
		return err
	}
	c.cost = inventory.Cost
	c.others = inventory.Damaged
	for _, entry := range inventory.Suspects {
		c.suspect(entry, "")
	}
	for _, s := range c.editor.Spans() {
		if s.Damaged {
			c.suspect(s.First, "")
		}
	}
	return nil
}

func (c *Checker) suspect(entry int64, pack string) {
	if c.due[entry] == "" {
		c.due[entry] = pack
	}
}

// followCatalog forgets the spans that upkeep has replaced, and makes the marked ones due that have no finding.
func (c *Checker) followCatalog() {
	marked := map[string]bool{}
	for _, s := range c.editor.Spans() {
		if !s.Damaged {
			continue
		}
		marked[s.Name] = true
		if c.findings[s.Name] == nil {
			c.suspect(s.First, "")
		}
	}
	maps.DeleteFunc(c.findings, func(name string, _ *finding) bool { return !marked[name] })
}

// examineDue begins with the newest spans, whose offsets the cluster is the most likely to have.
func (c *Checker) examineDue(ctx context.Context) error {
	defer c.followCatalog()
	entries := sorting.Keys(c.due)
	for _, entry := range slices.Backward(entries[max(0, len(entries)-spansPerStep):]) {
		if c.countGaps() >= maxGaps && c.findings[c.spanAt(entry).Name] == nil {
			continue
		}
		f, err := c.editor.Examine(ctx, entry, c.due[entry])
		if errors.Is(err, journal.ErrDamaged) {
			c.noteUnreadable(entry, err)
		} else if err != nil {
			return err
		}
		delete(c.due, entry)
		c.cost += f.Cost
		if f.Span != "" {
			c.findings[f.Span] = &finding{Finding: f, entry: entry}
		}
	}
	return nil
}

// noteUnreadable records a span that cannot be examined, so that it is not tried again before the next listing.
func (c *Checker) noteUnreadable(entry int64, damage error) {
	if !slices.ContainsFunc(c.others, func(known error) bool { return known.Error() == damage.Error() }) {
		c.others = append(c.others, damage)
	}
	name := c.spanAt(entry).Name
	if c.findings[name] == nil {
		c.findings[name] = &finding{entry: entry}
	}
}

// spanAt returns the span that begins with an entry, or a zero one.
func (c *Checker) spanAt(entry int64) journal.Span {
	for _, s := range c.editor.Spans() {
		if s.First == entry {
			return s
		}
	}
	return journal.Span{}
}

func (c *Checker) countGaps() (n int) {
	for _, f := range c.findings {
		n += len(f.Gaps)
	}
	return n
}

// Damage returns the lost offsets that kept points may need, newest first, and the ErrDamaged of each object
// that is no pack.
func (c *Checker) Damage() (lost []journal.Loss, others []error) {
	for _, f := range c.newestFirst() {
		for _, g := range f.Gaps {
			lost = append(lost, g.Loss)
		}
	}
	return lost, c.others
}
