package task

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"math"
	"net/http"
	"slices"
	"strconv"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/worker/offsets"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

// Offset is an offset of a source or sink as the REST API has it. A nil Offset deletes.
type Offset struct {
	Partition map[string]any `json:"partition"`
	Offset    map[string]any `json:"offset"`
}

func (r *Runner) withConnector(config map[string]string, use func(connector) error) (err error) {
	c, err := r.usable(config)
	if err != nil {
		return err
	}
	defer func() { err = c.secrets.hideIn(errors.Join(err, c.Close())) }()
	defer recovered(&err)
	err = use(c)
	if _, isRefusal := errors.AsType[*refusal](err); isRefusal {
		return httpd.Errorf(http.StatusForbidden, "%v", err)
	}
	return err
}

// requireForOffsets is require, but needs no owner if it needs no right. An administrator can so inspect and reset the
// offsets of a deleted user's connector.
func requireForOffsets(ctx context.Context, c connector, rights []access.Right) error {
	if len(rights) == 0 {
		return nil
	}
	return c.rights.require(ctx, rights...)
}

// toModifyOffsets returns the rights that Kafka would ask of a user who makes changes to a sink's offsets. Nil deletes all.
func toModifyOffsets(c *plugins.Settings, changes map[client.TopicPartition]int64) (rights []access.Right) {
	if changes == nil {
		return onGroup(c, kmsg.ACLOperationDelete)
	}
	for p, offset := range changes {
		op := kmsg.ACLOperationRead
		if offset < 0 {
			op = kmsg.ACLOperationDelete
		}
		rights = append(rights, access.OnTopic(kmsg.ACLOperationRead, p.Topic))
		rights = append(rights, onGroup(c, op)...)
	}
	return rights
}

func (r *Runner) withSourceOffsets(ctx context.Context, c connector, use func(*sourceOffsets, offsets.Set) error) error {
	store, err := r.openSourceOffsets(ctx, c)
	if err != nil {
		return err
	}
	set, err := store.load(ctx)
	if err == nil {
		err = use(store, set)
	}
	return errors.Join(err, store.Close())
}

func (r *Runner) groupOf(c connector) string {
	return r.consumerProperties(&c.Settings, "")["group.id"]
}

// Offsets returns the committed offsets of a connector, sorted by partition.
func (r *Runner) Offsets(ctx context.Context, config map[string]string) (all []Offset, err error) {
	all = []Offset{}
	err = r.withConnector(config, func(c connector) error {
		if c.Report.Kind == plugins.Source {
			return r.withSourceOffsets(ctx, c, func(_ *sourceOffsets, set offsets.Set) error {
				for _, id := range sorting.Keys(set) {
					all = append(all, Offset{Partition: set[id].Partition, Offset: set[id].Offset})
				}
				return nil
			})
		}
		onChosenGroup := onGroup(&c.Settings, kmsg.ACLOperationDescribe)
		if err := requireForOffsets(ctx, c, onChosenGroup); err != nil {
			return err
		}
		return r.withAdmin(r.adminProperties(&c.Settings), func(admin *client.Admin) error {
			committed, err := admin.ListConsumerGroupOffsets(ctx, r.groupOf(c))
			maps.DeleteFunc(committed, func(p client.TopicPartition, _ client.OffsetAndMetadata) bool { // Others may use that group too.
				return len(onChosenGroup) > 0 && !c.rights.has(access.OnTopic(kmsg.ACLOperationDescribe, p.Topic))
			})
			for _, p := range sorting.KeysFunc(committed, func(a, b client.TopicPartition) int {
				return cmp.Or(cmp.Compare(a.Topic, b.Topic), cmp.Compare(a.Partition, b.Partition))
			}) {
				all = append(all, Offset{Partition: map[string]any{"kafka_topic": p.Topic, "kafka_partition": p.Partition}, Offset: map[string]any{"kafka_offset": committed[p].Offset}})
			}
			return err
		})
	})
	return all, err
}

// AlterOffsets changes the offsets of a stopped connector, and returns a message for the user.
func (r *Runner) AlterOffsets(ctx context.Context, config map[string]string, changes []Offset) (message string, err error) {
	if len(changes) == 0 {
		return "", httpd.Errorf(http.StatusBadRequest, "Partitions / offsets need to be provided for an alter offsets request")
	}
	return r.modifyOffsets(ctx, config, changes, "altered")
}

// ResetOffsets deletes all offsets of a stopped connector.
func (r *Runner) ResetOffsets(ctx context.Context, config map[string]string) (message string, err error) {
	return r.modifyOffsets(ctx, config, nil, "reset")
}

