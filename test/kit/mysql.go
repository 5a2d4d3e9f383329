package kit

import (
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
)

const mysqlVersion = "9.6.0"

const mysqlSetup = "CREATE DATABASE " + databaseName + " CHARACTER SET utf8mb4;\n" +
	"CREATE USER '" + databaseUser + "'@'%' IDENTIFIED BY '" + databasePassword + "';\n" +
	"GRANT ALL ON *.* TO '" + databaseUser + "'@'%' WITH GRANT OPTION;\n"

// StartMariaDB starts Debian's MariaDB with a row binlog and full row metadata, and with further
// settings ("name=value"). The server ends with the test; if t is nil, the caller calls Close.
func StartMariaDB(t Test, settings ...string) (*Database, error) {
	if err := installMariaDB(); err != nil {
		return nil, err
	}
	d := &Database{Kind: "mariadb", Settings: settings}
	d.command = func() []string {
		return d.mysqlServer("/usr/sbin/mariadbd", "--gtid-strict-mode=1", "--innodb-log-file-size=8M", "--character-set-server=utf8mb4")
	}
	return startDatabase(t, d, "mariadb-data-1", func(dir string) error {
		flags := append(mysqlFlags(dir), "--innodb-log-file-size=8M")
		if err := commands(dir, slices.Concat([]string{"mariadb-install-db"}, flags, []string{"--skip-test-db", "--skip-name-resolve"})); err != nil {
			return err
		}
		return withInput(dir, "FLUSH PRIVILEGES;\n"+mysqlSetup, slices.Concat([]string{"/usr/sbin/mariadbd"}, flags, []string{"--bootstrap"})...)
	})
}

// StartMySQL is StartMariaDB for conda-forge's MySQL, with GTIDs. It offers TLS with a self-signed certificate.
func StartMySQL(t Test, settings ...string) (*Database, error) {
	if err := installMariaDB(); err != nil { // conda-forge's package has no client
		return nil, err
	}
	home, err := cached("mysql-"+mysqlVersion, func(dir string) error {
		return commands(dir, []string{"micromamba", "create", "-q", "-y", "-p", filepath.Join(dir, "env"), "-c", "conda-forge", "mysql-server=" + mysqlVersion})
	})
	if err != nil {
		return nil, err
	}
	server := filepath.Join(home, "env", "bin", "mysqld")
	d := &Database{Kind: "mysql", Settings: settings}
	d.command = func() []string {
		return d.mysqlServer(server, "--mysqlx=OFF", "--gtid-mode=ON", "--enforce-gtid-consistency=ON", "--innodb-redo-log-capacity=16M", "--performance-schema=OFF")
	}
	return startDatabase(t, d, "mysql-"+mysqlVersion+"-data-1", func(dir string) error {
		setup := filepath.Join(dir, "setup.sql")
		if err := os.WriteFile(setup, []byte(mysqlSetup), 0o644); err != nil {
			return err
		}
		// Without auto.cnf, each copy of the directory gets a server UUID of its own.
		return commands(dir, slices.Concat([]string{server}, mysqlFlags(dir),
			[]string{"--initialize-insecure", "--skip-log-bin", "--innodb-redo-log-capacity=16M", "--init-file=" + setup}),
			[]string{"rm", "data/auto.cnf"})
	})
}

func installMariaDB() error {
	return installDebian([]string{"/usr/sbin/mariadbd", "/usr/bin/mariadb"}, "mariadb-server-core", "mariadb-client-core")
}

func mysqlFlags(dir string) []string {
	flags := []string{"--no-defaults", "--datadir=" + filepath.Join(dir, "data"), "--innodb-buffer-pool-size=64M", "--innodb-use-native-aio=0"}
	if os.Geteuid() == 0 {
		flags = append(flags, "--user=root")
	}
	return flags
}

// mysqlServer is the command line of a server that ends when the test process does. Commits are
// written but not synced, because only processes are killed, and the page cache outlives them.
func (d *Database) mysqlServer(program string, flags ...string) []string {
	return slices.Concat([]string{"setpriv", "--pdeathsig", "KILL", program}, mysqlFlags(d.dir), []string{
		"--bind-address=" + d.Host, fmt.Sprint("--port=", d.Port), "--socket=" + filepath.Join(d.dir, "socket"),
		"--pid-file=" + filepath.Join(d.dir, "pid"), "--tmpdir=" + d.dir, "--skip-name-resolve", "--default-time-zone=+00:00",
		"--server-id=1", "--log-bin=binlog", "--binlog-format=ROW", "--binlog-row-image=FULL", "--binlog-row-metadata=FULL",
		"--sync-binlog=0", "--innodb-flush-log-at-trx-commit=2", "--innodb-doublewrite=0", "--max-connect-errors=1000000"}, flags)
}

func (d *Database) mysqlClient(database string) *exec.Cmd {
	cmd := exec.Command("/usr/bin/mariadb", "--no-defaults", "--batch", "--raw", "--skip-column-names", "--default-character-set=utf8mb4",
		"--protocol=tcp", "-h", d.Host, "-P", fmt.Sprint(d.Port), "-u", d.User, "--database="+database)
	cmd.Env = []string{"MYSQL_PWD=" + d.Password}
	return cmd
}
