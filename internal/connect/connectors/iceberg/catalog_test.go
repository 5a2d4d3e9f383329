package iceberg

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"

	"github.com/twmb/avro/ocf"

	"barnabas/internal/connect/drivers/parquet/parquettest"
)

// fakeCatalog is a REST catalog with the namespace db, whose tables are in a temporary directory.
type fakeCatalog struct {
	*testing.T
	url, dir string

	mu     sync.Mutex
	tables map[string]*metadata // guarded by mu
	// onCommit holds what happens instead of the next commits of snapshots. Each function returns the
	// status to respond with, and may call apply. It runs without the lock.
	onCommit []func(apply func() int) int // guarded by mu
	// failedLoads is the number of the next loads that fail.
	failedLoads int // guarded by mu
}

func must[T any](value T, err error) T {
	if err != nil {
		panic(err)
	}
	return value
}

func newCatalog(t *testing.T) *fakeCatalog {
	c := &fakeCatalog{T: t, dir: t.TempDir(), tables: map[string]*metadata{}}
	routes := http.NewServeMux()
	routes.HandleFunc("GET /v1/config", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, "{}") })
	routes.HandleFunc("GET /v1/namespaces", func(w http.ResponseWriter, _ *http.Request) { _, _ = io.WriteString(w, `{"namespaces":[["db"]]}`) })
	routes.HandleFunc("GET /v1/namespaces/db/tables", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"identifiers":[{"name":"a"}]}`)
	})
	routes.HandleFunc("POST /v1/namespaces", func(http.ResponseWriter, *http.Request) {})
	routes.HandleFunc("POST /v1/namespaces/db/tables", c.create)
	routes.HandleFunc("GET /v1/namespaces/db/tables/{name}", c.load)
	routes.HandleFunc("POST /v1/namespaces/db/tables/{name}", c.update)
	server := httptest.NewServer(routes)
	t.Cleanup(server.Close)
	c.url = server.URL
	return c
}

func (c *fakeCatalog) do(f func()) {
	c.mu.Lock()
	defer c.mu.Unlock()
	f()
}

func (c *fakeCatalog) intercept(commits ...func(apply func() int) int) {
	c.do(func() { c.onCommit = commits })
}

func (c *fakeCatalog) decode(r *http.Request, into any) {
	if err := json.NewDecoder(r.Body).Decode(into); err != nil {
		c.Error(err)
	}
}

func (c *fakeCatalog) create(w http.ResponseWriter, r *http.Request) {
	var request struct {
		Name       string
		Schema     schemaJSON
		Spec       spec `json:"partition-spec"`
		Properties map[string]string
	}
	c.decode(r, &request)
	c.do(func() {
		if c.tables[request.Name] != nil {
			w.WriteHeader(http.StatusConflict)
			return
		}
		c.tables[request.Name] = &metadata{FormatVersion: 2, UUID: newName(), Location: filepath.Join(c.dir, request.Name), LastColumnID: 100,
			Schemas: []schemaJSON{request.Schema}, Specs: []spec{request.Spec}, Properties: request.Properties, Refs: map[string]ref{}}
	})
}

func (c *fakeCatalog) load(w http.ResponseWriter, r *http.Request) {
	c.do(func() {
		if c.failedLoads > 0 {
			c.failedLoads--
			w.WriteHeader(http.StatusServiceUnavailable)
			return
		}
		m := c.tables[r.PathValue("name")]
		if m == nil {
			w.WriteHeader(http.StatusNotFound)
			_, _ = io.WriteString(w, `{"error":{"type":"NoSuchTableException","message":"from the test catalog"}}`)
			return
		}
		_, _ = io.WriteString(w, jsonText(object{"metadata": m}))
	})
}

type updateRequest struct {
	Requirements []struct {
		Type, Ref, UUID string
		Snapshot        int64 `json:"snapshot-id"`
		Schema          int   `json:"current-schema-id"`
		Spec            int   `json:"default-spec-id"`
	}
	Updates []struct {
		ref
		Action   string
		Name     string   `json:"ref-name"`
		Added    snapshot `json:"snapshot"`
		Updates  map[string]string
		Removals []string
		Spec     spec
		Schema   schemaJSON
	}
}

func (c *fakeCatalog) update(w http.ResponseWriter, r *http.Request) {
	var request updateRequest
	c.decode(r, &request)
	handle := func(apply func() int) int { return apply() }
	c.do(func() {
		if request.Updates[0].Action == "add-snapshot" && len(c.onCommit) > 0 {
			handle = c.onCommit[0]
			c.onCommit = c.onCommit[1:]
		}
	})
	name := r.PathValue("name")
	status := handle(func() (status int) {
		c.do(func() { status = request.apply(c.tables[name]) })
		return status
	})
	w.WriteHeader(status)
	if status == http.StatusOK {
		c.do(func() { _, _ = io.WriteString(w, jsonText(object{"metadata": c.tables[name]})) })
	}
}

func (r *updateRequest) apply(m *metadata) int {
	for _, q := range r.Requirements {
		if (q.Type == "assert-table-uuid" && q.UUID != m.UUID) || (q.Type == "assert-ref-snapshot-id" && q.Snapshot != m.Refs[q.Ref].Snapshot) {
			return http.StatusConflict
		}
		if (q.Type == "assert-current-schema-id" && q.Schema != m.CurrentSchemaID) || (q.Type == "assert-default-spec-id" && q.Spec != m.DefaultSpecID) {
			return http.StatusConflict
		}
	}
	for _, u := range r.Updates {
		switch u.Action {
		case "add-snapshot":
			m.Snapshots = append(m.Snapshots, u.Added)
			m.LastSequenceNumber = u.Added.SequenceNumber
		case "set-snapshot-ref":
			m.Refs[u.Name] = u.ref
		case "set-properties":
			maps.Copy(m.Properties, u.Updates)
		case "remove-properties":
			maps.DeleteFunc(m.Properties, func(key, _ string) bool { return slices.Contains(u.Removals, key) })
		case "add-spec":
			m.Specs = append(m.Specs, u.Spec)
		case "add-schema":
			m.CurrentSchemaID = len(m.Schemas)
			u.Schema.ID = m.CurrentSchemaID
			m.Schemas = append(m.Schemas, u.Schema)
		}
	}
	return http.StatusOK
}

// readAvro and readParquet share no code with the sink's writers.
func readAvro(location any) (records []object) {
	reader := must(ocf.NewReader(bytes.NewReader(must(os.ReadFile(location.(string))))))
	for {
		var r any
		if err := reader.Decode(&r); errors.Is(err, io.EOF) {
			return records
		} else if err != nil {
			panic(err)
		}
		records = append(records, r.(object))
	}
}

func readParquet(location string) [][]string {
	return must(parquettest.Rows(must(os.ReadFile(location))))
}

// liveFile is a file of a snapshot. Its partition is empty under a spec without fields.
type liveFile struct {
	path, content, partition string
	sequence                 int64
	rows                     [][]string
}

func (c *fakeCatalog) liveFiles(name, branch string) (files []liveFile) {
	var head *snapshot
	c.do(func() {
		if m := c.tables[name]; m != nil {
			head = m.snapshot(m.Refs[branch].Snapshot)
		}
	})
	if head == nil {
		return nil
	}
	for _, manifest := range readAvro(head.ManifestList) {
		for _, entry := range readAvro(manifest["manifest_path"]) {
			d := entry["data_file"].(object)
			f := liveFile{path: d["file_path"].(string), content: fmt.Sprint(d["content"]), sequence: manifest["sequence_number"].(int64)}
			if sequence, explicit := entry["sequence_number"].(int64); explicit {
				f.sequence = sequence
			}
			if partition := d["partition"].(object); len(partition) > 0 {
				f.partition = fmt.Sprint(partition)
			}
			f.rows = readParquet(f.path)
			if (f.content == "0") != (fmt.Sprint(manifest["content"]) == "0") || d["record_count"] != int64(len(f.rows)) {
				c.Fatalf("the manifest %v misdescribes %v", manifest, d)
			}
			c.checkPruning(manifest, d, &f)
			if fmt.Sprint(entry["status"]) != "2" {
				files = append(files, f)
			}
		}
	}
	return files
}

// checkPruning checks what lets a reader skip a file: the bounds of its first column, its partition
// by the second column, and the ranges of its manifest.
func (c *fakeCatalog) checkPruning(manifest, description object, f *liveFile) {
	within := func(lower, value, upper any) bool {
		text := fmt.Sprintf("%s", value)
		return fmt.Sprintf("%s", lower) <= text && text <= fmt.Sprintf("%s", upper)
	}
	first := func(bounds string) any { return description[bounds].([]any)[0].(object)["value"] }
	valid := manifest["min_sequence_number"].(int64) <= f.sequence
	partition, partitioned := description["partition"].(object)["v"]
	if partitioned {
		summary := manifest["partitions"].([]any)[0].(object)
		valid = valid && within(summary["lower_bound"], partition, summary["upper_bound"])
	}
	for _, row := range f.rows {
		valid = valid && within(first("lower_bounds"), row[0], first("upper_bounds")) && (!partitioned || f.content != "0" || row[1] == partition)
	}
	if !valid {
		c.Fatalf("a reader would skip rows of %v in %v", description, manifest)
	}
}

// deletes applies the rules of Iceberg's specification to a row of a data file whose first columns are the id.
func (f *liveFile) deletes(data *liveFile, position int) bool {
	has := func(row ...string) bool {
		return slices.ContainsFunc(f.rows, func(r []string) bool { return slices.Equal(r, row) })
	}
	switch f.content {
	case "1":
		return f.sequence >= data.sequence && f.partition == data.partition && has(data.path, fmt.Sprint(position))
	case "2":
		return f.sequence > data.sequence && (f.partition == "" || f.partition == data.partition) && has(data.rows[position][:len(f.rows[0])]...)
	}
	return false
}

// expect compares the rows that a reader sees in "table" or "table@branch", in any order.
func (c *fakeCatalog) expect(table string, want ...string) {
	c.Helper()
	name, branch, found := strings.Cut(table, "@")
	if !found {
		branch = mainBranch
	}
	var got []string
	files := c.liveFiles(name, branch)
	for _, data := range files {
		for position, row := range data.rows {
			if data.content == "0" && !slices.ContainsFunc(files, func(f liveFile) bool { return f.deletes(&data, position) }) {
				got = append(got, strings.Join(row, ""))
			}
		}
	}
	slices.Sort(got)
	if !slices.Equal(got, slices.Sorted(slices.Values(want))) {
		c.Fatalf("table %s:\ngot  %.40v\nwant %.40v", table, got, want)
	}
}

func (c *fakeCatalog) countFiles() (count int) {
	c.check(filepath.WalkDir(c.dir, func(_ string, entry fs.DirEntry, err error) error {
		if err == nil && !entry.IsDir() {
			count++
		}
		return err
	}))
	return count
}

func (c *fakeCatalog) check(err error) {
	c.Helper()
	if err != nil {
		c.Fatal(err)
	}
}
