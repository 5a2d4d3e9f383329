package backups

import (
	"errors"
	"strings"
	"time"

	"barnabas/internal/backup/verify"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
)

// maxListed limits the findings of one kind that the text shows.
const maxListed = 20

func verifyCommand() command {
	return command{
		name: "verify-remote",
		about: "Usage: barnabas cluster verify-remote --bootstrap-server HOST:PORT --storage-config FILE [--read-data]\n\n" +
			"Compares the metadata of the remote segments with the objects in the store. It changes nothing.\n" +
			"The exit code is 0 if they agree, 2 for leftovers and for what could not be checked, and 3 if\n" +
			"records are missing or damaged.",
		reach: tieredCluster,
		options: []options.Option{
			{Name: "read-data", Help: "Also download every segment and check the CRC of each batch."},
			{Name: "grace", Argument: options.Required, Value: "duration", Default: "1h", Help: "The age at which an unfinished upload or deletion is reported."},
			parallelismOption(),
		},
		prepare: prepareVerify,
	}
}

func prepareVerify(set *options.Set) (func(*session) (int, error), error) {
	parallelism, err := parallelismOf(set)
	grace, graceErr := time.ParseDuration(set.Get("grace"))
	if graceErr != nil || grace < 0 {
		err = errors.New("--grace must be a duration such as 0s or 10m")
	}
	return func(s *session) (int, error) {
		report, err := verify.Run(s.Context, verify.Options{Cluster: s.cluster, Bucket: s.store.Bucket, ReadData: set.Has("read-data"),
			Grace: grace, Pause: 500 * time.Millisecond, Parallelism: parallelism, Progress: s.Progressf})
		if err != nil {
			return 0, err
		}
		exit := 0
		for _, f := range report.Findings {
			exit = max(exit, exitWarning)
			if f.Kind.Critical() {
				exit = exitCritical
			}
		}
		if s.asJSON {
			return exit, tool.PrintJSON(s.IO, report)
		}
		printFindings(s, report)
		return exit, nil
	}, err
}

func printFindings(s *session, r *verify.Report) {
	s.Printf("Checked %s (%s) and %s in %s.\n", phrase.Counted(r.Segments, "segment"), formatBytes(r.Bytes), phrase.Counted(r.Objects, "object"), s.store.location)
	if r.Running > 0 {
		s.Printf("Uploads and deletions that are running: %d.\n", r.Running)
	}
	if r.OtherObjects > 0 {
		s.Printf("Skipped %s whose names are not those of segments.\n", phrase.Counted(r.OtherObjects, "object"))
	}
	counts := map[verify.Kind]int{}
	critical := 0
	for i, f := range r.Findings {
		counts[f.Kind]++
		if f.Kind.Critical() {
			critical++
		}
		if counts[f.Kind] <= maxListed {
			s.Printf("%s %s: %s\n", strings.ToUpper(string(f.Kind)), tool.Printable(f.Subject), tool.Printable(f.Detail))
		} else if i == len(r.Findings)-1 || r.Findings[i+1].Kind != f.Kind {
			s.Printf("%s: %d more, which -o json lists.\n", strings.ToUpper(string(f.Kind)), counts[f.Kind]-maxListed)
		}
	}
	if len(r.Findings) == 0 {
		s.Printf("The metadata and the store agree.\n")
	} else {
		s.Printf("Critical problems: %d. Warnings: %d.\n", critical, len(r.Findings)-critical)
	}
}
