package postgres

import (
	"context"
	_ "embed"
	"errors"
	"fmt"
	"hash/crc32"
	"regexp"
	"slices"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/internal/connect/connectors/cdc"
)

// The server sends no change from before a table is published, and no snapshot shows the rows that were deleted until
// then. An event trigger therefore publishes a table in the transaction that gives it a captured name. Each slot has its
// own, with the lists of its connector. It does nothing without that slot, and turns its errors into warnings.
//
// A publication for all tables has no such gap, but makes the server reject updates of unrelated tables. One for only
// their inserts and truncations would still miss the deletes.
//
// Only a superuser could restore the trigger, so dumps must not have it. pg_dump leaves out the members of an extension, and the
// trigger and its function are therefore added to plpgsql, which every database has. A DROP ... CASCADE that reached a member would
// drop that extension with all functions in its language. So the function is in pg_catalog, which cannot be dropped, and the trigger
// is never a member without it. Both remove themselves with the publication.

//go:embed trigger.sql
var triggerTemplate string

const (
	// The trigger notes each entry of pg_publication_rel that misses no change under the table's name, as one of these and
	// the entry's OID. A table that CREATE TABLE AS has filled gets no note. The notes are the comment of a system column,
	// which goes with its table and is not dumped. A table of notes would be captured by other publications.
	createdNote = "barnabas:created:"
	renamedNote = "barnabas:renamed:"
	// nameNote is followed by the qualified name, in hexadecimal, of a table that has had it and been published since it was created
	// empty. A partitioned table gets none, because it can get rows from an attached partition.
	nameNote = "barnabas:name:"
	// againNote is followed by an entry, a colon, and the entry that it has replaced without a gap.
	againNote = "barnabas:again:"
	// missedNote stands alone, on a table that the trigger has failed to publish.
	missedNote = "barnabas:missed"

	// These are expressions on the row c of pg_class.
	triggerNotes  = "(SELECT description FROM pg_description WHERE objoid = c.oid AND classoid = 'pg_class'::regclass AND objsubid < 0 LIMIT 1)"
	isRenamed     = "NOT EXISTS (SELECT FROM pg_type y, pg_attribute a WHERE y.oid = c.reltype AND attrelid = c.oid AND attnum = -1 AND a.xmin = y.xmin AND a.cmin = y.cmin)"
	lacksIdentity = "(c.relreplident IN ('d', 'i') AND NOT EXISTS (SELECT FROM pg_index WHERE indrelid = c.oid AND indimmediate " +
		"AND (indisprimary AND c.relreplident = 'd' OR indisreplident)))"

	noTrigger = "no event trigger publishes new tables, so the changes of a table are missed from its creation or renaming until the connector has noticed it; " +
		"see barnabas manual connect/cdc-postgresql#new-and-replaced-tables"
)

// portableEscapes matches an expression whose escapes mean to PostgreSQL what they mean to Java. The server
// rejects the other constructs that it lacks.
var portableEscapes = regexp.MustCompile(`(?s)^(?:[^\\]|\\[^0-9A-Za-z]|\\[dDsSwW])*$`)

// hasNote reports whether the trigger has left a note for an entry of the publication.
func (m member) hasNote(note string, entry int64) bool {
	return slices.Contains(strings.Fields(m.Notes), fmt.Sprint(note, entry))
}

// firstEntry returns the entry that a user's ADD TABLE has replaced by the given one, or else that one.
func (m member) firstEntry(entry int64) int64 {
	for note := range strings.FieldsSeq(m.Notes) {
		if first, found := strings.CutPrefix(note, fmt.Sprintf("%s%d:", againNote, entry)); found {
			return integer(first)
		}
	}
	return entry
}

// listCondition returns the condition that a list selects a name, and a statement that fails if the server cannot evaluate it.
func listCondition(list cdc.Expressions, name string) (condition, check string, err error) {
	var entries []string
	for _, entry := range slices.Concat(list.Include, list.Exclude) {
		if !portableEscapes.MatchString(entry) {
			return "", "", fmt.Errorf("the expression %s has an escape that PostgreSQL reads differently", entry)
		}
		entries = append(entries, literal("^(?:"+strings.TrimPrefix(entry, "(?i)")+")$"))
	}
	array := "ARRAY[" + strings.Join(entries, ", ") + "]::text[]"
	condition = "((" + name + `) COLLATE "C" ~* ANY (` + array + "))"
	if len(list.Include) == 0 {
		condition = "NOT " + condition
	}
	return condition, "SELECT '' ~* entry FROM unnest(" + array + ") entry; ", nil
}

