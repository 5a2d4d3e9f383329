package iceberg

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"math/rand/v2"
	"net/http"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
)

var errStale = errors.New("another task has committed records of the same partitions, so this one reads again from the committed offsets; " +
	"if this repeats, check whether a connector of the same name in another Kafka cluster writes to the table, and rename one")

// commit is the state of a commit across its attempts.
type commit struct {
	*table
	// before and after hold the offset properties of the partitions that have new records. An attempt
	// is sent only while the table has before, and it sets after. Neither changes between attempts.
	before, after map[string]string
	// properties is what the next attempt sets: after, and any new units.
	properties map[string]string
	// added holds the manifests of the new files. They are uploaded before the first attempt.
	added  []record
	merged map[*manifestWriter]*mergedManifest
	// sent is set before the first request. Without it, a table that has after is another task's work.
	sent bool
	// unknown is set once the outcome of an attempt was not learned. It is never cleared, because that
	// attempt may still succeed (invariant 4).
	unknown bool
	// rejected is the manifest list of the last attempt, if the catalog refused it. It is deleted only
	// after the reloaded table has shown that the attempt had no effect.
	rejected string
}

// mergedManifest can replace its sources in any snapshot that has them all.
type mergedManifest struct {
	entry   record // nil if the sources have no live files
	sources []string
}

// commit adds the pending files and their offsets to the table (invariant 2).
func (t *table) commit(ctx context.Context) error {
	p := t.pending
	if p == nil {
		return nil
	}
	if err := finish(ctx, t.openFiles()...); err != nil {
		return err
	}
	if err := t.writePositionDeletes(ctx); err != nil {
		return err
	}
	c := &commit{table: t, merged: map[*manifestWriter]*mergedManifest{}}
	c.before, c.after = t.offsetChanges()
	for _, w := range p.manifests {
		location, err := t.putAvro(ctx, "", w.avro)
		if err != nil {
			return err
		}
		c.added = append(c.added, w.listEntry(location, p.snapshot))
	}
	if err := c.run(ctx); err != nil {
		return err
	}
	for i := range t.progress {
		if at := &t.progress[i]; at.next > at.committed {
			at.stored = c.after[t.offsetKey(t.sink.partitions[i].TopicPartition)]
			at.committed = at.next
		}
	}
	t.pending = nil
	t.sink.task.Log().Debug("committed to a table", "table", t.id.String(), "snapshot", p.snapshot, "rows", p.summary["records"])
	return nil
}

// run makes attempts until one succeeds. After any failure the reloaded offsets tell what has happened.
// An attempt that is still on its way does no harm, since at most one can meet its requirement.
func (c *commit) run(ctx context.Context) error {
	deadline := time.Now().Add(c.sink.commitLimit)
	var backoff retry.Backoff
	for {
		err := c.load(ctx)
		switch {
		case err != nil:
		case c.sent && c.hasOffsets(c.after):
			return c.checkCommitted()
		case !c.hasOffsets(c.before):
			// The files stay if they were sent: a proxy may have repeated an attempt that succeeded.
			return errStale
		default:
			c.pending.uncertain = c.unknown
			if c.rejected != "" {
				c.remove(ctx, c.rejected)
			}
			if err := c.checkPending(); err != nil {
				return readAgain(err)
			}
			c.properties, err = c.commitProperties()
			if err != nil {
				return fmt.Errorf("the task reads again from the committed offsets: %w", err)
			}
			err = c.attempt(ctx)
			if err == nil && c.usesRemovableSpec() {
				err = c.load(ctx)
				if err == nil {
					return c.checkCommitted()
				}
			}
		}
		if err == nil || connect.IsFatal(err) || errors.Is(err, errReplaced) || errors.Is(err, errUnconfirmed) || time.Now().After(deadline) {
			return err
		}
		pause := backoff.Next(20*time.Millisecond, time.Second)
		if !retry.Sleep(ctx, pause/2+rand.N(pause)) {
			return err
		}
	}
}

