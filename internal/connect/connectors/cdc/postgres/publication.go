package postgres

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"barnabas/connect"
	"barnabas/internal/base/sorting"
)

// ownComment marks a publication that a connector has created with publication.autocreate.mode=listed.
const ownComment = "Barnabas adds the captured tables to this publication."

// publicationState is a row of pg_publication.
type publicationState struct {
	allTables, viaRoot bool
	// owned is set if the user may alter the publication, and own if it has ownComment.
	owned, own bool
	// shared is set if the database has another slot. The server does not record which publication a slot reads.
	shared bool
	// operations holds the flags for inserts, updates, deletes and truncations.
	operations []string
	// entries holds the tables that the publication names, by their OID.
	entries map[int64]publicationEntry
}

// publicationEntry is a row of pg_publication_rel. A table that is removed and added again gets a new OID here.
type publicationEntry struct {
	oid  int64
	name string
}

// readPublication returns nil if the publication does not exist.
func (s *source) readPublication(ctx context.Context, conn *session) (*publicationState, error) {
	// PostgreSQL 13 has added pubviaroot, so it is read by way of JSON.
	rows, err := conn.query(ctx, `SELECT p.puballtables, (to_jsonb(p)->>'pubviaroot')::bool, pg_has_role(pubowner, 'USAGE'), obj_description(p.oid, 'pg_publication'),
			EXISTS (SELECT FROM pg_replication_slots WHERE database = current_database() AND plugin = 'pgoutput' AND slot_name <> `+literal(s.slot)+`),
			pubinsert, pubupdate, pubdelete, pubtruncate, r.prrelid, r.oid, r.prrelid::regclass
		FROM pg_publication p LEFT JOIN pg_publication_rel r ON r.prpubid = p.oid WHERE p.pubname = `+literal(s.publication))
	if err != nil || len(rows) == 0 {
		return nil, err
	}
	r := rows[0]
	p := &publicationState{allTables: r[0] == "t", viaRoot: r[1] == "t", owned: r[2] == "t", own: r[3] == ownComment, shared: r[4] == "t",
		operations: r[5:9], entries: map[int64]publicationEntry{}}
	for _, r := range rows {
		if r[9] != "" {
			p.entries[integer(r[9])] = publicationEntry{oid: integer(r[10]), name: r[11]}
		}
	}
	return p, nil
}

// preparePublication runs before the slot is created, because the server cannot decode changes
// that are older than the publication. Resumed is set if the task continues from an offset.
func (s *source) preparePublication(ctx context.Context, resumed bool) error {
	tables, err := s.tables(ctx, s.catalog)
	if err != nil {
		return err
	}
	if err := s.setIdentities(ctx, tables); err != nil {
		return err
	}
	now, err := s.survey(ctx, s.catalog)
	if err != nil {
		return err
	}
	s.coverage.sameLists = resumed && !s.incremental.ListsChanged()
	if resumed {
		// An offset that names no tables stands for those that are published before any is added.
		if err := s.followTables(now); err != nil {
			return err
		}
	}
	if now.publication == nil {
		err = s.createPublication(ctx, now)
		if err == nil && resumed {
			s.log.Warn("the publication did not exist, so the server cannot send the changes since the offset, if there are any", "publication", s.publication)
		}
	} else if s.autocreate == "filtered" {
		err = s.removeUncaptured(ctx, now)
	}
	if err != nil {
		return err
	}
	if err := s.prepareTrigger(ctx); err != nil {
		return err
	}
	return s.completePublication(ctx, resumed)
}

// completePublication adds the missing tables when a task opens, and checks that none of the listed ones is left.
func (s *source) completePublication(ctx context.Context, resumed bool) error {
	now, err := s.survey(ctx, s.catalog)
	if err != nil {
		return err
	}
	now, failure, err := s.extendPublication(ctx, s.catalog, now)
	if err != nil {
		return err
	}
	s.coverage.sameLists = true
	s.coverage.unpublishedAtOpen = len(now.unpublished())
	if !resumed {
		s.incremental.AdoptTables()
		s.knownTables = knownTables{}
	}
	if err := s.followTables(now); err != nil {
		return err
	}
	switch {
	case resumed && isLockTimeout(failure):
		return nil // the running task tries again
	case isLockTimeout(failure):
		return restartError(failure.Error())
	case resumed:
		// The offset must first say that these tables are not published, so that they get their snapshot once they are.
		s.refusal = cmp.Or(s.refusal, s.checkListed(now, failure))
		return nil
	}
	return s.checkListed(now, failure)
}