// modifyOffsets deletes all offsets if changes is nil.
func (r *Runner) modifyOffsets(ctx context.Context, config map[string]string, changes []Offset, verb string) (string, error) {
	deletes := changes == nil || slices.ContainsFunc(changes, func(o Offset) bool { return o.Offset == nil })
	err := r.withConnector(config, func(c connector) error {
		if c.Report.Kind == plugins.Sink {
			return r.modifySinkOffsets(ctx, c, changes)
		}
		return r.withSourceOffsets(ctx, c, func(store *sourceOffsets, set offsets.Set) error {
			if changes == nil {
				for _, entry := range set {
					changes = append(changes, Offset{Partition: entry.Partition})
				}
			}
			var all []offsets.Change
			for _, change := range changes {
				id, err1 := offsets.AppendPosition(nil, change.Partition)
				_, records, err2 := set.Update(c.Name, string(id), change.Offset)
				if err := cmp.Or(err1, err2); err != nil {
					return httpd.Errorf(http.StatusBadRequest, "%v", err)
				}
				all = append(all, records...)
			}
			return store.write(ctx, all, nil)
		})
	})
	if err == nil && deletes {
		err = r.forgetCoverage(ctx, config["name"])
	}
	if err != nil {
		return "", err
	}
	return "The offsets for this connector have been " + verb + " successfully", nil
}

func (r *Runner) modifySinkOffsets(ctx context.Context, c connector, changes []Offset) error {
	parsed, err := parseSinkOffsets(changes)
	if err != nil {
		return httpd.Errorf(http.StatusBadRequest, "%v", err)
	}
	if err := requireForOffsets(ctx, c, toModifyOffsets(&c.Settings, parsed)); err != nil {
		return err
	}
	group := r.groupOf(c)
	return r.withAdmin(r.adminProperties(&c.Settings), func(admin *client.Admin) error {
		// The target must not change if the group's offsets then cannot.
		groups, err := admin.DescribeConsumerGroups(ctx, group)
		if err != nil && !errors.Is(err, client.ErrUnknownGroup) {
			return err
		}
		if len(groups[group].Members) > 0 {
			return httpd.Errorf(http.StatusConflict, "The consumer group %s still has members. Try again when the connector's tasks have stopped.", group)
		}
		if target, ok := c.Instance.(connect.OffsetAlterer); ok {
			if err := target.AlterOffsets(ctx, c.Name, parsed); err != nil {
				return err
			}
		}
		set := client.Offsets{}
		deleted := []client.TopicPartition(nil)
		for p, offset := range parsed {
			if offset < 0 {
				deleted = append(deleted, p)
			} else {
				set[p] = client.At(offset)
			}
		}
		if len(set) > 0 {
			if err := admin.AlterConsumerGroupOffsets(ctx, group, set); err != nil {
				return err
			}
		}
		err = nil
		if changes == nil {
			err = admin.DeleteConsumerGroups(ctx, group)
		} else if len(deleted) > 0 {
			err = admin.DeleteConsumerGroupOffsets(ctx, group, deleted...)
		}
		if errors.Is(err, client.ErrUnknownGroup) {
			return nil
		}
		return err
	})
}

// parseSinkOffsets returns -1 for an offset to delete, and nil for nil.
func parseSinkOffsets(changes []Offset) (parsed map[client.TopicPartition]int64, err error) {
	number := func(value any, limit int64) (int64, bool) {
		if f, ok := value.(float64); ok {
			value = strconv.FormatFloat(f, 'f', -1, 64)
		}
		n, err := strconv.ParseInt(fmt.Sprint(value), 10, 64)
		return n, err == nil && n >= 0 && n <= limit
	}
	for _, change := range changes {
		topic, _ := change.Partition["kafka_topic"].(string)
		partition, ok := number(change.Partition["kafka_partition"], math.MaxInt32)
		if topic == "" || !ok {
			return nil, errors.New("the partition of a sink's offset needs kafka_topic, and a whole number that is not negative in kafka_partition")
		}
		offset := int64(-1)
		if change.Offset != nil {
			offset, ok = number(change.Offset["kafka_offset"], math.MaxInt64)
			if !ok {
				return nil, errors.New("a sink's offset must be null, or have a whole number that is not negative in kafka_offset")
			}
		}
		if parsed == nil {
			parsed = map[client.TopicPartition]int64{}
		}
		parsed[client.TopicPartition{Topic: topic, Partition: int32(partition)}] = offset
	}
	return parsed, nil
}
