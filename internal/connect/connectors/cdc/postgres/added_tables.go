package postgres

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/cdc"
)

const (
	// A running task looks for new tables every catalogInterval, but spends only one part in catalogShare of its time on them.
	catalogInterval = time.Second
	catalogShare    = 10
	// writersInterval is the time between two looks at the transactions for which a snapshot waits.
	writersInterval = 100 * time.Millisecond

	// identityLockTimeout is short, because all queries on a table wait behind a change of its replica identity. The lock for
	// ALTER PUBLICATION blocks none, and its timeout outlasts the default deadlock_timeout, after which autovacuum gives way.
	identityLockTimeout    = "SET LOCAL lock_timeout = 200; "
	publicationLockTimeout = "SET LOCAL lock_timeout = 1500; "
)

// survey is what the catalog says about the captured tables.
type survey struct {
	tables  []*table
	members map[int64][]member
	// publication is nil if it does not exist.
	publication *publicationState
}

func (s *source) survey(ctx context.Context, conn *session) (now *survey, err error) {
	now = new(survey)
	now.tables, err = s.tables(ctx, conn)
	if err != nil {
		return nil, err
	}
	now.members, err = conn.members(ctx, now.tables)
	if err != nil {
		return nil, err
	}
	now.publication, err = s.readPublication(ctx, conn)
	return now, err
}

// unpublished is unpublishedTables without unlogged tables, which cannot be published and have their own warning.
func (v *survey) unpublished() []*table {
	return slices.DeleteFunc(unpublishedTables(v.tables), func(t *table) bool {
		own := v.members[t.oid]
		return len(own) > 0 && own[0].Leaf && own[0].Unlogged
	})
}

// canHoldRows is false for a partitioned table without partitions.
func (v *survey) canHoldRows(t *table) bool {
	return !t.partitioned || slices.ContainsFunc(v.members[t.oid], func(m member) bool { return m.Leaf })
}

// watchCatalog brings the next check forward if a table has been created, renamed or published. Until a
// new table is published, its changes are missed, and a snapshot shows only the rows that they leave.
func (s *source) watchCatalog(ctx context.Context) error {
	began := time.Now()
	if began.Before(s.coverage.catalogDue) || began.Before(s.coverage.earliest) {
		return nil
	}
	row, err := s.catalog.row(ctx, `SELECT concat(sum(hashtext(concat_ws(' ', oid, relnamespace, relname, relpersistence))), ' ', (SELECT sum(oid::bigint) FROM pg_publication_rel))
		FROM pg_class WHERE relkind IN ('r', 'p') AND relpersistence <> 't'`)
	if err != nil {
		return err
	}
	if row[0] != s.coverage.catalog {
		s.coverage.catalog = row[0]
		s.coverage.due = time.Time{}
	}
	s.coverage.catalogDue = time.Now().Add(max(min(catalogInterval, s.statusInterval), coverageShare*time.Since(began)))
	return nil
}

// followCatalog publishes the missing tables, requests the snapshots of new ones, and reports what is not covered.
func (s *source) followCatalog(ctx context.Context, conn *session) error {
	now, err := s.survey(ctx, conn)
	if err != nil {
		return err
	}
	if err := s.followTables(now); err != nil {
		return err
	}
	now, failure, err := s.extendPublication(ctx, conn, now)
	if err != nil {
		return err
	}
	return cmp.Or(s.followTables(now), s.checkCoverage(now), failure)
}

// followTables requests a snapshot of each published table that the offset does not account for (invariant 6).
// At a gap that needs a decision, the task stops once its offset says that the table was not published.
func (s *source) followTables(now *survey) error {
	s.updateKnownTables(now)
	var tables []cdc.CapturedTable
	for _, t := range withoutOverlap(now.tables) {
		tables = append(tables, s.capturedTable(now, t))
	}
	err := s.incremental.FollowTables(tables)
	if errors.Is(err, cdc.ErrGap) {
		s.refusal = err
		s.markedRevision = -1
		return nil
	}
	return err
}

