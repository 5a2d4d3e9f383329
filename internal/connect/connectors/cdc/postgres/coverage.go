package postgres

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/connectors/cdc"
)

const (
	// A running task checks its tables after coverageIntervals times status.update.interval.ms, but spends
	// only one part in coverageShare of its time on that. A check takes coverageTimeout at most.
	coverageIntervals = 6
	coverageShare     = 50
	coverageTimeout   = 5 * time.Second
	// maxNames bounds the tables that a warning names.
	maxNames = 10

	snapshotAdvice = `read their rows with a snapshot; see barnabas manual connect/cdc-postgresql#changes-that-the-server-does-not-send`
	noTables       = "no table matches the include and exclude lists; they match whole names, such as public.orders"
	unpublished    = "the changes of captured tables are not in the publication; add each table with a replica identity; " +
		"for a partitioned table, capture its partitions or use publish.via.partition.root"
	unlogged = "these tables or partitions are unlogged, so their changes get no events; run ALTER TABLE with SET LOGGED, and then " + snapshotAdvice
)

// coverage is what a task remembers between two checks that the server sends all changes of the captured tables.
type coverage struct {
	// due is the time of the next check, and earliest that of one for a change in the catalog.
	due, earliest time.Time
	// catalog is the last result of watchCatalog, and catalogDue the time of the next.
	catalog    string
	catalogDue time.Time
	// logged holds the warnings of the last check, which the next one does not repeat, and failure its error.
	logged  map[string]bool
	failure string
	// partitions holds the tables and their partitions at the last check. It is nil before the first.
	partitions map[[2]int64]bool
	// sameLists is set unless the tables that are published next may be missing because the lists have changed.
	sameLists bool
	// unpublishedAtOpen counts the tables that the task could not publish when it opened.
	unpublishedAtOpen int
}

// member is a captured table or one of its partitions.
type member struct {
	OID  int64
	Name string
	// Regclass is the name as it stands in a statement.
	Regclass string
	Leaf     bool
	// Full and Nothing are replica identities.
	Full, Nothing bool
	Identity      []string
	Columns       []string
	Generated     []string
	Key           []string
	KeyRank       keyRank
	// Deferrable is set if two rows can have the same Key within a transaction.
	Deferrable bool
	// Attached is set for a partition that existed before the transaction that made it one.
	Attached bool
	// Renamed is set if the table has got another name, schema or owner since the command that created it.
	Renamed  bool
	Hidden   bool
	Unlogged bool
	// Notes holds those of the event triggers.
	Notes string
	// HadDeletes is from the server's statistics, which lag and can be reset.
	HadDeletes bool
}

// withPartitions begins a query with tree(top, oid), which pairs each of some tables with itself and with
// its partitions. Unlike pg_partition_tree, it takes no locks.
func withPartitions(oids string) string {
	return `WITH RECURSIVE tree(top, oid) AS (SELECT o, o FROM unnest('{` + oids + `}'::oid[]) o
		UNION ALL SELECT top, inhrelid FROM tree JOIN pg_inherits ON inhparent = tree.oid JOIN pg_class c ON c.oid = inhrelid AND c.relispartition) `
}

// members returns each table, followed by its partitions, by the table's OID.
func (s *session) members(ctx context.Context, tables []*table) (map[int64][]member, error) {
	var oids []string
	for _, t := range tables {
		oids = append(oids, fmt.Sprint(t.oid))
	}
	const columns = "SELECT json_agg(attname ORDER BY attnum) FROM pg_attribute WHERE attrelid = c.oid AND attnum > 0 AND NOT attisdropped"
	rows, err := s.query(ctx, withPartitions(strings.Join(oids, ","))+`SELECT top, json_build_object('OID', c.oid::bigint, 'Name', c.relname, 'Regclass', c.oid::regclass::text, 'Nothing', c.relreplident = 'n',
			'Renamed', `+isRenamed+`, 'Notes', `+triggerNotes+`, 'HadDeletes', pg_stat_get_tuples_deleted(c.oid) > 0,
			'Leaf', c.relkind = 'r', 'Unlogged', c.relpersistence = 'u', 'Full', c.relreplident = 'f', 'Columns', (`+columns+`), 'Generated', (`+columns+` AND attgenerated <> ''),
			'Identity', (`+columns+` AND EXISTS (SELECT FROM pg_index i WHERE indrelid = c.oid AND indimmediate AND attnum = ANY ((indkey::int2[])[0:indnkeyatts - 1])
				AND (indisprimary AND c.relreplident = 'd' OR indisreplident))),
			'Key', (`+columns+` AND attnum = ANY (k.columns)), 'KeyRank', 1 + k.indisprimary::int, 'Deferrable', NOT k.indimmediate,
			'Attached', EXISTS (SELECT FROM pg_inherits i, pg_type y WHERE inhrelid = c.oid AND y.oid = c.reltype AND NOT i.xmin = y.xmin), 'Hidden', `+hidesRows+`)
		FROM tree JOIN pg_class c USING (oid) LEFT JOIN LATERAL (`+keyIndex("c.oid")+`) k ON true ORDER BY c.oid <> top, c.relname`)
	if err != nil {
		return nil, err
	}
	members := map[int64][]member{}
	for _, r := range rows {
		var m member
		if err := json.Unmarshal([]byte(r[1]), &m); err != nil {
			return nil, err
		}
		members[integer(r[0])] = append(members[integer(r[0])], m)
	}
	return members, nil
}

