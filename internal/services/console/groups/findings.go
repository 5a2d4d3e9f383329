package groups

import (
	"cmp"
	"fmt"
	"slices"
	"time"

	"barnabas/internal/base/phrase"
	"barnabas/internal/base/ptr"
)

// Finding is a reason why a group makes no progress, with what to do about it.
type Finding struct {
	Tone  string `json:"tone"` // "bad", "warn" or "info"
	Title string `json:"title"`
	Text  string `json:"text"`
	// Blocker is set if the finding is about an open transaction.
	Blocker *Blocker `json:"blocker,omitempty"`
}

// findings explains a group's state, the most severe first. stuck is how long it has been stuck.
func findings(g Group, stuck time.Duration) []Finding {
	all := []Finding{}
	add := func(tone, title, format string, args ...any) {
		all = append(all, Finding{Tone: tone, Title: title, Text: fmt.Sprintf(format, args...)})
	}
	if names := g.partitionsWhere(func(p Partition) bool { return p.Leaderless }); names != "" {
		add("bad", "Partitions have no leader", "Nobody can read %s. Start the brokers that hold the replicas.", names)
	}
	if i := slices.IndexFunc(g.Partitions, func(p Partition) bool { return p.Problem != "" }); i >= 0 {
		add("bad", "Start offsets cannot be read", "Check the leaders and in-sync replicas of __share_group_state. The coordinator fails for %s: %s",
			g.partitionsWhere(func(p Partition) bool { return p.Problem != "" }), g.Partitions[i].Problem)
	}
	if stuck > 0 {
		add("bad", "The group is stuck", "It has members and unread records, but has committed nothing for at least %s. %s", stuck.Round(time.Second), g.adviceIfStuck())
	}
	if names := g.partitionsWhere(lacksCommit); names != "" && g.Type != shareType {
		all = append(all, g.uncommittedFinding(names))
	}
	if names := g.partitionsWhere(func(p Partition) bool { return below(p.Committed, p.Start) }); names != "" {
		add("warn", "Unread records may have been deleted", "The committed offset is below the log start offset in %s. Consumers continue where auto.offset.reset says.", names)
	}
	if names := g.partitionsWhere(func(p Partition) bool { return p.beyondEnd }); names != "" {
		add("warn", "Records may be skipped", "The committed offset is beyond the log end offset in %s, so the lag is unknown. Consumers continue where auto.offset.reset says, "+
			"or skip the records before that offset once the log has reached it. Reset the offsets.", names)
	}
	if names := g.partitionsWhere(isHeldUp); names != "" {
		add("warn", "An open transaction blocks reading", "A read_committed consumer cannot pass the open transaction in %s.", names)
		all[len(all)-1].Blocker = g.blocker
	}
	switch revoking := g.membersWhere(func(m Member) bool { return m.Revoking > 0 }); {
	case revoking != "":
		add("warn", "The group is rebalancing", "It waits for %s to give up partitions, which a consumer does in its next poll.", revoking)
	case g.State == "PreparingRebalance":
		add("warn", "The group is rebalancing", "It waits for all members to join again, for up to max.poll.interval.ms.")
	case g.State == "CompletingRebalance":
		add("warn", "The group is rebalancing", "It waits for its leader to send the assignment.")
	case g.Coordinator < 0:
		add("info", "Members are not shown", "The cluster lists this group with the type %s, but does not describe it.", g.Type)
	case g.State == "NotReady" && len(g.missingTopics) > 0:
		add("bad", "Topics are missing", "No task is assigned without %s. Create the input topics. The brokers create the internal ones if the application may.", phrase.FirstFew(g.missingTopics, 3, ", "))
	case g.State == "NotReady":
		add("warn", "The group is not ready", "No task is assigned until the topics fit the topology, for example in their numbers of partitions. The application logs the reason.")
	case g.Type == shareType && len(g.Members) > 0 && len(g.Partitions) == 0:
		add("warn", "The group has no partitions", "Its members get none while their topics do not exist, or while __share_group_state cannot be created or written.")
	case len(g.Members) == 0 && g.Type != shareType && !slices.ContainsFunc(g.Partitions, hasRecords):
		// Nothing waits for a consumer.
	case (g.Type == shareType || g.Type == streamsType) && len(g.Members) == 0 && ptr.Value(g.Lag) > 0:
		add("info", "No consumer is running", "The group has lag and no members. Start the application.")
	case len(g.Members) == 0 && ptr.Value(g.Lag) > 0:
		add("info", "No consumer is running", "The group has unread records and no members. Start a consumer, unless the application assigns partitions itself.")
	case g.State == "Stable" && g.Protocol == "consumer":
		if idle := g.membersWhere(func(m Member) bool { return len(m.Assignment) == 0 }); idle != "" {
			add("info", "Members are idle", "No partition is assigned to %s. A group uses at most one member for each partition.", idle)
		}
	}
	return all
}

func (g Group) adviceIfStuck() string {
	names := g.partitionsWhere(func(p Partition) bool { return hasRecords(p) && !waitsForTransaction(p) })
	if names == "" && slices.ContainsFunc(g.Partitions, waitsForTransaction) {
		return "It waits for an open transaction."
	}
	return "Check the members that own " + names + "."
}

// uncommittedFinding only informs if other partitions have an offset, because some clients commit
// none for a partition until they get a record from it.
func (g Group) uncommittedFinding(names string) Finding {
	text := fmt.Sprintf("There is no committed offset for %s, so the lag is unknown. After a restart, consumers begin where auto.offset.reset says.", names)
	if slices.ContainsFunc(g.Partitions, func(p Partition) bool { return p.Committed != nil }) {
		return Finding{Tone: "info", Title: "Some partitions have no committed offset", Text: text}
	}
	return Finding{Tone: "warn", Title: "The group has never committed", Text: text + " Make them commit, unless they store their positions elsewhere."}
}

func lacksCommit(p Partition) bool { return p.Committed == nil && p.LagUnknown }

func below(a, b *int64) bool { return a != nil && b != nil && *a < *b }

func hasRecords(p Partition) bool { return below(p.next, p.End) }

// waitsForTransaction reports whether the group has read all records before an open transaction, and none of it.
func waitsForTransaction(p Partition) bool {
	return below(p.LastStable, p.End) && p.Committed != nil && *cmp.Or(p.next, p.Committed) == *p.LastStable
}

func (g Group) partitionsWhere(is func(Partition) bool) string {
	var names []string
	for _, p := range g.Partitions {
		if is(p) {
			names = append(names, fmt.Sprintf("%s-%d", p.Topic, p.Partition))
		}
	}
	return phrase.FirstFew(names, 3, ", ")
}

func (g Group) membersWhere(is func(Member) bool) string {
	var names []string
	for _, m := range g.Members {
		if is(m) {
			names = append(names, fmt.Sprintf("%s (%s)", m.ClientID, m.Host))
		}
	}
	return phrase.FirstFew(names, 3, ", ")
}