// triggerBody returns the text of the trigger's function, and statements that check the lists in it.
func (c *connector) triggerBody() (body, checks string, err error) {
	const name = "n.nspname || '.' || c.relname"
	namespaces, tables := c.Lists()
	inNamespaces, namespaceCheck, namespaceErr := listCondition(namespaces, "n.nspname::text")
	inTables, tableCheck, tableErr := listCondition(tables, name)
	if err := errors.Join(namespaceErr, tableErr); err != nil {
		return "", "", err
	}
	captured := fmt.Sprintf("((%s AND %s) OR lower(%s) = lower(%s))", inNamespaces, inTables, name, literal(c.SignalTable()))
	if c.IgnoreBuiltin {
		captured = "(" + captured + " AND c.relname <> 'spatial_ref_sys')"
	}
	body = strings.NewReplacer("@publication", literal(c.publication), "@comment", literal(ownComment), "@slot", literal(c.slot), "@captured", captured,
		"@missed", literal(missedNote), "@name", literal(nameNote), "@again", literal(againNote), "@remove", c.triggerRemoval(), "@members", c.memberTriggers(),
		"@function_is_member", c.functionIsMember(),
		"@created", literal(createdNote), "@renamed", literal(renamedNote), "@note", triggerNotes, "@is_renamed", isRenamed, "@lacks_identity", lacksIdentity).Replace(triggerTemplate)
	return body, namespaceCheck + tableCheck, nil
}

// triggerName is that of the trigger and of its function.
func (c *connector) triggerName() string {
	return fmt.Sprintf("barnabas_%.45s_%08x", c.slot, crc32.ChecksumIEEE([]byte(c.slot)))
}

// startTriggerName is that of a second trigger, which calls the function before ALTER PUBLICATION.
func (c *connector) startTriggerName() string {
	return fmt.Sprintf("barnabas_%.39s_%08x_start", c.slot, crc32.ChecksumIEEE([]byte(c.slot)))
}

func (c *connector) triggerFunction() string { return quote("pg_catalog", c.triggerName()) + "()" }

// functionIsMember returns the condition that the trigger's function belongs to an extension.
func (c *connector) functionIsMember() string {
	return "EXISTS (SELECT FROM pg_depend JOIN pg_proc f ON classid = f.tableoid AND objid = f.oid WHERE deptype = 'e' AND proname = " + literal(c.triggerName()) + ")"
}

// memberTriggers returns the query for the names of the function's triggers that belong to an extension.
func (c *connector) memberTriggers() string {
	return "SELECT evtname FROM pg_depend JOIN pg_event_trigger e ON classid = e.tableoid AND objid = e.oid JOIN pg_proc f ON f.oid = evtfoid " +
		"WHERE deptype = 'e' AND proname = " + literal(c.triggerName())
}

// triggerRemoval returns the statements that drop the function and its triggers. Nothing may cascade.
func (c *connector) triggerRemoval() string {
	var statements strings.Builder
	for _, name := range []string{c.startTriggerName(), c.triggerName()} {
		fmt.Fprintf(&statements, "ALTER EXTENSION plpgsql DROP EVENT TRIGGER %[1]s; DROP EVENT TRIGGER %[1]s; ", quote(name))
	}
	return statements.String() + fmt.Sprintf("ALTER EXTENSION plpgsql DROP FUNCTION %[1]s; DROP FUNCTION %[1]s", c.triggerFunction())
}

// triggerState is the trigger of the connector's slot.
type triggerState struct {
	exists, enabled bool
	body            string
}

func (s *source) readTrigger(ctx context.Context) (triggerState, error) {
	rows, err := s.catalog.query(ctx, "SELECT evtenabled <> 'D', prosrc FROM pg_event_trigger JOIN pg_proc f ON f.oid = evtfoid WHERE evtname = "+literal(s.triggerName()))
	if err != nil || len(rows) == 0 {
		return triggerState{}, err
	}
	return triggerState{exists: true, enabled: rows[0][0] == "t", body: rows[0][1]}, nil
}

// prepareTrigger creates, updates or drops the trigger, and sets s.triggered. A user's own publication gets none, because
// it would make that user's ALTER PUBLICATION fail for a table that it has added. One that a user has disabled stays so.
func (s *source) prepareTrigger(ctx context.Context) error {
	if s.standby {
		return nil
	}
	publication, err := s.readPublication(ctx, s.catalog)
	if err != nil {
		return err
	}
	present, err := s.readTrigger(ctx)
	if err != nil {
		return err
	}
	body, checks, cause := s.triggerBody()
	wanted := s.keepsOwn(publication)
	if wanted && cause != nil {
		s.log.Warn(noTrigger, "cause", cause.Error())
	}
	if !wanted || cause != nil {
		return s.dropTrigger(ctx, present)
	}
	if present.body != body {
		_, err = s.catalog.query(ctx, checks+s.triggerStatements(body, present))
	}
	e, rejected := errors.AsType[*pgconn.PgError](err)
	switch {
	case err == nil:
		s.triggered = present.enabled || !present.exists
	case !rejected || s.catalog.conn.IsClosed():
		return err
	default:
		s.log.Warn(noTrigger, "cause", e.Message)
	}
	return nil
}

