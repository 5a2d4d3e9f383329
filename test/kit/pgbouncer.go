package kit

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"syscall"
)

const pgbouncerProgram = "/usr/sbin/pgbouncer"

// StartPgBouncer starts Debian's PgBouncer in transaction mode in front of a PostgreSQL server, with
// further settings ("name=value"). It returns the jdbc: URL of a database. The pooler ends with the test.
func (d *Database) StartPgBouncer(t Test, database string, settings ...string) (url string, err error) {
	if err := installDebian([]string{pgbouncerProgram}, "pgbouncer"); err != nil {
		return "", err
	}
	ports, err := FreePorts(1)
	if err != nil {
		return "", err
	}
	addr := fmt.Sprint(d.Host, ":", ports[0])
	file := filepath.Join(d.dir, fmt.Sprint("pgbouncer-", ports[0]))
	if err := os.WriteFile(file+".users", fmt.Appendf(nil, "%q %q\n", d.User, d.Password), 0o644); err != nil {
		return "", err
	}
	lines := append([]string{"[databases]", fmt.Sprintf("* = host=%s port=%d", d.Host, d.Port), "[pgbouncer]",
		"listen_addr=" + d.Host, fmt.Sprint("listen_port=", ports[0]), "unix_socket_dir=",
		"auth_type=scram-sha-256", "auth_file=" + file + ".users", "pool_mode=transaction"}, settings...)
	if err := os.WriteFile(file+".ini", []byte(strings.Join(lines, "\n")+"\n"), 0o644); err != nil {
		return "", err
	}
	line := unprivileged(pgbouncerProgram, file+".ini")
	proc, err := startProcess(file+".log", line[0], nil, line[1:]...)
	if err != nil {
		return "", err
	}
	t.Cleanup(func() {
		if err := proc.Signal(syscall.SIGKILL); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("log of PgBouncer at %s:\n%s", addr, tail(file+".log"))
		}
	})
	return "jdbc:postgresql://" + addr + "/" + database, proc.waitPort(addr)
}
