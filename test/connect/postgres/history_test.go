package postgres

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/connect"
)

// whileDown stops the task and the server, runs a command, and starts the server.
func (k *task) whileDown(command ...string) {
	k.t.Helper()
	k.stop()
	check(k.t, k.db.Stop())
	if out, err := exec.Command(command[0], command[1:]...).CombinedOutput(); err != nil {
		k.t.Fatalf("%v: %s", err, out)
	}
	check(k.t, k.db.Start())
}

// promote restarts the server as a standby and promotes it, which begins a new timeline.
func (k *task) promote(data string) {
	k.t.Helper()
	check(k.t, os.WriteFile(filepath.Join(data, "standby.signal"), nil, 0o644))
	k.whileDown("true")
	k.sql("select pg_promote()")
}

func TestServerWithAnotherHistory(t *testing.T) {
	t.Parallel()
	k := run(t, server(t), oneTable)
	k.untilStreaming()
	data := k.sql("show data_directory")
	backup := filepath.Join(filepath.Dir(data), "backup")
	k.whileDown("cp", "-a", data, backup)
	k.start()
	k.sql("insert into other select generate_series(1, 200); insert into a values (2)")
	k.untilLast("a c 2")
	k.stop()
	k.Commit()
	beforePromotion := k.offset()

	// The slot is behind the offset, on the same history and then on a later timeline of it.
	k.start()
	k.promote(data)
	k.sql("insert into a values (3)")
	k.start()
	k.untilLast("a c 3")
	k.stop()
	k.Commit()
	if o := k.offset(); o["timeline"] != int64(2) || o["system_id"] != k.sql("select system_identifier from pg_control_system()") || len(k.Records) != 203 {
		t.Errorf("%d records, and the offset %v", len(k.Records), o)
	}

	const grow = "insert into a values (4); insert into other select generate_series(1, 20000); select pg_switch_wal()"
	refused := func(cause string) {
		t.Helper()
		if err := k.open(); !connect.IsFatal(err) || !strings.Contains(err.Error(), cause) {
			t.Errorf("got %v, want %q", err, cause)
		}
	}
	restore := []string{"sh", "-c", `rm -r "$0" && cp -a "$1" "$0"`, data, backup}
	k.whileDown(restore...)
	k.sql(grow)
	refused("does not continue the timeline 2")
	k.SetOffset(connect.Position{"server": "pg"}, beforePromotion)
	refused("has other transactions")

	k.whileDown(restore...)
	k.promote(data)
	k.sql(grow)
	refused("left timeline 1")
	k.config["snapshot.mode"] = "when_needed"
	k.start()
	k.untilLast("a r 4")
}
