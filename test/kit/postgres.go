package kit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
)

const postgresBin = "/usr/lib/postgresql/15/bin/"

// StartPostgres starts Debian's PostgreSQL 15 with wal_level=logical and SCRAM passwords, and with
// further settings ("name=value"). The server ends with the test; if t is nil, the caller calls Close.
func StartPostgres(t Test, settings ...string) (*Database, error) {
	if err := installPostgres(); err != nil {
		return nil, err
	}
	d := &Database{Kind: "postgresql", Settings: settings}
	d.command = func() []string {
		// fsync is off because only processes are killed, and the page cache outlives them.
		return unprivileged(postgresBin+"postgres", "-D", filepath.Join(d.dir, "data"), "-h", d.Host, "-p", fmt.Sprint(d.Port),
			"--unix_socket_directories=", "--wal_level=logical", "--max_replication_slots=64", "--max_wal_senders=64",
			"--fsync=off", "--shared_buffers=32MB", "--dynamic_shared_memory_type=mmap", "--timezone=UTC", "--jit=off")
	}
	return startDatabase(t, d, "postgresql-15-data-1", initializePostgres)
}

func installPostgres() error {
	return installDebian([]string{postgresBin + "postgres", postgresBin + "psql"}, "postgresql-15")
}

func initializePostgres(dir string) error {
	if err := os.WriteFile(filepath.Join(dir, "password"), []byte(databasePassword), 0o644); err != nil {
		return err
	}
	if err := os.Mkdir(filepath.Join(dir, "data"), 0o700); err != nil {
		return err
	}
	if os.Geteuid() == 0 {
		if err := commands(dir, []string{"chown", "nobody:nogroup", "data"}); err != nil {
			return err
		}
	}
	if err := commands(dir, unprivileged(postgresBin+"initdb", "-D", "data", "-U", databaseUser, "--pwfile=password",
		"-A", "scram-sha-256", "--locale=C.UTF-8", "-E", "UTF8", "--no-sync")); err != nil {
		return err
	}
	return withInput(dir, "CREATE DATABASE "+databaseName+"\n", unprivileged(postgresBin+"postgres", "--single", "-F", "-D", "data", "postgres")...)
}

// unprivileged is a command line for PostgreSQL, which refuses to run as root. It ends when the test process does.
func unprivileged(line ...string) []string {
	prefix := []string{"setpriv", "--pdeathsig", "QUIT"}
	if os.Geteuid() == 0 {
		prefix = append(prefix, "--reuid", "nobody", "--regid", "nogroup", "--clear-groups")
	}
	return append(prefix, line...)
}

func (d *Database) postgresClient(database string) *exec.Cmd {
	cmd := exec.Command(postgresBin+"psql", strings.Fields("-X -q -A -t -w -v ON_ERROR_STOP=1 -P null=NULL -F")...)
	cmd.Args = append(cmd.Args, "\t", "-h", d.Host, "-p", fmt.Sprint(d.Port), "-U", d.User)
	cmd.Env = []string{"PGPASSWORD=" + d.Password, "PGDATABASE=" + database, "PGCLIENTENCODING=UTF8"}
	return cmd
}
