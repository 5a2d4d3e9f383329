-- Barnabas publishes a captured table in the transaction that creates or renames it.
-- To remove this function and its event trigger, drop the publication.
-- See barnabas manual connect/cdc-postgresql#new-and-replaced-tables
DECLARE
	pub record;
	t record;
	part regclass;
	entry oid;
	note text;
	holder int;
	added text[];
	-- A wait for another migration leaves half of any time limit to the statement.
	deadline timestamptz := least(clock_timestamp() + interval '30 s',
		statement_timestamp() + nullif(current_setting('statement_timeout')::interval, '0') / 2,
		transaction_timestamp() + nullif(current_setting('transaction_timeout', true)::interval, '0') / 2);
BEGIN
	IF TG_TAG = 'ALTER EXTENSION' THEN
		-- Dropping the function with CASCADE must not reach the extension through the trigger.
		WHILE NOT @function_is_member AND EXISTS (@members) LOOP
			EXECUTE format('ALTER EXTENSION plpgsql DROP EVENT TRIGGER %I', (@members LIMIT 1));
		END LOOP;
		RETURN;
	ELSIF TG_TAG LIKE 'DROP %' THEN
		IF NOT EXISTS (SELECT FROM pg_publication WHERE pubname = @publication) THEN
			@remove;
		END IF;
		RETURN;
	END IF;
	SELECT p.oid, p.pubname, to_jsonb(p)->>'pubviaroot' = 'true' AS via_root INTO pub FROM pg_publication p
	WHERE p.pubname = @publication AND obj_description(p.oid, 'pg_publication') = @comment
		AND EXISTS (SELECT FROM pg_replication_slots WHERE slot_name = @slot AND database = current_database());
	IF NOT FOUND THEN
		RETURN;
	END IF;
	-- A restore or a migration may add a table that is published already. Its entry makes way for that statement, and is
	-- back if the statement fails. Only a query that is nothing but this statement is sure to run it.
	IF TG_TAG = 'ALTER PUBLICATION' THEN
		added := regexp_match(current_query(), '^\s*ALTER\s+PUBLICATION\s+("[^"]+"|\w+)\s+ADD\s+TABLE\s+(?:ONLY\s+)?((?:"[^"]+"|\w+)\.(?:"[^"]+"|\w+))[\s;]*$', 'i');
		IF added IS NULL OR (parse_ident(added[1]))[1] <> pub.pubname THEN
			RETURN;
		END IF;
		part := to_regclass(added[2]);
		entry := (SELECT r.oid FROM pg_publication_rel r WHERE prpubid = pub.oid AND prrelid = part AND to_jsonb(r)->>'prqual' IS NULL AND to_jsonb(r)->>'prattrs' IS NULL);
		note := (SELECT @note FROM pg_class c WHERE c.oid = part);
		IF entry IS NULL OR strpos(note, @again || entry || ':') > 0 THEN
			RETURN;
		ELSIF TG_EVENT = 'ddl_command_start' AND coalesce(current_setting('barnabas.replaced_entry', true), '') = '' THEN
			PERFORM set_config('barnabas.replaced_entry', entry::text, true), set_config('lock_timeout', '30s', true);
			EXECUTE format('ALTER PUBLICATION %I DROP TABLE ONLY %s', pub.pubname, part);
		ELSIF TG_EVENT = 'ddl_command_end' AND current_setting('barnabas.replaced_entry', true) <> '' THEN
			EXECUTE format('COMMENT ON COLUMN %s.tableoid IS %L', part, concat_ws(' ', note, @again || entry || ':' || current_setting('barnabas.replaced_entry')));
			PERFORM set_config('barnabas.replaced_entry', '', true);
		END IF;
		RETURN;
	END IF;
	FOR t IN
		WITH d AS (SELECT * FROM pg_event_trigger_ddl_commands() WHERE NOT in_extension),
		named(oid, tag) AS (SELECT objid, command_tag FROM d WHERE classid = 'pg_class'::regclass
			UNION SELECT c.oid, command_tag FROM d JOIN pg_class c ON c.relnamespace = objid WHERE classid = 'pg_namespace'::regclass AND command_tag = 'ALTER SCHEMA')
		SELECT c.oid::regclass AS rel, c.relkind, tag, @captured AS captured, @name || encode(convert_to(n.nspname || '.' || c.relname, 'UTF8'), 'hex') AS name_note,
			CASE WHEN tag = 'CREATE TABLE' THEN @created WHEN tag LIKE 'ALTER %' THEN @renamed END AS origin
		FROM named JOIN pg_class c USING (oid) JOIN pg_namespace n ON n.oid = c.relnamespace
		WHERE c.relkind IN ('r', 'p') AND c.relpersistence = 'p' AND n.nspname NOT IN ('pg_catalog', 'information_schema')
			AND (tag <> 'ALTER TABLE' OR (@is_renamed AND EXISTS (SELECT FROM pg_type y WHERE y.oid = c.reltype AND age(y.xmin) <= 0)))
		ORDER BY c.relispartition, c.oid
	LOOP
		BEGIN
			note := (SELECT @note FROM pg_class c WHERE c.oid = t.rel);
			IF strpos(note, @name) > 0 AND t.name_note <> ALL (string_to_array(note, ' ')) THEN
				note := regexp_replace(note, ' ?' || @name || '[0-9a-f]*', '');
				EXECUTE format('COMMENT ON COLUMN %s.tableoid IS %L', t.rel, note);
			END IF;
			entry := (SELECT r.oid FROM pg_publication_rel r WHERE prpubid = pub.oid AND prrelid = t.rel);
			IF entry IS NOT NULL THEN
				CONTINUE WHEN NOT t.captured OR t.tag <> 'ALTER TABLE';
			ELSIF EXISTS (SELECT FROM pg_partition_ancestors(t.rel) JOIN pg_publication_rel ON prpubid = pub.oid AND prrelid = relid) THEN
				-- A new partition is published with its root, and does not inherit a replica identity.
				IF t.origin = @created AND t.relkind = 'r' AND EXISTS (SELECT FROM pg_class c, pg_class root
					WHERE c.oid = t.rel AND root.oid = pg_partition_root(t.rel) AND (@lacks_identity OR root.relreplident = 'f')) THEN
					EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', t.rel);
				END IF;
				CONTINUE;
			ELSE
				-- The connector must publish a table that has been missed, so that it counts the gap.
				CONTINUE WHEN NOT t.captured OR @missed = ANY (string_to_array(note, ' '));
				-- A root would take over the changes of partitions that are read under their own names.
				CONTINUE WHEN t.relkind = 'p' AND (pub.via_root IS NOT TRUE
					OR EXISTS (SELECT FROM pg_partition_tree(t.rel) JOIN pg_publication_rel ON prpubid = pub.oid AND prrelid = relid));
				-- The table is added first, because ALTER TABLE fires this trigger again.
				-- A transaction that has added a table keeps the publication locked. Waiting in the lock's queue could end in a deadlock.
				LOOP
					SELECT pid INTO holder FROM pg_locks WHERE classid = 'pg_publication'::regclass AND objid = pub.oid AND mode = 'AccessExclusiveLock' AND granted
						AND database = (SELECT oid FROM pg_database WHERE datname = current_database()) AND pid IS DISTINCT FROM pg_backend_pid();
					IF NOT FOUND THEN
						BEGIN
							EXECUTE format('ALTER PUBLICATION %I ADD TABLE ONLY %s', pub.pubname, t.rel);
							EXIT;
						EXCEPTION WHEN lock_not_available THEN
						END;
					END IF;
					IF clock_timestamp() > deadline OR pg_backend_pid() = ANY (pg_blocking_pids(holder)) THEN
						RAISE 'another transaction has locked the publication or the table';
					END IF;
					PERFORM pg_sleep(0.02);
				END LOOP;
				entry := (SELECT r.oid FROM pg_publication_rel r WHERE prpubid = pub.oid AND prrelid = t.rel);
				FOREACH part IN ARRAY ARRAY(
					WITH tree AS (SELECT c.oid, c.relkind, c.relreplident, @lacks_identity AS lacking FROM pg_class c
						WHERE c.oid IN (SELECT t.rel UNION SELECT relid FROM pg_partition_tree(t.rel)))
					SELECT oid FROM tree WHERE lacking AND (relkind = 'r'
						OR (oid = t.rel AND NOT EXISTS (SELECT FROM tree WHERE relkind = 'r' AND relreplident IN ('d', 'i') AND NOT lacking))))
				LOOP
					EXECUTE format('ALTER TABLE %s REPLICA IDENTITY FULL', part);
				END LOOP;
			END IF;
			note := (SELECT @note FROM pg_class c WHERE c.oid = t.rel);
			IF t.origin = @created AND t.relkind = 'r' AND strpos(coalesce(note, ''), @name) = 0 THEN
				note := concat_ws(' ', note, t.name_note);
			END IF;
			IF t.origin || entry <> ALL (string_to_array(coalesce(note, ''), ' ')) AND t.origin IS NOT NULL THEN
				EXECUTE format('COMMENT ON COLUMN %s.tableoid IS %L', t.rel, concat_ws(' ', note, t.origin || entry));
			END IF;
		EXCEPTION WHEN OTHERS THEN
			RAISE WARNING 'Barnabas cannot publish % now, and misses its changes until the connector has done so: %', t.rel, SQLERRM;
			EXECUTE format('COMMENT ON COLUMN %s.tableoid IS %L', t.rel, concat_ws(' ', note, @missed));
		END;
	END LOOP;
EXCEPTION WHEN OTHERS THEN
	RAISE WARNING 'Barnabas cannot look for tables to publish: %', SQLERRM;
END
