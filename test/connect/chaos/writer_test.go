package chaos

import (
	"context"
	"encoding/hex"
	"fmt"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/testwait"
	"barnabas/internal/connect/drivers/dbconn"
)

const keys = 300

func (p *platform) itemsTable() string {
	return "CREATE TABLE items (id int PRIMARY KEY, version bigint NOT NULL, price decimal(12,2) NOT NULL, note text, changed " +
		p.either("timestamptz", "datetime(6)") + " NOT NULL, body text NOT NULL);"
}

// writer changes the table items without a pause. Each change has a version, which rises, and is
// recorded in the table journal by the same transaction. The journal therefore lists exactly the
// committed changes, also when the server was killed during a commit.
type writer struct {
	p       *platform
	random  *rand.Rand
	version atomic.Int64
	commits atomic.Int64
	stop    func()
}

func (p *platform) startWriter() *writer {
	p.sql(p.db.Name, p.itemsTable()+"CREATE TABLE journal (version bigint PRIMARY KEY, id int NOT NULL, op char(1) NOT NULL)")
	config, err := dbconn.ParseURL(p.db.URL(p.db.Name))
	p.must(err)
	config.User = p.db.User
	config.Password = p.db.Password
	w := &writer{p: p, random: rand.New(rand.NewPCG(*seed, 0))}
	stopping, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	running.Go(func() {
		for stopping.Err() == nil {
			if err := w.session(stopping, config); err != nil && dbconn.Classify(err) != dbconn.Passing {
				p.Errorf("writing: %v", err)
				return
			}
			time.Sleep(50 * time.Millisecond)
		}
	})
	w.stop = func() { cancel(); running.Wait() }
	p.Cleanup(w.stop)
	return w
}

// session writes until the connection fails. It stops only between transactions.
func (w *writer) session(stopping context.Context, config *dbconn.Config) error {
	ctx := context.Background()
	var exec func(sql string) error
	if config.Dialect == dbconn.Postgres {
		conn, err := config.ConnectPostgres(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close(ctx) }()
		exec = func(sql string) error { return conn.Exec(ctx, sql).Close() }
	} else {
		conn, err := config.ConnectMySQL(ctx)
		if err != nil {
			return err
		}
		defer func() { _ = conn.Close() }()
		exec = func(sql string) error { _, err := conn.Exec(ctx, sql); return err }
	}
	for ; stopping.Err() == nil; time.Sleep(20 * time.Millisecond) { // the pause leaves CPU time for the pipeline
		for _, sql := range w.transaction() {
			if err := exec(sql); err != nil {
				return err
			}
		}
		w.commits.Add(1)
	}
	return nil
}

func (w *writer) transaction() []string {
	statements := []string{"BEGIN"}
	changes := 1 + w.random.IntN(5)
	if w.random.IntN(50) == 0 {
		changes = 200
	}
	for range changes {
		id := w.random.IntN(keys)
		version := w.version.Add(1)
		if w.random.IntN(5) == 0 {
			statements = append(statements, fmt.Sprintf("INSERT INTO journal SELECT %d, id, 'd' FROM items WHERE id = %d", version, id),
				fmt.Sprintf("DELETE FROM items WHERE id = %d", id))
			continue
		}
		// An update leaves the body alone, and PostgreSQL does not send a large one again.
		body := make([]byte, []int{4, 4, 4, 3000}[w.random.IntN(4)])
		for i := range body {
			body[i] = byte(w.random.Uint32())
		}
		note := []string{"NULL", "''", "'it''s é'"}[w.random.IntN(3)]
		statements = append(statements, fmt.Sprintf("INSERT INTO journal VALUES (%d, %d, 'w')", version, id),
			fmt.Sprintf("INSERT INTO items VALUES (%d, %d, %[2]d / 100.0, %s, CURRENT_TIMESTAMP(6), '%s') %s version = %[2]d, price = -%[2]d / 100.0, note = %[3]s, changed = CURRENT_TIMESTAMP(6)",
				id, version, note, hex.EncodeToString(body), w.p.either("ON CONFLICT (id) DO UPDATE SET", "ON DUPLICATE KEY UPDATE")))
	}
	if w.random.IntN(20) == 0 {
		return append(statements, "ROLLBACK")
	}
	return append(statements, "COMMIT")
}

// awaitCommits waits until n further transactions have ended.
func (w *writer) awaitCommits(n int) {
	w.p.Helper()
	goal := w.commits.Load() + int64(n)
	testwait.NoError(w.p.T, "the writer", func() error {
		if done := w.commits.Load(); done < goal {
			return fmt.Errorf("%d of %d transactions", done, goal)
		}
		return nil
	})
}
