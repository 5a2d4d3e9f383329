package restore

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"strings"
	"time"

	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
	"barnabas/internal/base/sorting"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/protocol/record"
)

// schemaIDMargin is the number of ids that are skipped for schemas that the backup never saw.
const schemaIDMargin = 1000

const defaultContext = "."

// schemaIDs has the highest id of each context of a schema registry. It is empty for any other topic.
type schemaIDs map[string]int64

// add notes the id of a record, if that is a registry's.
func (ids schemaIDs) add(r *record.Record) {
	var key struct {
		Type    string `json:"keytype"`
		Subject string `json:"subject"`
		Context string `json:"context"`
	}
	if !bytes.Contains(r.Key, []byte(`"keytype"`)) || json.Unmarshal(r.Key, &key) != nil {
		return
	}
	// Barnabas's registry keeps the id of a deleted schema as maxId of a NOOP record.
	var value struct {
		ID    int32 `json:"id"`
		MaxID int32 `json:"maxId"`
	}
	_ = json.Unmarshal(r.Value, &value) // A tombstone or a malformed value takes no id.
	switch {
	case key.Type == "SCHEMA" && strings.HasPrefix(key.Subject, ":."):
		name, _, _ := strings.Cut(key.Subject[1:], ":")
		ids.raise(name, value.ID)
	case key.Type == "SCHEMA":
		ids.raise(defaultContext, value.ID)
	case key.Type == "NOOP" && key.Context != "":
		ids.raise(key.Context, value.MaxID)
	case key.Type == "NOOP" || key.Type == "CONFIG" || key.Type == "MODE":
		ids.raise(defaultContext, 0)
	}
}

func (ids schemaIDs) raise(name string, id int32) {
	ids[name] = max(ids[name], int64(id))
	ids[defaultContext] = max(ids[defaultContext], 0)
}

// planSchemaIDs adds the ids of the newest point to those of a registry's topic (invariant 10).
func (p *Plan) planSchemaIDs(ctx context.Context, t *Topic) error {
	if len(t.schemaIDs) == 0 || t.Partitions != 1 || p.options.Rules.sourceHasStopped {
		t.schemaIDs = nil
		return nil
	}
	if t.lastPoint > 0 {
		err := p.addLaterSchemaIDs(ctx, t)
		if archive.IsGone(err) {
			t.Warn("The schema ids that were issued after the restore point are unknown: %v", err)
		} else if err != nil {
			return err
		}
	}
	p.note("The schema registry of topic %s continues with id %d, so that no id of the old cluster gets another meaning.", t.Name, t.schemaIDs.reserved(defaultContext)+1)
	return nil
}

func (p *Plan) addLaterSchemaIDs(ctx context.Context, t *Topic) error {
	later, err := p.archive.Load(ctx, t.lastPoint)
	if err != nil {
		return err
	}
	id, topic, _ := later.TopicNamed(t.Source)
	if topic.Kind != state.Copied {
		return nil
	}
	var lost damage
	ids := schemaIDs{}
	err = p.archive.Skipping(noteInto(&lost)).ReadRecords(ctx, later, []state.PartitionID{{Topic: id}}, func(_ state.PartitionID, r *record.Record) error {
		ids.add(r)
		return nil
	})
	for name := range t.schemaIDs {
		ids.raise(name, 0)
	}
	ids.skip(lost.offsets())
	for name, id := range ids {
		t.schemaIDs[name] = max(t.schemaIDs[name], id)
	}
	return err
}

// allowForLostSchemas keeps the ids of records that cannot be read from being issued again (invariant 10).
func (t *Topic) allowForLostSchemas(lost damage) {
	if t.saved.Role == state.Schemas {
		t.schemaIDs.skip(lost.offsets())
	}
}

// skip raises each context by the ids that some unknown records can have taken, which is one each.
func (ids schemaIDs) skip(records int64) {
	if records == 0 {
		return
	}
	ids.raise(defaultContext, 0)
	for name, id := range ids {
		ids[name] = id + min(records, (math.MaxInt32-id)/2)
	}
}

// reserved returns the last id that a context skips. Near the end of the ids, it leaves half of the rest.
func (ids schemaIDs) reserved(name string) int64 {
	return ids[name] + min(schemaIDMargin, (math.MaxInt32-ids[name])/2)
}

// reservations returns a batch that registers a soft-deleted schema at the last skipped id of each context,
// or nil. Registries continue above the highest id in their topic, and list no deleted subject. Each record
// has a key of its own, so compaction keeps it.
func (ids schemaIDs) reservations(at kafka.Offset) ([]byte, error) {
	builder := record.NewBuilder(record.BatchOptions{BaseOffset: at})
	count := 0
	for _, name := range sorting.Keys(ids) {
		id := ids.reserved(name)
		if id == ids[name] {
			continue
		}
		subject := fmt.Sprintf("_reserved_by_restore_%d", id)
		schema := fmt.Sprintf(`{"type":"record","name":"%s","fields":[]}`, subject)
		if name != defaultContext {
			subject = ":" + name + ":" + subject
		}
		quoted, err := json.Marshal(subject)
		if err != nil {
			return nil, err
		}
		builder.Append(record.Record{
			Timestamp: time.Now().UnixMilli(),
			Key:       fmt.Appendf(nil, `{"keytype":"SCHEMA","subject":%s,"version":1,"magic":1}`, quoted),
			Value:     fmt.Appendf(nil, `{"subject":%s,"version":1,"id":%d,"schema":%q,"deleted":true}`, quoted, id, schema),
		})
		count++
	}
	if count == 0 {
		return nil, nil
	}
	return builder.Build()
}
