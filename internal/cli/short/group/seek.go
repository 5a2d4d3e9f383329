package group

import (
	"cmp"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/groupadmin"
)

func seekCommand() short.Command {
	return short.Command{
		Name:    "seek",
		Aliases: []string{"reset"},
		About:   "set the offsets of a group that has no members",
		Help: "Without --topics it moves all partitions that the group has offsets of; in a streams group, those of the input topics. " +
			"With --topics or --to-group, a group that does not exist is created as a consumer group. " +
			"An offset outside of the log becomes the nearer end of the log.",
		Examples: []string{"barnabas group seek billing --to start", "barnabas group seek billing --to 2h --topics orders", "barnabas group seek billing --shift-by 1 -t orders -p 3"},
		Args:     []short.Arg{{Name: "GROUP", Kind: short.Group}},
		Options: []short.Option{
			{Name: "to", Value: "POSITION", Help: "start, end, an age such as 90m or 2d, a time such as 2027-01-02T08:00, or a Unix time in seconds or milliseconds."},
			{Name: "to-offset", Value: "N", Help: "Move each partition to this offset."},
			{Name: "shift-by", Value: "N", Help: "Move each offset forward, or back if N is negative."},
			{Name: "to-group", Value: "GROUP", Kind: short.Group, Help: "Copy the offsets of another group."},
			{Name: "topics", Letter: "t", Value: "TOPIC,...", Kind: short.Topic, Many: true, Help: "Move only these topics."},
			{Name: "partitions", Letter: "p", Value: "N,...", Many: true, Help: "Move only these partitions of the topics."},
			{Name: "dry-run", Help: "Print the new offsets, and change nothing."},
		},
		Uses: short.Cluster | short.JSON | short.Confirmation,
		Run:  seek,
	}
}

type move struct {
	Topic     string              `json:"topic"`
	Partition int32               `json:"partition"`
	Previous  *int64              `json:"previousOffset"`
	Offset    int64               `json:"offset"`
	Adjusted  adminops.Adjustment `json:"adjusted,omitempty"`
}

// seekPlan holds the offsets that the user is shown. Exactly these are stored.
type seekPlan struct {
	group groupadmin.Group // the zero value if the group does not exist
	store groupadmin.OffsetStore
	moves []move
	own   client.Offsets // of the group when the plan was made
}

func seek(c *short.Call) error {
	to, toErr := destinationOf(c, time.Now())
	selection, selectionErr := selectionOf(c)
	if err := cmp.Or(toErr, selectionErr); err != nil {
		return err
	}
	k, err := connect(c)
	if err != nil {
		return err
	}
	plan, err := k.planSeek(c, selection, to)
	if err != nil {
		return err
	}
	if !c.Has("dry-run") {
		if err := plan.apply(c, to); err != nil {
			return err
		}
	}
	var rows [][]string
	for _, m := range plan.moves {
		rows = append(rows, []string{m.Topic, fmt.Sprint(m.Partition), short.Number(m.Previous), fmt.Sprint(m.Offset), string(m.Adjusted)})
	}
	return c.Print(plan.moves, []string{"TOPIC", "PARTITION", "PREVIOUS", "OFFSET", "ADJUSTED"}, rows)
}

func selectionOf(c *short.Call) (adminops.Selection, error) {
	topics, topicsErr := c.List("topics")
	numbers, numbersErr := c.List("partitions")
	s := adminops.Selection{Topics: topics}
	for _, text := range numbers {
		n, err := strconv.ParseUint(text, 10, 31)
		if err != nil {
			return s, short.Usagef("--partitions: %q is not the number of a partition", text)
		}
		s.Partitions = append(s.Partitions, int32(n))
	}
	if c.Has("partitions") && !c.Has("topics") {
		return s, short.Usagef("--partitions needs --topics")
	}
	return s, cmp.Or(topicsErr, numbersErr)
}

