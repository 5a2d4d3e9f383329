package registry

import (
	"context"
	"fmt"
	"log/slog"

	"barnabas/internal/base/phrase"
	"barnabas/internal/services/registry/catalog"
)

// The report gives the reasons for maxExplained subjects, and only the names of the rest up to maxNamed.
const (
	maxExplained   = 100
	maxNamed       = 10_000
	namesPerLine   = 100
	maxReasons     = 3
	maxReasonBytes = 500
)

// reportProblems logs the subjects for which something will not work, until ctx ends.
func reportProblems(ctx context.Context, s *catalog.Snapshot, log *slog.Logger) {
	var names []string
	flush := func() {
		if len(names) > 0 {
			log.Warn("more subjects are not fully supported", "subjects", fmt.Sprintf("%q", names))
		}
		names = nil
	}
	affected := 0
	for scope, problems := range s.Problems() {
		if ctx.Err() != nil {
			return
		}
		if len(problems) == 0 {
			continue
		}
		affected++
		name := phrase.Shorten(scope, maxReasonBytes)
		if affected <= maxExplained {
			explain(log, name, problems)
		} else if affected <= maxNamed {
			names = append(names, name)
		}
		if len(names) == namesPerLine {
			flush()
		}
	}
	flush()
	log.Info("checked the stored schemas and settings", "versions", s.Len(), "affected", affected, "unlisted", max(affected-maxNamed, 0))
}

func explain(log *slog.Logger, subject string, problems []string) {
	for _, problem := range problems[:min(len(problems), maxReasons)] {
		problem = phrase.Shorten(problem, maxReasonBytes)
		if subject == "" {
			log.Warn("the stored state is not fully supported", "problem", problem)
		} else {
			log.Warn("a subject is not fully supported", "subject", subject, "problem", problem, "problems", len(problems))
		}
	}
}
