package standby

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"time"

	"barnabas/client"
	"barnabas/internal/base/sorting"
)

// recentTime is how long a topic or a producer is named after its last record.
const recentTime = 24 * time.Hour

// describeClients names the recent writers and members of the source, for a user who must vouch that they have stopped.
func (s *switchover) describeClients(ctx context.Context, p *promotion) []string {
	since := time.Now().Add(-recentTime)
	recent, listErr := p.Source.Admin.ListOffsets(ctx, client.TimestampOffset(since), s.reading.partitions()...)
	var partitions []client.TopicPartition
	var earlier []string
	for partition := range s.reading.ends {
		_, isRecent := recent[partition]
		isActive := len(s.records[partition.Topic]) > 0
		if isRecent || isActive {
			partitions = append(partitions, partition)
		}
		if isRecent && !isActive {
			earlier = append(earlier, partition.Topic)
		}
	}
	var lines reasons
	lines.add("These topics got records in the last minutes: %s.", s.describeTopics())
	lines.add("These topics got records earlier in the last 24 hours, so a slow producer may write again: %s.", earlier)
	producers, describeErr := p.Source.Admin.DescribeProducers(ctx, partitions...)
	if described := describeProducers(producers, since); len(described) > 0 {
		lines = append(lines, "These idempotent producers wrote last, and brokers know no others: "+listNames(described)+".")
	}
	lines.add("These groups have members: %s.", describeMembers(ctx, p, s.reading.groupsWithMembers(p.record.Parts[0])))
	lines.add("The members of these groups were removed, and one that is still running will join again: %s.", slices.Clone(s.members.groups))
	for _, err := range []error{listErr, describeErr} {
		if err != nil {
			return append(lines, "The source has not shown all of its recent writers: "+err.Error())
		}
	}
	return lines
}

func (s *switchover) describeTopics() (described []string) {
	for name := range s.records {
		text := name + " (last at " + formatTime(s.records.Last(name))
		if pause := s.records.UsualPause(name); pause > 0 {
			text += fmt.Sprintf(", usual pause about %v", max(time.Second, pause.Round(time.Second)))
		}
		described = append(described, text+")")
	}
	return described
}

// describeProducers returns the producers that have written since a time, with the latest first.
func describeProducers(producers []client.ProducerState, since time.Time) (described []string) {
	sorting.SortFunc(producers, func(a, b client.ProducerState) int { return b.LastTimestamp.Compare(a.LastTimestamp) })
	named := map[int64]bool{}
	for _, p := range producers {
		if p.LastTimestamp.After(since) && !named[p.ProducerID] {
			named[p.ProducerID] = true
			described = append(described, "id "+strconv.FormatInt(p.ProducerID, 10)+" in "+p.Topic+" at "+formatTime(p.LastTimestamp))
		}
	}
	return described
}

// describeMembers returns each group with the client id and the host of its members, as far as the source shows them.
func describeMembers(ctx context.Context, p *promotion, groups []string) (described []string) {
	descriptions, _ := p.Source.Admin.DescribeConsumerGroups(ctx, groups...) // A group of another kind is named without them.
	for _, group := range groups {
		var members []string
		for _, m := range descriptions[group].Members {
			members = append(members, m.ClientID+" on "+m.Host)
		}
		if len(members) > 0 {
			group += " (" + listNames(members) + ")"
		}
		described = append(described, group)
	}
	return described
}
