package backups

import (
	"errors"
	"fmt"
	"time"

	"barnabas/internal/backup/generation"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/journal"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

func verifyBackupCommand() command {
	return command{
		name: "verify-backup",
		about: "Usage: barnabas cluster verify-backup --from URL-OR-FILE [--read-data] [--max-age DURATION]\n\n" +
			"Checks that a backup has every object that its restore points need. It changes nothing and needs no cluster.\n" +
			"The exit code is 0 for an intact backup, 2 if its newest point is incomplete, and 3 if an object is\n" +
			"missing or damaged, or if the backup is older than --max-age.",
		reach: onlyBackup,
		options: []options.Option{
			{Name: "read-data", Help: "Also download all records and compare their checksums."},
			maxAgeOption(),
		},
		prepare: func(set *options.Set) (func(*session) (int, error), error) {
			fresh, err := newFreshness(set)
			return func(s *session) (int, error) {
				return verifyBackup(s, &verification{Store: s.store.location, ReadData: set.Has("read-data"), Lacks: []string{}, Problems: []string{}, Lost: []lostRange{}, freshness: fresh})
			}, err
		},
	}
}

// verification is the result of verify-backup.
type verification struct {
	Store    string `json:"store"`
	ReadData bool   `json:"readData"`
	// Points, Packs and Bytes are those of the journal, and Generations those of 0.3.
	Points      int   `json:"points"`
	Packs       int   `json:"packs"`
	Bytes       int64 `json:"bytes"`
	Generations int   `json:"generations"`
	// Lacks and TieredTopics are of the Newest point. The remote segments of those topics are not checked.
	Newest       int64    `json:"newest"`
	Lacks        []string `json:"lacks"`
	TieredTopics int      `json:"tieredTopics"`
	Problems     []string `json:"problems"`
	// DamagedPacks includes those whose offsets have been copied again, which are no problems.
	DamagedPacks []damagedPack `json:"damagedPacks,omitempty"`
	// Lost has the ranges that the newest point names. They do not change the exit code, because nothing can repair them.
	Lost []lostRange `json:"lostRanges"`
	freshness
}

func verifyBackup(s *session, v *verification) (exit int, err error) {
	if err := v.check(s); err != nil {
		return 0, fmt.Errorf("%s: %w", v.Store, err)
	}
	v.judgeAge()
	if len(v.Problems) > 0 || v.TooOld {
		exit = exitCritical
	} else if len(v.Lacks) > 0 {
		exit = exitWarning
	}
	if s.asJSON {
		return exit, tool.PrintJSON(s.IO, v)
	}
	v.print(s)
	return exit, nil
}

func (v *verification) check(s *session) error {
	s.Progressf("reading the backup")
	if err := inspect.Reach(s.Context, s.store.Bucket); err != nil {
		return err
	}
	numbers, err := generation.List(s.Context, s.store.Bucket)
	if err != nil {
		return err
	}
	for _, number := range numbers {
		if err := v.checkGeneration(s, number); inspect.IsUnusable(err) {
			v.Problems = append(v.Problems, fmt.Sprintf("generation %d: %v", number, err))
		} else if err != nil {
			return err
		}
	}
	err = v.checkJournal(s)
	if errors.Is(err, journal.ErrDamaged) {
		v.Problems = append(v.Problems, err.Error())
		return nil
	}
	if errors.Is(err, journal.ErrNoBackup) && len(numbers) > 0 {
		return nil
	}
	return err
}

// checkGeneration always reads the records, which are few, and whose sizes the index does not have.
func (v *verification) checkGeneration(s *session, number int64) error {
	s.Progressf("checking generation %d", number)
	v.Generations++
	x, err := generation.Read(s.Context, s.store.Bucket, number)
	if err != nil {
		return err
	}
	v.describeIfNewest(x.Point())
	v.noteIfComplete(x.Point().Header)
	return x.Verify(s.Context, s.store.Bucket)
}

func (v *verification) checkJournal(s *session) error {
	r, err := journal.Open(s.Context, s.store.journal())
	if err != nil {
		return err
	}
	v.describeIfNewest(r.Newest())
	v.Lost = lostRangesOf(r.Newest())
	if err := v.findComplete(s.Context, r); err != nil {
		return err
	}
	report, err := r.Verify(s.Context, journal.VerifyOptions{ReadData: v.ReadData, Progress: func(done journal.Report) {
		s.Progressf("checked %s of %s, and %s", formatBytes(done.Bytes), formatBytes(done.TotalBytes), phrase.Counted(done.Points, "restore point"))
	}})
	v.Points = report.Points
	v.Packs = report.Packs
	v.Bytes = report.Bytes
	v.DamagedPacks = damagedPacks(report, r.Newest())
	for _, problem := range report.Problems {
		v.Problems = append(v.Problems, problem.Error())
	}
	return err
}

func (v *verification) describeIfNewest(p state.Point) {
	if p.Number < v.Newest {
		return
	}
	v.Newest = p.Number
	v.Lacks = append([]string{}, p.Lacks...)
	v.TieredTopics = 0
	for _, t := range p.Topics {
		if t.Kind == state.Tiered {
			v.TieredTopics++
		}
	}
}

func (v *verification) print(s *session) {
	if v.Points > 0 {
		s.Printf("Checked %s and %s (%s) in %s.\n", phrase.Counted(v.Points, "restore point"), phrase.Counted(v.Packs, "pack"), formatBytes(v.Bytes), v.Store)
	}
	if v.Generations > 0 {
		s.Printf("Checked %s of release 0.3 in %s.\n", phrase.Counted(v.Generations, "generation"), v.Store)
	}
	if v.TieredTopics > 0 {
		s.Printf("Not checked: the remote segments of %s. barnabas cluster verify-remote checks those.\n", phrase.Counted(v.TieredTopics, "tiered topic"))
	}
	v.printAge(s)
	printLostRanges(s, v.Lost)
	printLines(s, fmt.Sprintf("INCOMPLETE: the newest point, %d, lacks ", v.Newest), v.Lacks)
	printLines(s, "PROBLEM: ", v.Problems)
	printDamagedPacks(s, v.DamagedPacks)
	switch {
	case len(v.Problems) >= journal.MaxProblems:
		s.Printf("The backup is damaged. The check has stopped after %d problems.\n", len(v.Problems))
	case len(v.Problems) > 0:
		s.Printf("The backup is damaged: %s.\n", phrase.Counted(len(v.Problems), "problem"))
	case v.TooOld:
		s.Printf("The backup is too old: it has no complete restore point of the last %v. Check that it runs.\n", v.maxAge.Round(time.Second))
	case len(v.DamagedPacks) > 0:
		s.Printf("No restore point lacks an offset because of that damage.\n")
	case v.ReadData || v.Packs == 0:
		s.Printf("The backup is intact.\n")
	default:
		s.Printf("No object is missing. To check the records too, add --read-data.\n")
	}
}
