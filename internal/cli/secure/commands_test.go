package secure

import (
	"crypto/x509"
	"crypto/x509/pkix"
	"fmt"
	"io/fs"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"barnabas/internal/config"
	"barnabas/internal/security/credentials/ca"
	"barnabas/internal/security/preset"
)

func must(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newCluster(t *testing.T, line string) Dir {
	t.Helper()
	dir := filepath.Join(t.TempDir(), "my [cluster]")
	if out, code := run(dir, line); code != 0 {
		t.Fatal(out)
	}
	return Dir(dir)
}

// expect runs a subcommand, and checks its exit code and a part of its output.
func expect(t *testing.T, d Dir, line string, code int, want string) {
	t.Helper()
	before := contents(t, d)
	var out strings.Builder
	if got := Run(append(strings.Fields(line), "--dir", string(d)), &out, &out); got != code || !strings.Contains(out.String(), want) {
		t.Fatalf("%s: exit %d, %s\nwant %d, %q", line, got, &out, code, want)
	}
	after := contents(t, d)
	if code != 0 && !maps.Equal(before, after) {
		t.Fatalf("%s has failed and changed files", line)
	}
	for path, text := range before {
		if strings.Contains(path, "ca-key") && after[path] != text {
			t.Fatalf("%s has changed %s", line, path)
		}
	}
}

func contents(t *testing.T, d Dir) map[string]string {
	t.Helper()
	all := map[string]string{}
	must(t, filepath.WalkDir(string(d), func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		text, err := os.ReadFile(path)
		all[path] = string(text)
		return err
	}))
	return all
}

// verified returns the certificates of a directory, each of which every trust store must accept.
func verified(t *testing.T, d Dir) (list []*x509.Certificate) {
	t.Helper()
	holders, err := d.holders()
	must(t, err)
	for _, h := range holders {
		list = append(list, h.certificate)
		for _, path := range append(trustStores(holders), d.File(TrustFile)) {
			trusted, err := readTrusted(path)
			must(t, err)
			if !slices.ContainsFunc(trusted, h.signedBy) {
				t.Fatalf("%s rejects %s", path, h.keyStore)
			}
		}
	}
	return list
}

func TestRenewalKeepsNamesOwnersAndLinks(t *testing.T) {
	d := newCluster(t, "--hosts a.example,2001:db8::1 --days 5")
	expect(t, d, "add-client --name ops --days 5", 0, "User:CN=ops")
	target := filepath.Join(t.TempDir(), "linked.pem")
	must(t, os.Rename(d.NodeFile(2, KeyStoreFile), target))
	must(t, os.Symlink(target, d.NodeFile(2, KeyStoreFile)))
	must(t, os.Chmod(target, 0o644))
	owner := os.Geteuid()
	if owner == 0 {
		owner = 1234
		must(t, os.Chown(target, owner, owner))
	}
	before := verified(t, d)
	expect(t, d, "renew", 0, "client.pem")
	names := func(c *x509.Certificate) string {
		return fmt.Sprint(string(c.RawSubject), c.DNSNames, c.IPAddresses, c.ExtKeyUsage)
	}
	for i, c := range verified(t, d) {
		if names(c) != names(before[i]) || time.Until(c.NotAfter) < 700*24*time.Hour || slices.Equal(c.RawSubjectPublicKeyInfo, before[i].RawSubjectPublicKeyInfo) {
			t.Errorf("%s until %v, from %s", names(c), c.NotAfter, names(before[i]))
		}
	}
	info, err := os.Stat(target)
	must(t, err)
	if uid := int(info.Sys().(*syscall.Stat_t).Uid); info.Mode().Perm() != 0o640 || uid != owner {
		t.Errorf("the link's target has mode %v and owner %d", info.Mode(), uid)
	}
	before = verified(t, d)
	expect(t, d, "renew --id 1 --host B.example", 0, "node-1")
	if after := verified(t, d); !slices.Equal(after[1].DNSNames, []string{"a.example", "localhost", "b.example"}) || !after[2].Equal(before[2]) {
		t.Errorf("the names are %v, or another node was renewed", after[1].DNSNames)
	}
}