func (s *source) capturedTable(now *survey, t *table) cdc.CapturedTable {
	captured := cdc.CapturedTable{ID: t.id, Identity: fmt.Sprint(t.oid), Unsent: !t.published}
	// A table has no entry if all tables, or all of its schema, are published.
	var entry int64
	if p := now.publication; p != nil {
		entry = p.entries[t.oid].oid
		if t.root != 0 {
			entry = cmp.Or(entry, p.entries[t.root].oid)
		}
	}
	own := now.members[t.oid]
	if len(own) > 0 {
		entry = own[0].firstEntry(entry)
	}
	if entry != 0 {
		captured.Membership = fmt.Sprint(entry)
	}
	if len(own) == 0 {
		return captured
	}
	// Tables and entries draw their OIDs from one counter.
	sentFromCreation := entry < t.oid || own[0].hasNote(createdNote, entry)
	captured.Logged = sentFromCreation && !own[0].Renamed && !slices.ContainsFunc(own, func(m member) bool { return m.Attached })
	captured.PublishedInTime = own[0].hasNote(createdNote, entry) || own[0].hasNote(renamedNote, entry)
	// With a trigger that has not failed, or in a publication of the user's, it is the user who has left a table out for a while.
	unattended := !s.triggered || slices.Contains(strings.Fields(own[0].Notes), missedNote)
	captured.MissesDeletes = s.keepsOwn(now.publication) && unattended && slices.ContainsFunc(own, func(m member) bool { return m.HadDeletes })
	return captured
}

// keepsOwn reports whether a connector has created the publication, and the task adds tables to it by default.
func (s *source) keepsOwn(p *publicationState) bool {
	return s.maintains(p) && p.own && s.autocreate == "listed"
}

// maintains reports whether the task adds tables to the publication. One that a user has
// created is that user's choice of tables, unless table.include.list makes another.
func (s *source) maintains(p *publicationState) bool {
	if p == nil || !p.owned || s.standby {
		return false
	}
	return s.autocreate == "filtered" || (s.autocreate == "listed" && (p.own || s.HasTableList()))
}

// extendPublication adds the missing tables, and returns the survey after that. A statement that the server
// rejects does not keep the others from running, and is returned as the failure.
func (s *source) extendPublication(ctx context.Context, conn *session, now *survey) (after *survey, failure, err error) {
	if !s.maintains(now.publication) {
		return now, nil, nil
	}
	alter := publicationLockTimeout + "ALTER PUBLICATION " + quote(s.publication)
	p := *now.publication
	changed := false
	if s.needsRoots(now) {
		if _, err := conn.query(ctx, alter+" SET (publish_via_partition_root = true)"); err != nil {
			return nil, nil, fmt.Errorf("make the publication %s send changes through partition roots: %w", s.publication, err)
		}
		s.log.Info("the publication now sends the changes of partitions as those of their root", "publication", s.publication)
		p.viaRoot = true
		changed = true
	}
	missing := s.missingTables(now, &p)
	for _, t := range now.tables {
		adds := slices.Contains(missing, t)
		var err error
		// A new partition is published with its root, and does not inherit a replica identity.
		if adds || (t.partitioned && t.published && p.own) {
			err = s.ensureIdentity(ctx, conn, now.members[t.oid])
		}
		if adds && err == nil {
			_, err = conn.query(ctx, alter+" ADD TABLE "+t.source())
		}
		if adds && err == nil && s.coverage.sameLists {
			err = s.reportEarlierWrites(ctx, conn, t)
		}
		switch {
		case err != nil && (!isServerError(err) || conn.conn.IsClosed()):
			return nil, nil, err
		case err != nil:
			failure = fmt.Errorf("add %s to the publication: %w", t.id, err)
		case adds:
			s.log.Info("a table is added to the publication", "publication", s.publication, "table", t.id.String())
			changed = true
		}
	}
	if changed {
		now, err = s.survey(ctx, conn)
	}
	return now, failure, err
}