// watchCoverage publishes new tables and repeats checkCoverage when that is due. It has its own session, so that no failure affects capture.
func (s *source) watchCoverage(ctx context.Context) {
	began := time.Now()
	if began.Before(s.coverage.due) {
		return
	}
	limited, cancel := context.WithTimeout(ctx, coverageTimeout)
	defer cancel()
	conn, err := s.login(limited, "false")
	if err == nil {
		_, err = conn.query(limited, "SET lock_timeout = 200")
	}
	if err == nil {
		err = s.followCatalog(limited, conn)
	}
	conn.close()
	if ctx.Err() == nil {
		s.endCoverageCheck(began, err)
	}
}

func (s *source) endCoverageCheck(began time.Time, err error) {
	failure := ""
	if err != nil {
		failure = s.explain(err).Error()
	}
	if failure != "" && failure != s.coverage.failure {
		s.log.Warn("the check of the publication and the captured tables has failed; capture continues", "error", failure)
	}
	s.coverage.failure = failure
	s.coverage.earliest = time.Now().Add(catalogShare * time.Since(began))
	if err != nil && !connect.IsFatal(s.explain(err)) {
		s.coverage.catalog = "" // a new table may still be missing, as after a wait for its lock
	}
	s.coverage.due = time.Now().Add(max(coverageIntervals*s.statusInterval, coverageShare*time.Since(began)))
}

// findings holds the names that belong to each warning.
type findings map[string][]string

func (f findings) add(warning string, id cdc.TableID, details ...string) {
	name := id.String()
	if len(details) > 0 {
		name += " (" + strings.Join(details, ", ") + ")"
	}
	f[warning] = append(f[warning], name)
}

func someNames(names []string) string { return strings.Join(names[:min(len(names), maxNames)], ",") }

// checkCoverage warns about changes that the server does not send, and about tables whose events cannot keep a copy.
func (s *source) checkCoverage(now *survey) error {
	if now.publication == nil {
		return connect.Fatal(fmt.Errorf("the publication %s has been dropped", s.publication))
	}
	found := findings{}
	partitions := map[[2]int64]bool{}
	for _, t := range withoutOverlap(now.tables) {
		if err := s.inspectTable(t, now.members[t.oid], found, partitions); err != nil {
			return err
		}
	}
	for _, t := range now.unpublished() {
		found.add(unpublished, t.id)
	}
	s.coverage.partitions = partitions
	s.reportCoverage(found, len(now.tables) == 0, s.missingOperations(now.publication.operations))
	return nil
}

// unpublishedTables returns the tables whose changes the server sends under no captured name.
func unpublishedTables(tables []*table) []*table {
	throughRoot := map[int64]bool{}
	for _, t := range tables {
		throughRoot[t.root] = throughRoot[t.root] || (t.partitioned && t.published)
	}
	read := map[*table]bool{}
	for _, t := range withoutOverlap(tables) {
		read[t] = true
	}
	return slices.DeleteFunc(slices.Clone(tables), func(t *table) bool {
		return t.published || throughRoot[t.root] || (t.partitioned && !read[t])
	})
}

// missingOperations takes the publication's flags for inserts, updates, deletes and truncations.
func (s *source) missingOperations(flags []string) (missing []string) {
	for i, operation := range [][2]string{{"c", "insert"}, {"u", "update"}, {"d", "delete"}, {"t", "truncate"}} {
		if flags[i] != "t" && !s.Skips(operation[0]) {
			missing = append(missing, operation[1])
		}
	}
	return missing
}