func TestAddedNodeInheritsTheSettingsOfTheFirst(t *testing.T) {
	d := newCluster(t, "--hosts a,b,c --data-dir /data")
	edited := contents(t, d)[d.NodeFile(1, serverFile)] + "broker.rack=r1\n"
	must(t, os.WriteFile(d.NodeFile(1, serverFile), []byte(edited), 0o644))
	expect(t, d, "add-node --host d", 0, "broker.rack=r1")
	expect(t, d, "add-node --host d --controller --id 9", 0, "--bootstrap-controller a:9093,b:9093,c:9093,d:9193 ")
	for id, want := range map[int][]string{
		4: {"process.roles=broker\n", "advertised.listeners=CLIENT://d:9092,INTERNAL://d:9094\n", "log.dirs=/data/node-4/data\n", "broker.rack=r1\n"},
		9: {"process.roles=broker,controller\n", "CONTROLLER://d:9193\n", "barnabas.admin.listener=:9195\n", "node.id=9\n"},
	} {
		path := d.NodeFile(id, serverFile)
		if _, warnings, err := config.Load(config.Options{File: path}); err != nil || len(warnings) > 0 {
			t.Errorf("%s: %v, %v", path, warnings, err)
		}
		text := contents(t, d)[path] + contents(t, d)[d.NodeFile(id, listenerFile)]
		if strings.Contains(text, "node-1") || slices.ContainsFunc(want, func(line string) bool { return !strings.Contains(text, line) }) {
			t.Errorf("want %q in\n%s", want, text)
		}
		for _, secret := range []string{KeyStoreFile, UsersFile} {
			if info, err := os.Stat(d.NodeFile(id, secret)); err != nil || info.Mode().Perm() != 0o600 {
				t.Errorf("%s: %v, %v", secret, info, err)
			}
		}
	}
	must(t, verified(t, d)[3].VerifyHostname("d"))
}

func TestMistakesChangeNothing(t *testing.T) {
	d := newCluster(t, "--nodes 2")
	for line, want := range map[string]string{
		"add-node": "--host", "add-node --host a --id 2": "not overwritten", "add-node --host localhost --port 9194": "another node", "add-node --host a --id 0": "--id must",
		"add-client --name ../x": "--name must", "add-client --name Barnabas-Node": "super users",
		"renew --id 7": "no directory node-7", "renew --host a": "needs --id", "renew --days 0": "--days must", "renew x": "unexpected",
		"change-authority": "--step must", "change-authority --step issue": "no change of authority", "change-authority --step retire": "no change of authority",
	} {
		expect(t, d, line, 1, want)
	}
	expect(t, Dir(t.TempDir()), "renew", 1, "no directory node-N")
	offline := filepath.Join(t.TempDir(), "key.pem")
	must(t, os.Rename(d.File(authorityKeyFile), offline))
	expect(t, d, "renew", 1, "name its file with --authority-key")
	expect(t, d, "change-authority --step trust --authority-key "+offline, 1, "not overwritten")
	expect(t, d, "renew --authority-key "+offline, 0, "node-2")
	must(t, os.WriteFile(d.NodeFile(2, KeyStoreFile), nil, 0o600))
	expect(t, d, "renew --authority-key "+offline, 1, "node-2")
}

func TestAnAuthorityNearItsEndLimitsRenewal(t *testing.T) {
	for left, c := range map[time.Duration]struct {
		code int
		want string
	}{48 * time.Hour: {0, "WARNING: The authority"}, -time.Minute: {1, "expired on"}} {
		d := newCluster(t, "")
		authority, err := ca.New(preset.AuthorityPrefix+"OLD", time.Now().Add(left))
		must(t, err)
		pair, err := authority.Issue(pkix.Name{CommonName: preset.NodeName}, nodeNames("a"), time.Now())
		must(t, err)
		must(t, replaceFiles([]file{{d.File(TrustFile), authority.CertPEM, 0o644}, {d.NodeFile(1, TrustFile), authority.CertPEM, 0o644},
			{d.File(authorityKeyFile), authority.KeyStore(), 0o600}, {d.NodeFile(1, KeyStoreFile), pair.KeyStore(), 0o600}}))
		expect(t, d, "renew", c.code, c.want)
		if end := verified(t, d)[0].NotAfter; c.code == 0 && !end.Equal(authority.Certificate.NotAfter) {
			t.Errorf("the certificate ends at %v", end)
		}
		expect(t, d, "change-authority --step trust", 0, "--step issue")
		expect(t, d, "change-authority --step issue", 0, "--step retire")
	}
}

