package iceberg

import (
	"context"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/connect"
)

// An offset is the table property kafka.connect.offset/<connector>/<branch>/<topic>/<partition>, with the
// value <offset>/<topic id>. It is not in a snapshot's summary, because snapshots expire.

func offsetPrefix(connector string) string { return "kafka.connect.offset/" + escape(connector) + "/" }

func partitionSuffix(p client.TopicPartition) string {
	return "/" + p.Topic + "/" + strconv.Itoa(int(p.Partition))
}

// progress is the position of a table in an assigned partition.
type progress struct {
	// stored is the property as the task found it or last wrote it. A commit requires it to be unchanged.
	stored string
	// committed is the offset in stored, and next the offset after the last record that was written.
	// next is never below committed, and the records between them are in table.pending. Only a
	// successful commit moves committed and stored.
	committed, next int64
}

func (t *table) offsetKey(p client.TopicPartition) string {
	return offsetPrefix(t.sink.task.Connector()) + escape(t.config.branch) + partitionSuffix(p)
}

// readOffsets is called once, before the task writes to the table.
func (t *table) readOffsets() error {
	task := t.sink.task
	t.progress = make([]progress, len(t.sink.partitions))
	for i, p := range t.sink.partitions {
		key := t.offsetKey(p.TopicPartition)
		stored, found := t.loaded.Metadata.Properties[key]
		if !found {
			continue
		}
		number, id, _ := strings.Cut(stored, "/")
		offset, err := strconv.ParseInt(number, 10, 64)
		if err != nil || offset < 0 {
			return connect.Fatal(fmt.Errorf("the property %s is not an offset: %q", key, stored))
		}
		switch shared := p.origin.SharedEnd(id, p.Partition); {
		case shared > 0:
			// The topic was restored from the table's. The table has the restored records below its offset,
			// but those from shared on are new, even if the lost ones had the same offsets.
			offset = min(offset, shared)
		case p.isOtherID(id):
			task.Log().Warn("the table's offset has another topic id and is ignored: the topic was created again or restored, or a connector of the same name in another Kafka cluster "+
				"writes to the table and needs another name", "table", t.id.String(), "partition", p.String())
			offset = 0
		}
		if offset > max(task.Committed()[p.TopicPartition].Offset, p.next-1) {
			task.Log().Info("the table's offset is ahead of the group's, so the records before it are skipped; to write them again, stop the connector and reset its offsets through the REST API",
				"table", t.id.String(), "partition", p.String(), "offset", offset)
		}
		t.progress[i] = progress{stored: stored, committed: offset, next: offset}
	}
	return nil
}

// offsetChanges returns the properties that the next commit expects and those that it sets.
func (t *table) offsetChanges() (before, after map[string]string) {
	before = map[string]string{}
	after = map[string]string{}
	for i, at := range t.progress {
		if p := t.sink.partitions[i]; at.next > at.committed {
			key := t.offsetKey(p.TopicPartition)
			before[key] = at.stored
			after[key] = strconv.FormatInt(at.next, 10) + "/" + p.topicID
		}
	}
	return before, after
}

func (t *table) hasOffsets(offsets map[string]string) bool {
	return hasProperties(t.loaded.Metadata.Properties, offsets)
}

func hasProperties(properties, want map[string]string) bool {
	for key, value := range want {
		if properties[key] != value {
			return false
		}
	}
	return true
}

// AlterOffsets removes the offsets of the partitions from the tables, so that those of the group apply.
func (c *connector) AlterOffsets(ctx context.Context, connector string, offsets map[client.TopicPartition]int64) error {
	catalog, err := openCatalog(ctx, c.limits, c.catalog)
	if err != nil {
		return err
	}
	defer catalog.close()
	var tables []identifier
	if c.dynamic {
		tables, err = catalog.list(ctx)
		if err != nil {
			return err
		}
	}
	for _, name := range c.tables {
		tables = append(tables, strings.Split(name, "."))
	}
	altered := map[string]bool{}
	for p := range offsets {
		altered[partitionSuffix(p)] = true
	}
	for _, id := range tables {
		l, err := catalog.load(ctx, id)
		if status(err) == http.StatusNotFound || (c.dynamic && hidden(err)) {
			continue
		} else if err != nil {
			return err
		}
		var removals []string
		absent := map[string]string{}
		for key := range l.Metadata.Properties {
			rest, ours := strings.CutPrefix(key, offsetPrefix(connector))
			if _, partition, _ := strings.Cut(rest, "/"); ours && (offsets == nil || altered["/"+partition]) {
				removals = append(removals, key)
				absent[key] = ""
			}
		}
		if len(removals) > 0 {
			body := updateBody(l, nil, object{"action": "remove-properties", "removals": removals})
			if err := catalog.updateOffsets(ctx, id, l, body, absent); err != nil {
				return err
			}
		}
	}
	return nil
}
