package mysql

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/cdc/mysql/ddl"
	"barnabas/test/kit"
)

func TestPartitioningInAnAlterKeepsTheKey(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := run(t, db, oneRow)
		k.sql("ALTER TABLE t ADD c INT NOT NULL DEFAULT 0 PARTITION BY KEY (id) PARTITIONS 2; INSERT INTO t VALUES (2, 2, 0)")
		k.expect("t r id=1 v=1; t c id=2 v=2 c=0")
		if key := show(k.Records[1].Key); key != "2" {
			t.Fatalf("the key is %s", key)
		}
	})
}

// outline is what events depend on, without the details that the servers spell differently.
func outline(t *ddl.Table) string {
	if t == nil {
		return "unknown"
	}
	text := fmt.Sprint(t.Key)
	for _, c := range t.Columns {
		text += fmt.Sprintf(", %s %s %s unsigned=%v null=%v default=%v", c.Name, c.Type, c.Charset, c.Unsigned, c.Nullable, c.DefaultKind != ddl.NoDefault)
	}
	return text
}

func TestParserAgreesWithShowCreateTable(t *testing.T) {
	common := []string{
		"ADD c1 INT SIGNED NOT NULL DEFAULT -1 COMMENT 'key' AFTER id, ADD (c2 LONG CHAR VARYING, c3 NATIONAL CHARACTER VARYING(3) BINARY, INDEX (c3))",
		"ADD c4 TIMESTAMP(3) NULL DEFAULT NOW(3) ON UPDATE CURRENT_TIMESTAMP(3) INVISIBLE, ADD c5 DOUBLE PRECISION DEFAULT 1.5e-3, ADD c6 BIT(2) DEFAULT b'1'",
		"ADD c7 INT GENERATED ALWAYS AS (v + 1) VIRTUAL, ADD c8 INT AS (v + 2) STORED, ADD c9 INT DEFAULT (v * 2) CHECK (c9 > 0)",
		"ADD d1 VARBINARY(3) DEFAULT 0xFF00, ADD d2 ENUM('a', 'b''c') CHARACTER SET ascii COLLATE ascii_bin DEFAULT 'a', ADD d3 DATE DEFAULT '2020-01-01'",
		"ADD CONSTRAINT u UNIQUE KEY USING BTREE (id DESC, c3(2)) COMMENT 'x', ADD CONSTRAINT positive CHECK (v > 0), ALGORITHM = COPY, LOCK SHARED",
		"ENGINE InnoDB ROW_FORMAT DYNAMIC STATS_PERSISTENT 1, STATS_AUTO_RECALC = DEFAULT STATS_SAMPLE_PAGES 9 MAX_ROWS 9 MIN_ROWS 1 AVG_ROW_LENGTH 9 CHECKSUM 1 PACK_KEYS 1 COMMENT 'c'",
		"ALTER c1 SET DEFAULT 3, ALTER COLUMN c5 DROP DEFAULT, DROP c6 RESTRICT, RENAME INDEX u TO w, FORCE", "DISABLE KEYS", "ORDER BY v, id",
		"MODIFY c1 BIGINT PARTITION BY RANGE (id) (PARTITION p VALUES LESS THAN (5), PARTITION q VALUES LESS THAN (9))",
		"ADD PARTITION (PARTITION r VALUES LESS THAN MAXVALUE)", "TRUNCATE PARTITION p, q", "ADD d4 INT REMOVE PARTITIONING",
		"ADD d5 INT, ADD FOREIGN KEY (d5) REFERENCES o (id) ON DELETE SET NULL, ADD FULLTEXT (c2)", "DEFAULT CHARSET = latin1", "ADD d6 TEXT",
	}
	own := map[string][]string{
		"mysql": {
			"ADD m1 POINT NOT NULL SRID 4326, ADD m2 INT COLUMN_FORMAT FIXED STORAGE DISK NOT SECONDARY SECONDARY_ENGINE_ATTRIBUTE '{}', ADD INDEX ((v + 1)) INVISIBLE",
			"ADD m3 INT CONSTRAINT three CHECK (m3 > 0) NOT ENFORCED, ALTER c4 SET VISIBLE, ADD m4 JSON DEFAULT (JSON_ARRAY()), ADD m5 BLOB DEFAULT ('x')",
			"AUTOEXTEND_SIZE 4M ENCRYPTION 'N' COMPRESSION 'none' SECONDARY_ENGINE_ATTRIBUTE '{}' TABLESPACE innodb_file_per_table",
		},
		"mariadb": {
			"ADD m1 UUID DEFAULT UUID(), ADD m2 INT DEFAULT v NOT NULL, ADD m3 INT DEFAULT NEXT VALUE FOR s, ADD m4 TEXT COMPRESSED=zlib, ADD m5 POINT REF_SYSTEM_ID=4326",
			"ADD m6 INT DEFAULT (-v), ADD m7 INT DEFAULT CASE WHEN v THEN 1 END, ADD m8 DATE DEFAULT (CURDATE() + INTERVAL 1 DAY), ADD m9 INT AS (v) PERSISTENT",
			"ADD n1 INT DEFAULT (v IS NULL), ADD n2 TEXT DEFAULT (CAST(v AS CHAR) COLLATE utf8mb4_bin), ADD n3 INT DEFAULT (NOT v), ADD n4 INT DEFAULT (v BETWEEN 1 AND 2)",
			"ADD n5 INT DEFAULT (@x), ADD n6 TEXT DEFAULT CURRENT_USER, ADD n7 INT DEFAULT (v IN (1, 2)), ADD n8 INT DEFAULT (v LIKE 'a'), ADD n9 INT DEFAULT (v DIV 2)",
			"NOWAIT ADD COLUMN IF NOT EXISTS m1 INT, DROP IF EXISTS z, ADD INDEX IF NOT EXISTS i (v) IGNORED, PAGE_CHECKSUM 1 PAGE_COMPRESSED=0",
			"ADD p1 DATE DEFAULT DATE '2020-01-01', ADD p3 mariadb_schema.date NOT NULL ENABLE",
		},
	}
	onServers(t, func(t *testing.T, db *kit.Database) {
		k := newTask(t, db, "CREATE TABLE o (id INT PRIMARY KEY);"+oneRow+"; DELETE FROM t")
		if db.Kind == "mariadb" {
			k.sql("CREATE SEQUENCE s")
		}
		show := func() (string, *ddl.Table) {
			_, text, _ := strings.Cut(k.sql("SHOW CREATE TABLE t"), "\t")
			return text, ddl.Parse(text, k.database, 0)[0].Table
		}
		_, table := show()
		for _, clauses := range slices.Concat(common, own[db.Kind]) {
			if _, err := db.SQL(k.database, "ALTER TABLE t "+clauses); err != nil {
				t.Errorf("%s: %v", clauses, err)
				continue
			}
			got := ddl.Parse("ALTER TABLE t "+clauses, k.database, 0)[0].Apply(table)
			var text string
			text, table = show()
			if table == nil {
				t.Fatalf("not understood: %s", text)
			}
			if outline(got) != outline(table) {
				t.Errorf("%s:\ngot  %s\nwant %s", clauses, outline(got), outline(table))
			}
		}
	}, "mysql", "mariadb")
}

