package why

import (
	"fmt"
	"io"
	"time"

	"barnabas/internal/base/phrase"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops/whyclient"
)

// TopicReport is why old records of a topic are still there.
type TopicReport struct {
	Topic      string
	Partitions []struct {
		Partition int32
		Node      *int32 // set if the cluster has several brokers
		Reasons   []struct{ Text string }
		Facts     struct {
			State                        string
			Bytes                        int64
			Segments                     int
			LogStartOffset, LogEndOffset int64
		}
	}
}

func (*TopicReport) subject() string { return "topic" }

func (*TopicReport) collect(c *whyclient.Cluster, topic string) ([]byte, error) {
	return c.Topic(topic)
}

func (a *TopicReport) print(w io.Writer, _ time.Time) {
	for _, p := range a.Partitions {
		fmt.Fprintf(w, "%s-%d", a.Topic, p.Partition)
		if p.Node != nil {
			_, _ = fmt.Fprintf(w, " on node %d", *p.Node)
		}
		if f := p.Facts; f.State == "online" {
			fmt.Fprintf(w, ": offsets %d to %d, %s in %s", f.LogStartOffset, f.LogEndOffset, phrase.Counted(f.Bytes, "byte"), phrase.Counted(f.Segments, "segment"))
		}
		fmt.Fprintln(w)
		for _, r := range p.Reasons {
			fmt.Fprintf(w, "  - %s\n", tool.Printable(r.Text))
		}
	}
}
