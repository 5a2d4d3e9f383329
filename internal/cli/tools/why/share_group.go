package why

import (
	"fmt"
	"io"
	"strings"
	"time"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/tool"
)

// printShares prints the partitions of a share group that have lag or findings.
func (w *GroupReport) printShares(out io.Writer, now time.Time) {
	if w.DeadLettersOff {
		_, _ = fmt.Fprint(out, "\nerrors.deadletterqueue.topic.name has no effect: dead letters need the feature share.version=2.\n")
	}
	if len(w.Shares) == 0 {
		_, _ = fmt.Fprint(out, "\nThe group has no partitions. Its members get none while their topics do not exist, or while __share_group_state cannot be\n"+
			"created or written. That topic needs as many brokers as share.coordinator.state.topic.replication.factor says.\n")
		return
	}
	var text strings.Builder
	for i := range w.Shares {
		p := &w.Shares[i]
		findings := p.Findings(now)
		if p.Lag == 0 && len(findings) == 0 {
			continue
		}
		lag := "an unknown lag"
		if p.Lag >= 0 {
			lag = "a lag of " + phrase.Counted(p.Lag, "record")
		}
		fmt.Fprintf(&text, "  %s-%d has %s", p.Topic, p.Partition, lag)
		switch s := p.State; {
		case s != nil && s.Loaded:
			fmt.Fprintf(&text, ": start offset %d, %d in flight, %d locked, %d redelivered", s.Start, s.InFlight, s.Acquired, s.Redeliveries)
		case !p.Asked && p.Leader >= 0:
			fmt.Fprintf(&text, "; no report from its leader, node %d", p.Leader)
		}
		text.WriteString("\n")
		for _, finding := range findings {
			fmt.Fprintf(&text, "    %s\n", tool.Printable(finding))
		}
	}
	if text.Len() == 0 {
		_, _ = fmt.Fprint(out, "\nEvery record is finished.\n")
		return
	}
	_, _ = fmt.Fprint(out, "\nPartitions:\n", text.String())
}