func TestRowHasOneKeyInTheSnapshotAndTheBinlog(t *testing.T) {
	onServers(t, func(t *testing.T, db *kit.Database) {
		const columns = "(id INT NOT NULL, s VARCHAR(100) NOT NULL, v INT, "
		keys := map[string]string{
			"UNIQUE (s(10)))":                       "a",
			"UNIQUE (s(10)), UNIQUE (id))":          "1",
			"PRIMARY KEY (s(10)))":                  "a",
			"UNIQUE (id) USING HASH) ENGINE=MEMORY": "1",
		}
		if db.Kind == "mysql" {
			keys["g INT AS (id + 1) VIRTUAL NOT NULL, UNIQUE (g))"] = "2"
			keys["UNIQUE (id) USING HASH)"] = "1"
		} else {
			keys["b DATE DEFAULT '1970-01-02', e DATE DEFAULT '1970-01-03', PERIOD FOR p (b, e), PRIMARY KEY (id, p WITHOUT OVERLAPS))"] = "1,2,1"
		}
		for rest, want := range keys {
			create := "CREATE TABLE t " + columns + rest + "; INSERT INTO t (id, s) VALUES (1, 'a')"
			k := run(t, db, create)
			k.sql("UPDATE t SET v = 2")
			k.until(func() bool { return len(k.Records) == 2 })
			k.sql("DROP TABLE t;" + create)
			k.until(func() bool { return len(k.Records) == 3 })
			for _, r := range k.Records {
				if got := show(r.Key); got != want {
					t.Errorf("%s: %s has the key %s, want %s", rest, summary(r), got, want)
				}
			}
			k.stop()
		}
	})
}