func (k cluster) planSeek(c *short.Call, selection adminops.Selection, to destination) (seekPlan, error) {
	g, err := k.describe(c.Context, c.Args[0])
	creates := errors.Is(err, client.ErrUnknownGroup) && (c.Has("topics") || c.Has("to-group"))
	if err != nil && !creates {
		return seekPlan{}, err
	}
	store, own, err := k.offsets(c.Context, c.Args[0])
	if err != nil {
		return seekPlan{}, err
	}
	partitions, base, err := k.partitionsToSeek(c, g, selection, own)
	if err != nil {
		return seekPlan{}, err
	}
	offsets, err := to.compute(adminops.ListerOf(c.Context, k.admin.Admin), partitions, base)
	plan := seekPlan{group: g, store: store, own: own}
	for _, n := range offsets {
		m := move{Topic: n.Partition.Topic, Partition: n.Partition.Partition, Offset: n.Offset, Adjusted: n.Adjusted}
		if previous, ok := own[n.Partition]; ok {
			m.Previous = short.Known(previous.Offset)
		}
		plan.moves = append(plan.moves, m)
	}
	return plan, err
}

// partitionsToSeek also returns the base of the scenario.
func (k cluster) partitionsToSeek(c *short.Call, g groupadmin.Group, selection adminops.Selection, own client.Offsets) ([]client.TopicPartition, client.Offsets, error) {
	base := maps.Clone(own)
	if c.Has("to-group") {
		_, other, err := k.offsets(c.Context, c.Get("to-group"))
		if err != nil {
			return nil, nil, err
		}
		base = other
		maps.DeleteFunc(base, func(_ client.TopicPartition, o client.OffsetAndMetadata) bool { return o.Offset < 0 })
	}
	if g.Streams != nil && !c.Has("topics") {
		// An application that read its repartition topics again would process their records twice.
		internal := g.Streams.InternalTopics()
		maps.DeleteFunc(base, func(p client.TopicPartition, _ client.OffsetAndMetadata) bool {
			return slices.Contains(internal, p.Topic)
		})
	}
	if !c.Has("to-group") {
		partitions, err := selection.Resolve(k.leaders, base)
		return partitions, base, err
	}
	nothing := adminops.Refuse(kerr.GroupIDNotFound, "The group %q has no offsets to copy.", c.Get("to-group"))
	if len(base) == 0 {
		return nil, nil, nothing
	}
	partitions, err := selection.Resolve(k.leaders, base)
	partitions = slices.DeleteFunc(partitions, func(p client.TopicPartition) bool {
		_, known := base[p]
		return !known
	})
	if len(partitions) == 0 {
		return nil, nil, cmp.Or(err, nothing)
	}
	return partitions, base, nil
}

func (p seekPlan) apply(c *short.Call, to destination) error {
	if err := checkEmpty(p.group); err != nil {
		return err
	}
	offsets := map[client.TopicPartition]int64{}
	var details []string
	for _, m := range p.moves {
		partition := client.TopicPartition{Topic: m.Topic, Partition: m.Partition}
		offsets[partition] = m.Offset
		detail := fmt.Sprintf("%s from %s to %d", partition, cmp.Or(short.Number(m.Previous), "no offset"), m.Offset)
		if m.Adjusted != "" {
			detail += fmt.Sprintf(" (%s)", m.Adjusted)
		}
		details = append(details, detail)
	}
	action := fmt.Sprintf("move the group %q %s", c.Args[0], to.text)
	switch p.group.Type {
	case "":
		action = fmt.Sprintf("create the group %q and move it %s", c.Args[0], to.text)
	case groupadmin.ShareType:
		details = append(details, "The acknowledgements and delivery counts of these partitions are dropped.")
	case groupadmin.StreamsType:
		details = append(details, "The state stores keep their contents; barnabas streams-groups --reset-offsets can delete the internal topics.")
	}
	if err := c.Confirm(action, details...); err != nil {
		return err
	}
	if err := checkUnchanged(c, c.Args[0], p.store, p.own, func(at client.TopicPartition) bool {
		_, moved := offsets[at]
		return moved
	}); err != nil {
		return err
	}
	err := p.store.Alter(c.Context, offsets)
	if errors.Is(err, client.ErrUnknownMember) {
		return adminops.Refuse(kerr.NonEmptyGroup, "A member has joined the group %q.", c.Args[0])
	}
	return err
}
