package backups

import (
	"fmt"

	"barnabas/internal/backup/ends"
	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/tool"
)

// maxPrintedEnds is how many partitions the text of a promotion lists.
const maxPrintedEnds = 20

// printEnds says where the promoted partitions end, and how to get the records after that.
func printEnds(s *session, all []ends.Partition) {
	if len(all) == 0 {
		return
	}
	s.Printf("The promoted partitions have the source's records below these offsets:\n")
	for _, end := range all[:min(len(all), maxPrintedEnds)] {
		s.Printf("  %s-%d: %s\n", tool.Printable(end.Topic), end.Partition, describeEnd(end))
	}
	if more := len(all) - maxPrintedEnds; more > 0 {
		s.Printf("  and %d more; the same command with -o json lists all\n", more)
	}
	s.Printf("barnabas cluster lost-records saves any records that only the old cluster has.\n")
}

func describeEnd(end ends.Partition) string {
	if end.Uncopied {
		return fmt.Sprintf("none, because the backup does not copy them; new records begin at %d", end.Next)
	}
	text := fmt.Sprint(end.End)
	if len(end.LeftOut) > 0 {
		text += ", without " + phrase.Counted(len(end.LeftOut), "open transaction")
	}
	if len(end.Gaps) > 0 {
		text += ", with " + phrase.Counted(len(end.Gaps), "gap")
	}
	if end.Next > end.End {
		text += fmt.Sprintf("; new records begin at %d", end.Next)
	}
	return text
}