func (s *source) createPublication(ctx context.Context, now *survey) error {
	statement := "CREATE PUBLICATION " + quote(s.publication)
	// Even through roots, a partition keeps its name in a publication that has it without its root.
	viaRoot := s.version >= 130000
	switch s.autocreate {
	case "disabled":
		return connect.Fatal(fmt.Errorf("the publication %s does not exist; create it or change publication.autocreate.mode", s.publication))
	case "all_tables":
		statement += " FOR ALL TABLES"
		viaRoot = viaRoot && !s.namesPartitions(now)
	case "filtered":
		if len(now.tables) == 0 {
			return connect.Fatal(fmt.Errorf("no table matches the include and exclude lists, so the publication %s would be empty", s.publication))
		}
	}
	if s.viaRootIsSet {
		viaRoot = s.viaRoot
	}
	var names []string
	if s.autocreate == "listed" || s.autocreate == "filtered" {
		for _, t := range s.missingTables(now, &publicationState{viaRoot: viaRoot}) {
			if err := s.ensureIdentity(ctx, s.catalog, now.members[t.oid]); err != nil {
				return s.explainCreation(err)
			}
			names = append(names, t.source())
		}
	}
	if names != nil {
		statement += " FOR TABLE " + strings.Join(names, ", ")
	}
	if viaRoot {
		statement += " WITH (publish_via_partition_root = true)"
	}
	if s.autocreate == "listed" {
		statement += "; COMMENT ON PUBLICATION " + quote(s.publication) + " IS " + literal(ownComment)
	}
	if _, err := s.catalog.query(ctx, statement); err != nil {
		return s.explainCreation(err)
	}
	s.log.Info("the publication is created", "publication", s.publication, "mode", s.autocreate, "tables", len(names))
	return s.warnWithoutIdentity(ctx)
}

func (s *source) explainCreation(err error) error {
	if isLockTimeout(err) {
		return restartError(err.Error())
	}
	return fmt.Errorf("create the publication %s (publication.autocreate.mode=%s); the user must own its tables and have CREATE on the database, or be a superuser for all_tables; "+
		"see barnabas manual connect/cdc-postgresql#the-publication: %w", s.publication, s.autocreate, err)
}

// removeUncaptured drops single tables, which keeps the row filters and column lists of the others.
func (s *source) removeUncaptured(ctx context.Context, now *survey) error {
	captured := map[int64]bool{}
	for _, t := range now.tables {
		captured[t.oid] = true
	}
	var names []string
	for _, oid := range sorting.Keys(now.publication.entries) {
		if !captured[oid] {
			names = append(names, now.publication.entries[oid].name)
		}
	}
	switch {
	case names == nil:
		return nil
	case now.publication.shared:
		s.log.Warn("tables that are not captured stay in the publication, because another slot may need them; give each connector its own publication.name, "+
			"and remove them with ALTER PUBLICATION", "publication", s.publication, "count", len(names), "tables", someNames(names))
		return nil
	}
	if _, err := s.catalog.query(ctx, "ALTER PUBLICATION "+quote(s.publication)+" DROP TABLE ONLY "+strings.Join(names, ", ONLY ")); err != nil {
		return fmt.Errorf("remove tables from the publication %s (publication.autocreate.mode=filtered): %w", s.publication, err)
	}
	s.log.Warn("tables that are not captured are removed from the publication", "publication", s.publication, "count", len(names), "tables", someNames(names))
	return nil
}

func (s *source) warnWithoutIdentity(ctx context.Context) error {
	rows, err := s.catalog.query(ctx, `SELECT c.oid::regclass FROM pg_publication_tables p JOIN pg_namespace n ON n.nspname = p.schemaname
		JOIN pg_class c ON c.relnamespace = n.oid AND c.relname = p.tablename
		WHERE p.pubname = `+literal(s.publication)+` AND c.relreplident <> 'f' AND NOT EXISTS (SELECT FROM pg_index i
			WHERE i.indrelid = c.oid AND (i.indisprimary AND c.relreplident = 'd' OR i.indisreplident)) ORDER BY 1 LIMIT 10`)
	if len(rows) > 0 {
		s.log.Warn("the server now rejects updates and deletes on published tables without a replica identity; give them a primary key or REPLICA IDENTITY FULL, "+
			"or publish only the listed tables with the default publication.autocreate.mode", "tables", strings.Join(slices.Concat(rows...), ","))
	}
	return err
}

func (s *source) setIdentities(ctx context.Context, tables []*table) error {
	for _, t := range tables {
		var err error
		at := slices.IndexFunc(s.identities, func(rule identityRule) (matches bool) {
			matches, err = rule.tables.Matches(t.id.String())
			return matches || err != nil
		})
		if err != nil {
			return connect.Fatal(fmt.Errorf("replica.identity.autoset.values: %w", err))
		}
		if at < 0 || (s.identities[at].code == t.identity && s.identities[at].index == t.identityIndex) {
			continue
		}
		if _, err := s.catalog.query(ctx, "ALTER TABLE "+quote(t.id.Namespace, t.id.Name)+" REPLICA IDENTITY "+s.identities[at].clause); err != nil {
			return fmt.Errorf("set the replica identity of %s: %w", t.id, err)
		}
	}
	return nil
}
