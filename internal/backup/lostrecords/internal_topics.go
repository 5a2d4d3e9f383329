package lostrecords

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
)

// The topics of a registry and of Connect, and the internal topics of Streams, hold the state of a program. Their
// records must not be produced again, and Connect's can have passwords. So they are saved only on request.

// maxSampled is how many records of a topic are read at most to find its role.
const maxSampled = 10_000

// errSampled ends a read that has shown enough.
var errSampled = errors.New("the topic is sampled")

// findInternalTopics sets the role of each topic that may have lost records, and marks the internal ones of Streams.
func findInternalTopics(ctx context.Context, o Options, topics []*topic) error {
	groups, err := o.Source.Admin.ListGroups(ctx, client.GroupFilter{})
	if err != nil {
		return fmt.Errorf("--source: list the groups: %w", err)
	}
	for _, t := range topics {
		if !slices.ContainsFunc(t.partitions, func(p *partition) bool { return p.end.FirstLacking() < p.highWatermark }) {
			continue
		}
		for _, g := range groups {
			t.isOfStreams = t.isOfStreams || archive.IsStreamsTopic(g.GroupID, t.Name)
		}
		// A topic that the promoted cluster lacks may be compacted at the source.
		mayBeCompacted := t.isCompacted || t.promoted.Partitions == 0
		if t.isOfStreams || (!mayBeCompacted && t.Partitions > 1) {
			continue
		}
		t.role, err = readRole(ctx, o.Source, t, mayBeCompacted)
		if err != nil {
			return fmt.Errorf("topic %s: %w", t.Name, err)
		}
	}
	return nil
}

// readRole reads the first record of a topic, and goes on while the keys may be Connect's.
func readRole(ctx context.Context, source *inspect.Cluster, t *topic, mayBeCompacted bool) (role state.Role, err error) {
	count := 0
	err = source.Read(ctx, t.wholeRanges(), func(r *client.Record) error {
		role = inspect.SecretRoleOf(r.Key, r.Value)
		if role == "" && mayBeCompacted {
			role = roleOfKey(r.Key)
		}
		count++
		if role != "" || !inspect.MayBeConnects(r.Key) || count == maxSampled {
			return errSampled
		}
		return nil
	})
	if errors.Is(err, errSampled) {
		return role, nil
	}
	return role, err
}

// roleOfKey is stricter than the backup's guess, because a wrong result would leave an application's records unsaved.
// In a key of Connect's offsets, an object follows the connector's name.
func roleOfKey(key []byte) state.Role {
	role := inspect.GuessRole(key)
	if role == state.ConnectOffsets && !bytes.Contains(key, []byte(`",{`)) {
		return ""
	}
	return role
}

func (t *topic) wholeRanges() map[client.TopicPartition]inspect.Range {
	ranges := map[client.TopicPartition]inspect.Range{}
	for _, p := range t.partitions {
		ranges[p.name] = inspect.Range{Start: int64(p.start), End: int64(p.stableEnd)}
	}
	return ranges
}

func (t *topic) isInternal() bool { return t.isOfStreams || t.role != "" }

// reportServiceChanges names the schemas and connectors of the source that the promoted cluster lacks.
func reportServiceChanges(ctx context.Context, source *inspect.Cluster, t *topic, report *Report) error {
	switch t.role {
	case state.Schemas:
		return reportSchemas(ctx, source, t, report)
	case state.ConnectConfigs:
		return reportConnectors(ctx, source, t, report)
	}
	return nil
}

// reportSchemas reads the whole topic, because a later subject can use an id that the promoted registry has.
func reportSchemas(ctx context.Context, source *inspect.Cluster, t *topic, report *Report) error {
	isPromoted := map[int32]bool{}
	err := source.Read(ctx, t.wholeRanges(), func(r *client.Record) error {
		var key struct {
			Type string `json:"keytype"`
		}
		var value struct {
			ID int32 `json:"id"`
		}
		if json.Unmarshal(r.Key, &key) == nil && key.Type == "SCHEMA" && json.Unmarshal(r.Value, &value) == nil {
			isPromoted[value.ID] = isPromoted[value.ID] || !t.lacks(r)
		}
		return nil
	})
	var ids []string
	for _, id := range sorting.Keys(isPromoted) {
		if !isPromoted[id] {
			report.SchemaIDs = append(report.SchemaIDs, id)
			ids = append(ids, strconv.Itoa(int(id)))
		}
	}
	if len(ids) > 0 {
		report.note("Only the old registry has the schemas with these ids: %s. Nobody can decode records with them until they are copied.", listNames(ids))
	}
	return err
}

// reportConnectors counts from the end at the restore point, also if the backup has left out the topic's records.
func reportConnectors(ctx context.Context, source *inspect.Cluster, t *topic, report *Report) error {
	changed := map[string]bool{}
	err := source.Read(ctx, t.wholeRanges(), func(r *client.Record) error {
		name, isConnector := strings.CutPrefix(string(r.Key), "connector-")
		if isConnector && kafka.Offset(r.Offset) >= t.partitions[r.Partition].end.End {
			changed[strconv.Quote(name)] = true
		}
		return nil
	})
	if len(changed) > 0 {
		report.note("After the promoted restore point, the old cluster has created, changed or deleted %s: %s. Repeat that through Connect's API.",
			phrase.Counted(len(changed), "connector"), listNames(sorting.Keys(changed)))
	}
	return err
}

// hasRegistry reports whether one of some topics is known to be a registry's.
func hasRegistry(topics []*topic) bool {
	return slices.ContainsFunc(topics, func(t *topic) bool { return t.role == state.Schemas || t.Name == "_schemas" })
}