// triggerStatements returns the transaction that installs the trigger. The function runs as a superuser, so it searches only the system catalog.
func (s *source) triggerStatements(body string, present triggerState) string {
	function := s.triggerFunction()
	statements := fmt.Sprintf(`CREATE OR REPLACE FUNCTION %s RETURNS event_trigger LANGUAGE plpgsql SECURITY DEFINER
		SET search_path = pg_catalog, pg_temp SET standard_conforming_strings = on SET lock_timeout = 100 AS %s`, function, literal(body))
	if present.exists {
		return statements
	}
	// The owner is the cluster's first superuser, so that the connector's user can be dropped. The function has the server's default
	// privileges, because pg_upgrade would grant others although it does not copy the function. They let nobody call a trigger's function.
	return statements + "; DO " + literal(fmt.Sprintf(`DECLARE
			first text := 10::regrole;
			other regrole;
		BEGIN
			IF NOT %[1]s THEN
				EXECUTE 'ALTER FUNCTION ' || %[2]s || ' OWNER TO ' || first;
				FOR other IN SELECT grantee FROM pg_proc, aclexplode(proacl) WHERE oid = %[2]s::regprocedure AND grantee NOT IN (0, 10) LOOP
					EXECUTE 'REVOKE ALL ON FUNCTION ' || %[2]s || ' FROM ' || other;
				END LOOP;
				EXECUTE 'GRANT EXECUTE ON FUNCTION ' || %[2]s || ' TO PUBLIC, ' || first;
				ALTER EXTENSION plpgsql ADD FUNCTION %[3]s;
			END IF;
			%[4]s
			%[5]s
		END`, s.functionIsMember(), literal(function), function,
		s.createTrigger(s.startTriggerName(), "ddl_command_start WHEN TAG IN ('ALTER PUBLICATION')"),
		s.createTrigger(s.triggerName(), `ddl_command_end WHEN TAG IN ('CREATE TABLE', 'CREATE TABLE AS', 'SELECT INTO', 'ALTER TABLE',
			'CREATE SCHEMA', 'ALTER SCHEMA', 'ALTER PUBLICATION', 'DROP PUBLICATION', 'DROP OWNED', 'ALTER EXTENSION')`)))
}

// createTrigger returns PL/pgSQL for a block whose variable first has the owner. ALWAYS includes the sessions
// that set session_replication_role to skip foreign keys.
func (c *connector) createTrigger(name, event string) string {
	return fmt.Sprintf(`IF NOT EXISTS (SELECT FROM pg_event_trigger WHERE evtname = %[2]s) THEN
			CREATE EVENT TRIGGER %[1]s ON %[3]s EXECUTE FUNCTION %[4]s;
			EXECUTE 'ALTER EVENT TRIGGER ' || quote_ident(%[2]s) || ' OWNER TO ' || first;
			ALTER EVENT TRIGGER %[1]s ENABLE ALWAYS;
			ALTER EXTENSION plpgsql ADD EVENT TRIGGER %[1]s;
		END IF;`, quote(name), literal(name), event, c.triggerFunction())
}

func (s *source) dropTrigger(ctx context.Context, present triggerState) error {
	if !present.exists {
		return nil
	}
	statement := s.triggerRemoval()
	_, err := s.catalog.query(ctx, statement)
	if err != nil && isServerError(err) && !s.catalog.conn.IsClosed() {
		s.log.Warn("the event trigger of an earlier configuration remains; a superuser can drop it", "statement", statement, "error", s.explain(err))
		return nil
	}
	return err
}

// checkNewSlot drops a slot that has just been created if the trigger has missed a table, as it does before the slot exists and in
// a transaction that is older than the trigger. The snapshot would read that table, and its changes would be missed until the end.
func (s *source) checkNewSlot(ctx context.Context) error {
	if !s.triggered {
		return nil
	}
	now, err := s.survey(ctx, s.catalog)
	if err != nil || len(now.unpublished()) <= s.coverage.unpublishedAtOpen {
		return err
	}
	if err := s.removeSlot(ctx); err != nil {
		return err
	}
	return restartError("a captured table was created while the connector started; it is published before the replication slot is created again")
}
