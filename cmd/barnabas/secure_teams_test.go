package main

import (
	"os"
	"path/filepath"
	"regexp"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
)

// terminal runs commands with profiles of its own.
type terminal struct {
	*testing.T
	dir string
}

func newTerminal(t *testing.T) terminal { return terminal{T: t, dir: t.TempDir()} }

// expect runs a command, whose exit code and output must match. DIR stands for the terminal's directory.
func (c terminal) expect(line string, exit int, want string) {
	c.Helper()
	if got, text := c.run(line); got != exit || !regexp.MustCompile(want).MatchString(text) {
		c.Fatalf("%s: exit %d, want %d and %q\n%s", line, got, exit, want, text)
	}
}

func (c terminal) run(line string) (exit int, output string) {
	p := startProgram(c.T, []string{"BARNABAS_CONFIG_DIR=" + c.dir}, strings.Fields(strings.ReplaceAll(line, "DIR", c.dir))...)
	return p.exitCode(c.T), p.String()
}

// await repeats a command until its output matches.
func (c terminal) await(line, want string) {
	c.Helper()
	testwait.Until(c.T, line+" to print "+want, func() bool {
		_, text := c.run(line)
		return regexp.MustCompile(want).MatchString(text)
	})
}

// workAsATeam has the administrator of the current profile create the user shop. With that one login, shop then runs a
// connector whose converter inherits the registry.
func (c terminal) workAsATeam(ownersDir string) {
	c.Helper()
	lines := filepath.Join(ownersDir, "shop", "lines")
	must(c.T, os.MkdirAll(filepath.Dir(lines), 0o700))
	must(c.T, os.WriteFile(lines, []byte("hello\n"), 0o600))
	must(c.T, os.WriteFile(c.dir+"/note.avsc", []byte(`"string"`), 0o600))
	must(c.T, os.WriteFile(c.dir+"/source.properties", []byte("name=shop-lines\nconnector.class=FileStreamSource\ntopic=shop.lines\nfile="+lines+
		"\nvalue.converter=io.confluent.connect.avro.AvroConverter\n"), 0o600))
	c.expect("user create shop --password of-shop", 0, "shop")
	c.expect("acl create shop --allow all --topic shop. --prefixed", 0, "")
	c.expect("schema register billing-value DIR/note.avsc", 0, "version 1")
	c.expect("profile create shop --user shop --password of-shop", 0, "Created")
	c.expect("topic create shop.lines --profile shop", 0, "created")
	c.expect("connect apply DIR/source.properties --profile shop", 0, "shop-lines")
	c.await("consume shop.lines -o json --profile shop", `(?s)hello.*"avro"|"avro".*hello`)
	c.expect("connect list", 0, `shop-lines.* shop\b`)
	if exit, text := c.run("schema list --profile shop"); exit != 0 || !strings.Contains(text, "shop.lines-value") || strings.Contains(text, "billing") {
		c.Errorf("the subjects of shop: exit %d\n%s", exit, text)
	}
	if exit, text := c.run("schema delete billing-value --yes --profile shop"); exit == 0 || !strings.Contains(text, "TOPIC:billing") {
		c.Errorf("shop deletes another team's subject: exit %d\n%s", exit, text)
	}
}

func TestTheServicesOfASecureDevClusterServeTeamsAndOutliveThePasswordOfAdmin(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	dev, _ := startDev(t, dir, "--port", "0", "--nodes", "1", "--secure", "--backup")
	c := newTerminal(t)
	c.expect(dev.await(t, `barnabas (profile create .* --use)\n`)[1], 0, "dev")
	c.workAsATeam(filepath.Join(dir, "owners"))
	c.expect("user update admin --password another --yes", 0, "")

	must(t, dev.cmd.Process.Signal(syscall.SIGTERM))
	if code := dev.exitCode(t); code != 0 {
		t.Fatalf("exit code %d after SIGTERM", code)
	}
	must(t, os.WriteFile(filepath.Join(dir, "owners", "shop", "lines"), []byte("hello\nagain\n"), 0o600))
	dev, _ = startDev(t, dir)
	if strings.Contains(dev.String(), "not running") {
		t.Fatal("a service needs the old password")
	}
	c.expect("profile create later --user shop --password of-shop --command-config "+dir+"/security/profile.properties --use", 0, "later")
	c.await("consume shop.lines", "again")
	c.expect("connect list", 0, "shop-lines")
}

// useServices runs the command that adds the services to a running cluster, and those that it prints.
func useServices(t *testing.T, dir string, args []string) {
	t.Helper()
	c := newTerminal(t)
	exit, steps := c.run(strings.Join(args, " "))
	if exit != 0 {
		t.Fatalf("exit code %d: %s", exit, steps)
	}
	for _, command := range regexp.MustCompile(`(?m)^(?:  # (\S+)\n)?  barnabas (.*)`).FindAllStringSubmatch(steps, -1) {
		if command[1] == "" {
			c.expect(command[2], 0, "")
			continue
		}
		service := startProgram(t, nil, strings.Fields(command[2])...)
		service.await(t, regexp.QuoteMeta(command[1]))
		t.Cleanup(func() { expectNoWarning(t, command[2], service) })
	}
	c.await("schema list -o json", `\[\]`)
	c.await("connect list -o json", `^(\[\]|\{\})`)
	c.workAsATeam(filepath.Join(dir, "services", "owners"))
	c.expect("secure renew --dir "+dir, 0, "services/server.pem")
	c.expect(strings.Join(args, " "), 1, "is not overwritten")
	must(t, os.Rename(filepath.Join(dir, "services"), filepath.Join(dir, "moved")))
	c.expect(strings.Join(args, " "), 1, "the user barnabas-.* exists")
}

// expectNoWarning fails if a service has ignored a key of its file.
func expectNoWarning(t *testing.T, command string, service *program) {
	if warning := regexp.MustCompile(`(?i)WARN.*(unknown|unused|no effect|ignored).*`).FindString(service.String()); warning != "" {
		t.Errorf("%s: %s", command, warning)
	}
}