func (c *commit) attempt(ctx context.Context) error {
	m := &c.loaded.Metadata
	branch := c.config.branch
	c.rejected = ""
	head, exists := m.Refs[branch]
	requirement := object{"type": "assert-ref-snapshot-id", "ref": branch, "snapshot-id": nil}
	base, hasBase := m.Refs[mainBranch] // A new branch begins at the main one.
	if exists {
		base = head
		hasBase = true
		requirement["snapshot-id"] = head.Snapshot
	}
	next := snapshot{ID: c.pending.snapshot, SequenceNumber: m.LastSequenceNumber + 1, TimestampMs: time.Now().UnixMilli(), SchemaID: m.CurrentSchemaID}
	var parent *snapshot
	switch {
	case exists && head.Type != "branch":
		return connect.Fatal(fmt.Errorf("%q is a tag, not a branch", branch))
	case hasBase:
		parent = m.snapshot(base.Snapshot)
		if parent == nil {
			return fmt.Errorf("the metadata lacks the snapshot %d", base.Snapshot)
		}
		next.Parent = &parent.ID
		next.TimestampMs = max(next.TimestampMs, parent.TimestampMs)
	}
	var err error
	next.ManifestList, err = c.writeManifestList(ctx, parent, next.SequenceNumber)
	if err != nil {
		return err
	}
	next.Summary = json.RawMessage(jsonText(c.summary(parent)))
	head.Snapshot = next.ID
	head.Type = "branch"
	setRef := struct {
		Action string `json:"action"`
		Name   string `json:"ref-name"`
		ref
	}{"set-snapshot-ref", branch, head}

	if err := c.sink.confirm(ctx); err != nil {
		return err
	}
	c.sent = true
	c.pending.uncertain = true
	requirements := []object{requirement,
		{"type": "assert-current-schema-id", "current-schema-id": m.CurrentSchemaID},
		{"type": "assert-default-spec-id", "default-spec-id": m.DefaultSpecID}}
	body := updateBody(c.loaded, requirements,
		object{"action": "add-snapshot", "snapshot": next}, setRef, object{"action": "set-properties", "updates": c.properties})
	err = c.sink.catalog.updateOffsets(ctx, c.id, c.loaded, body, c.after)
	switch s := status(err); {
	case s == http.StatusConflict, s == http.StatusNotFound:
		c.rejected = next.ManifestList
		return err
	case s == http.StatusBadRequest:
		// Some catalogs respond so if a commit to another branch has taken the sequence number.
		if loadErr := c.load(ctx); loadErr != nil || c.loaded.Metadata.LastSequenceNumber >= next.SequenceNumber {
			return err
		}
	case s < 400 || s >= 500 || s == http.StatusRequestTimeout:
		c.unknown = true
	}
	return classify(err)
}

func (c *commit) summary(parent *snapshot) map[string]string {
	counts := c.pending.summary
	out := map[string]string{"operation": "overwrite", "kafka.connect.connector": c.sink.task.Connector()}
	if counts["delete-files"] == 0 {
		out["operation"] = "append"
	} else if counts["data-files"] == 0 {
		out["operation"] = "delete"
	}
	var previous map[string]string
	if parent != nil {
		_ = json.Unmarshal(parent.Summary, &previous) // Totals are left out where the parent has none.
	}
	for _, name := range []string{"data-files", "delete-files", "records", "position-deletes", "equality-deletes", "files-size"} {
		if counts[name] > 0 {
			out["added-"+name] = strconv.FormatInt(counts[name], 10)
		}
		if total, err := strconv.ParseInt(previous["total-"+name], 10, 64); err == nil || parent == nil {
			out["total-"+name] = strconv.FormatInt(total+counts[name], 10)
		}
	}
	return out
}