// reportEarlierWrites counts a gap if rows have been written to a new table that the task has just published.
func (s *source) reportEarlierWrites(ctx context.Context, conn *session, t *table) error {
	rows, err := conn.query(ctx, publicationLockTimeout+withPartitions(fmt.Sprint(t.oid))+"SELECT oid FROM tree WHERE pg_relation_size(oid) > 0 LIMIT 1")
	if len(rows) > 0 {
		s.incremental.ReportLateTable(t.id)
	}
	return err
}

// needsRoots reports whether a captured table can be published only through its root, and no reader needs the names of partitions.
func (s *source) needsRoots(now *survey) bool {
	p := now.publication
	if p.viaRoot || p.shared || s.viaRootIsSet || s.version < 130000 {
		return false
	}
	if slices.ContainsFunc(now.tables, func(t *table) bool { return t.root != 0 && t.published }) {
		return false
	}
	return slices.ContainsFunc(now.unpublished(), func(t *table) bool { return t.partitioned && now.canHoldRows(t) })
}

// missingTables returns the tables to add to a publication. A partitioned table stands for its partitions, unless
// those are published already or the lists name them.
func (s *source) missingTables(now *survey, p *publicationState) (missing []*table) {
	if p.allTables {
		return nil
	}
	roots := map[int64]*table{}
	for _, t := range now.tables {
		if t.oid == t.root && p.viaRoot && !s.choosesPartitions(now, t) {
			roots[t.oid] = t
		}
	}
	for _, t := range now.tables {
		if t.published {
			delete(roots, t.root)
		}
	}
	for _, t := range now.unpublished() {
		if root := roots[t.root]; root != nil && t.root != 0 {
			t = root
		}
		// The root would take over the changes of its partitions that another connector may read under their names.
		takesOver := t.partitioned && p.shared && slices.ContainsFunc(now.members[t.oid], func(m member) bool { return p.entries[m.OID].oid != 0 })
		if p.entries[t.oid].oid == 0 && (p.viaRoot || !t.partitioned) && !takesOver && !slices.Contains(missing, t) {
			missing = append(missing, t)
		}
	}
	return missing
}

// choosesPartitions reports whether table.include.list spells out a partition of a root, and the lists select all of them.
func (s *source) choosesPartitions(now *survey, root *table) bool {
	if s.viaRootIsSet {
		return false
	}
	captured := map[int64]bool{}
	named := false
	for _, t := range now.tables {
		if t.root == root.oid && t != root {
			captured[t.oid] = true
			named = named || s.Names(t.id)
		}
	}
	return named && !slices.ContainsFunc(now.members[root.oid], func(m member) bool { return m.Leaf && !captured[m.OID] })
}

// namesPartitions reports whether the lists select a partition that does not stand for its root.
func (s *source) namesPartitions(now *survey) bool {
	missing := s.missingTables(now, &publicationState{viaRoot: true})
	return slices.ContainsFunc(missing, func(t *table) bool { return t.root != 0 && t.oid != t.root })
}

// ensureIdentity gives REPLICA IDENTITY FULL to a table, or to its partitions, if it has no identity. The server
// would otherwise reject its updates and deletes once it is published. A table with NOTHING keeps that.
func (s *source) ensureIdentity(ctx context.Context, conn *session, members []member) error {
	keyed := slices.ContainsFunc(members, func(m member) bool { return m.Leaf && len(m.Identity) > 0 })
	for i, m := range members {
		// The server describes the changes of a partition with the identity of its root.
		matters := m.Leaf || (i == 0 && !keyed)
		if !matters || m.Full || m.Nothing || len(m.Identity) > 0 {
			continue
		}
		_, err := conn.query(ctx, identityLockTimeout+"ALTER TABLE "+m.Regclass+" REPLICA IDENTITY FULL")
		if isLockTimeout(err) {
			return explainBusyTable(ctx, conn, m, err)
		}
		if err != nil {
			return fmt.Errorf("set the replica identity of %s, which has no primary key: %w", m.Regclass, err)
		}
		s.log.Info("a table without a primary key gets REPLICA IDENTITY FULL, so that the server accepts its updates and deletes", "table", m.Regclass)
	}
	return nil
}