// inspectTable adds the warnings about a table to found, and its members to partitions.
func (s *source) inspectTable(t *table, members []member, found findings, partitions map[[2]int64]bool) error {
	if len(members) == 0 {
		return nil // it has just been dropped
	}
	self := members[0]
	key, err := s.MessageKey(t.id, self.Columns)
	if err != nil {
		return err
	}
	if key == nil {
		key = self.Key
	}
	if self.Deferrable && len(key) == len(self.Key) && containsAll(key, self.Key) {
		found.add("the key of these tables is deferrable; a consumer that keeps one row for each key loses rows if a transaction shifts or swaps keys; name other columns in message.key.columns", t.id)
	}
	if self.Hidden {
		found.add("row-level security hides rows of these tables, so their snapshots fail and values that the log omits may not be read; "+rowSecurityAdvice, t.id)
	}
	if !s.Skips("d") && slices.ContainsFunc(members, func(m member) bool { return m.Leaf && !m.Full && len(m.Identity) > 0 && !containsAll(m.Identity, key) }) {
		found.add("the key of these tables is outside the replica identity, so a change of the key is not noticed and a delete fails the task unless the transforms drop it; "+
			"set REPLICA IDENTITY FULL on them and their partitions, or skipped.operations=d if no consumer needs deletes", t.id)
	}
	if t.filter != "" {
		found.add("the publication has a row filter for these tables, so other rows get no events", t.id)
	}
	var unsent, unsentInKey []string
	for _, column := range self.Columns {
		if !slices.Contains(t.omitted, column) && (s.version >= 180000 || !slices.Contains(self.Generated, column)) {
			continue
		}
		if slices.Contains(key, column) {
			unsentInKey = append(unsentInKey, column)
			continue
		}
		selected, err := s.SelectsColumn(t.id, column)
		if err != nil {
			return err
		}
		if selected {
			unsent = append(unsent, column)
		}
	}
	if unsentInKey != nil {
		found.add("the server does not send these key columns, which are generated or not in the publication, so a change fails the task or has no key; "+unsentKeyAdvice, t.id, unsentInKey...)
	}
	if unsent != nil {
		found.add("the server does not send these columns, which are generated or not in the publication; a copy keeps their old values, so exclude or publish them", t.id, unsent...)
	}
	known := s.coverage.partitions
	for _, m := range members {
		pair := [2]int64{t.oid, m.OID}
		partitions[pair] = true
		switch {
		case !m.Leaf || !m.Unlogged:
		case m.OID == t.oid:
			found.add(unlogged, t.id)
		default:
			found.add(unlogged, t.id, m.Name)
		}
		if m.Attached && known[[2]int64{t.oid, t.oid}] && !known[pair] {
			found.add("partitions have been attached, and the rows that they had get no events; "+snapshotAdvice, t.id, m.Name)
		}
	}
	return nil
}

func containsAll(all, some []string) bool {
	return !slices.ContainsFunc(some, func(name string) bool { return !slices.Contains(all, name) })
}

// reportCoverage logs the warnings that are new, and shows in the status if tables are not captured at all.
func (s *source) reportCoverage(found findings, empty bool, operations []string) {
	logged := map[string]bool{}
	warn := func(warning string, names []string, args ...any) {
		id := warning + strings.Join(names, ",")
		logged[id] = true
		if !s.coverage.logged[id] {
			s.log.Warn(warning, args...)
		}
	}
	for _, warning := range sorting.Keys(found) {
		names := found[warning]
		warn(warning, names, "publication", s.publication, "count", len(names), "tables", someNames(names))
	}
	if operations != nil {
		warn("the publication leaves out operations, which get no events; publish them, or list them in skipped.operations", operations,
			"publication", s.publication, "operations", someNames(operations))
	}
	missed := slices.Concat(found[unpublished], s.renamedRoots())
	switch {
	case empty:
		warn(noTables, nil)
		s.emitter.SetNotice(noTables)
	case len(missed) > 0:
		s.emitter.SetNotice(fmt.Sprintf("the publication %s does not send the changes of %s", s.publication, someNames(missed)))
	case len(found[unlogged]) > 0:
		s.emitter.SetNotice("the changes of unlogged tables or partitions get no events: " + someNames(found[unlogged]))
	default:
		s.emitter.SetNotice("")
	}
	s.coverage.logged = logged
}