func (c *commit) writeManifestList(ctx context.Context, parent *snapshot, sequence int64) (string, error) {
	header := map[string]string{"format-version": "2", "snapshot-id": strconv.FormatInt(c.pending.snapshot, 10),
		"sequence-number": strconv.FormatInt(sequence, 10), "parent-snapshot-id": "null"}
	var old []record
	if parent != nil {
		header["parent-snapshot-id"] = strconv.FormatInt(parent.ID, 10)
		data, err := c.get(ctx, parent.ManifestList)
		if err != nil {
			return "", err
		}
		err = readAvroFile(data, func(r record) error {
			for _, id := range []int{listContent, listSequence, listMinSequence} { // Version 1 lacks them.
				r[id] = r.number(id)
			}
			if r[listAddedFiles] != int64(0) || r[listExistingFiles] != int64(0) {
				old = append(old, r)
			}
			return nil
		})
		if err != nil {
			return "", connect.Fatal(fmt.Errorf("read %s: %w", parent.ManifestList, err))
		}
	}
	added := slices.Clone(c.added)
	for _, w := range c.pending.manifests {
		merged, err := c.merge(ctx, w, old)
		if err != nil {
			return "", err
		}
		old = slices.DeleteFunc(old, merged.replaces)
		if merged.entry != nil {
			added = append(added, merged.entry)
		}
	}
	for _, manifest := range added {
		setSequence(manifest, sequence)
	}
	list, err := newAvroWriter(manifestListSchema(), header)
	for _, manifest := range append(added, old...) {
		if err == nil {
			err = list.add(manifest)
		}
	}
	if err != nil {
		return "", connect.Fatal(fmt.Errorf("a manifest cannot be listed in format version 2; rewrite the table's manifests: %w", err))
	}
	return c.putAvro(ctx, fmt.Sprintf("snap-%d-", c.pending.snapshot), list)
}

func (m *mergedManifest) replaces(manifest record) bool {
	return slices.Contains(m.sources, manifest.text(listPath))
}

// merge rewrites small manifests of the same kind as like into one, if there are enough of them.
// A later attempt reuses the result, so that a task that merges does not lose every race.
func (c *commit) merge(ctx context.Context, like *manifestWriter, manifests []record) (*mergedManifest, error) {
	if m := c.merged[like]; m != nil && len(slices.DeleteFunc(slices.Clone(manifests), m.replaces))+len(m.sources) == len(manifests) {
		return m, nil
	}
	m := &mergedManifest{}
	sources := c.layout.mergeable(like.manifestKind, manifests)
	// Of two kinds with one spec, the earlier has partition types that have been widened since.
	if len(sources) < 2 || (len(like.partition) > 0 && like.avroSchema != c.layout.data.avroSchema) || !c.layout.hasCurrentSchema(&c.loaded.Metadata) {
		return m, nil
	}
	w, err := newManifestWriter(like.manifestKind)
	if err != nil {
		return nil, err
	}
	for _, source := range sources {
		location := source.text(listPath)
		data, err := c.get(ctx, location)
		if err != nil {
			return nil, err
		}
		if err := w.copyLive(source, data); err != nil {
			return nil, connect.Fatal(fmt.Errorf("merge the manifest %s (commit.manifest-merge.enabled=false avoids this): %w", location, err))
		}
		m.sources = append(m.sources, location)
	}
	if w.files[statusExisting] > 0 {
		location, err := c.putAvro(ctx, "", w.avro)
		if err != nil {
			return nil, err
		}
		m.entry = w.listEntry(location, c.pending.snapshot)
	}
	c.merged[like] = m
	return m, nil
}

// mergeable returns the manifests to merge, the smallest first. It leaves out one that is larger than the
// smaller ones together, so that an entry is not rewritten by every merge. Of 99 new manifests of 8 KiB
// and one of 2 MiB from earlier merges, only the 99 are merged.
func (l *layout) mergeable(kind *manifestKind, manifests []record) (small []record) {
	target := l.number("commit.manifest.target-size-bytes", 8<<20)
	least := l.number("commit.manifest.min-count-to-merge", 100)
	for _, m := range manifests {
		if m.number(listContent) == kind.content && m.number(listSpec) == int64(kind.spec.ID) && m.number(listLength) <= target/2 && m[listKeyMetadata] == nil {
			small = append(small, m)
		}
	}
	if int64(len(small)) < least || strings.EqualFold(l.properties["commit.manifest-merge.enabled"], "false") {
		return nil
	}
	sorting.SortStableFunc(small, func(a, b record) int { return cmp.Compare(a.number(listLength), b.number(listLength)) })
	var total int64
	for i, m := range small {
		size := m.number(listLength)
		if i >= 2 && (total+size > target || size > total) {
			return small[:i]
		}
		total += size
	}
	return small
}