// explainBusyTable adds the sessions that have a table locked, and the remedies, to the timeout of ensureIdentity.
func explainBusyTable(ctx context.Context, conn *session, m member, timeout error) error {
	rows, err := conn.query(ctx, fmt.Sprintf(`SELECT DISTINCT coalesce(pid::text, 'prepared') FROM pg_locks WHERE relation = %d AND granted
		AND database = (SELECT oid FROM pg_database WHERE datname = current_database())`, m.OID))
	if err != nil {
		return err
	}
	return fmt.Errorf("the table %s has no primary key, so it needs REPLICA IDENTITY FULL before it is published, and open transactions are using it (pid %s). "+
		"The task goes on when they end. You can also end them with pg_terminate_backend, run that ALTER TABLE yourself, which queues for the lock, "+
		"or leave the table out with table.include.list or table.exclude.list: %w", m.Regclass, someNames(slices.Concat(rows...)), timeout)
}

// checkListed returns a fatal error if the server would not send the changes of a table that table.include.list spells out.
// The failure, which may be nil, is that of extendPublication.
func (s *source) checkListed(now *survey, failure error) error {
	var names []string
	for _, t := range now.unpublished() {
		if s.Names(t.id) && now.canHoldRows(t) {
			names = append(names, t.id.String())
		}
	}
	if names == nil || s.autocreate == "no_tables" {
		return nil
	}
	cause := ""
	if failure != nil {
		cause = " (" + failure.Error() + ")"
	}
	return connect.Fatal(fmt.Errorf("the publication %s does not send the changes of %s, which table.include.list names%s. Add each table with ALTER PUBLICATION; "+
		"a partitioned one also needs SET (publish_via_partition_root = true). To go on without these changes, set publication.autocreate.mode=no_tables",
		s.publication, someNames(names), cause))
}

// hasOpenWriters reports whether a transaction that had written to the tables of a request at the first call is still open.
// The server does not send what it wrote before the table was published, so the snapshot must see that (invariant 6).
func (s *stream) hasOpenWriters(ctx context.Context, request *cdc.Blocking) (bool, error) {
	if s.writers != nil && (len(s.writers) == 0 || time.Since(s.writersRead) < writersInterval) {
		return len(s.writers) > 0, nil
	}
	rows, err := s.catalog.query(ctx, `SELECT l.virtualtransaction, n.nspname, c.relname FROM pg_locks l
		CROSS JOIN LATERAL (SELECT l.relation UNION SELECT relid::oid FROM pg_partition_ancestors(l.relation)) a(oid)
		JOIN pg_class c ON c.oid = a.oid JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE l.mode = 'RowExclusiveLock' AND l.granted AND l.database = (SELECT oid FROM pg_database WHERE datname = current_database())`)
	if err != nil {
		return false, err
	}
	open := map[string]bool{}
	for _, r := range rows {
		read, err := request.Snapshots(cdc.TableID{Namespace: r[1], Name: r[2]})
		if err != nil {
			return false, err
		}
		// A transaction that is prepared can get another virtual id, which begins with -1.
		if read && (s.writers == nil || s.writers[r[0]] || strings.HasPrefix(r[0], "-1/")) {
			open[r[0]] = true
		}
	}
	if s.writers == nil && len(open) > 0 {
		s.log.Info("the snapshot of added tables waits for the transactions that are writing to them", "count", len(open))
	}
	s.writers = open
	s.writersRead = time.Now()
	return len(open) > 0, nil
}