func TestEveryStepOfAChangeOfAuthorityKeepsTrust(t *testing.T) {
	d := newCluster(t, "--nodes 2")
	expect(t, d, "add-client --name ops", 0, "")
	foreign, err := ca.New("Acme", time.Now().Add(time.Hour))
	must(t, err)
	must(t, os.WriteFile(d.NodeFile(2, TrustFile), append(foreign.CertPEM, contents(t, d)[d.File(TrustFile)]...), 0o644))
	old := verified(t, d)[0].Issuer.CommonName
	for _, step := range []struct {
		line        string
		code        int
		authorities int
		signedByOld bool
	}{
		{"change-authority --step trust", 0, 2, true}, {"change-authority --step trust", 0, 2, true},
		{"renew", 0, 2, true}, {"add-node --host a", 0, 2, true}, {"change-authority --step retire", 1, 2, true},
		{"change-authority --step issue", 0, 2, false}, {"renew", 0, 2, false},
		{"change-authority --step retire", 0, 1, false}, {"renew", 0, 1, false},
	} {
		expect(t, d, step.line, step.code, "")
		for _, c := range verified(t, d) {
			if (c.Issuer.CommonName == old) != step.signedByOld {
				t.Errorf("after %s, the issuer of %s is %s", step.line, c.Subject, c.Issuer)
			}
		}
		for path, want := range map[string]int{d.File(TrustFile): step.authorities, d.NodeFile(1, TrustFile): step.authorities, d.NodeFile(2, TrustFile): step.authorities + 1} {
			if trusted, err := readTrusted(path); err != nil || len(trusted) != want {
				t.Errorf("after %s, %s has %d authorities (%v)", step.line, path, len(trusted), err)
			}
		}
	}
}

func TestANewAuthorityKeepsThePreviousKeyOnce(t *testing.T) {
	d := newCluster(t, "")
	previous := contents(t, d)[d.NodeFile(1, KeyStoreFile)]
	for _, step := range []string{stepTrust, stepIssue, stepIssue} {
		expect(t, d, "change-authority --step "+step, 0, "")
	}
	var kept []string
	for path, text := range contents(t, d) {
		if strings.Contains(path, ".pem.old-") {
			kept = append(kept, text)
		}
	}
	if !slices.Equal(kept, []string{previous}) {
		t.Errorf("%d files are kept, want only the first key store", len(kept))
	}
}

func TestAddedNodeBindsAsNarrowlyAsTheFirst(t *testing.T) {
	for _, c := range []struct{ listeners, admin, wantListeners, wantAdmin, output string }{
		{"CLIENT://a:9092,INTERNAL://a:9094,CONTROLLER://a:9093", "a:9095", "CLIENT://d:9092,INTERNAL://d:9094,CONTROLLER://d:9093", "d:9095", "must be an address of"},
		{"CLIENT://0.0.0.0:9092,INTERNAL://10.0.0.1:9094", "[::1]:9095", "CLIENT://0.0.0.0:9092,INTERNAL://d:9094,CONTROLLER://d:9093", "[::1]:9095", "must be an address of"},
		{"CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093", "none", "CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093", "none", "node 1.\nCopy"},
		{"CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093", "", "CLIENT://:9092,INTERNAL://:9094,CONTROLLER://:9093", "127.0.0.1:9095", "node 1.\nCopy"},
	} {
		d := newCluster(t, "--hosts a")
		values, err := readProperties(d.NodeFile(1, serverFile))
		must(t, err)
		values["listeners"] = c.listeners
		values["barnabas.admin.listener"] = c.admin
		if c.admin == "" {
			delete(values, "barnabas.admin.listener")
		}
		must(t, os.WriteFile(d.NodeFile(1, serverFile), preset.FormatProperties(values), 0o644))
		expect(t, d, "add-node --host d --controller", 0, c.output)
		values, err = readProperties(d.NodeFile(2, serverFile))
		must(t, err)
		if values["listeners"] != c.wantListeners || values["barnabas.admin.listener"] != c.wantAdmin {
			t.Errorf("%+v: got %s and %s", c, values["listeners"], values["barnabas.admin.listener"])
		}
	}
}
