package kit

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
)

// The realms of a KDC. Each trusts the other, and Realm is the default.
const (
	Realm      = "MAIN.TEST"
	OtherRealm = "OTHER.TEST"
)

// KerberosModule is the login module of GSSAPI.
const KerberosModule = "com.sun.security.auth.module.Krb5LoginModule"

// KDC is Debian's MIT Kerberos KDC as a process on loopback, over TCP only. It reads nothing in /etc.
type KDC struct {
	// Conf is the krb5.conf for clients and nodes. It switches lookups in DNS off.
	Conf string

	dir     string
	address string
	proc    *Process // nil while it is stopped
}

// StartKDC creates the realms in dir and starts their KDC, which is killed when the test ends. The
// lines are added to [libdefaults].
func StartKDC(t Test, dir string, lines ...string) (*KDC, error) {
	err := errors.Join(installDebian([]string{"/usr/sbin/krb5kdc", "/usr/sbin/kadmin.local", "/usr/bin/kinit"}, "krb5-kdc", "krb5-admin-server", "krb5-user"),
		installDebian([]string{"/usr/share/doc/libsasl2-modules-gssapi-mit"}, "libsasl2-modules-gssapi-mit"))
	if err != nil {
		return nil, err
	}
	ports, err := FreePorts(1)
	if err != nil {
		return nil, err
	}
	k := &KDC{Conf: filepath.Join(dir, "krb5.conf"), dir: dir, address: fmt.Sprint("127.0.0.1:", ports[0])}
	if err := k.configure(k.address, lines); err != nil {
		return nil, err
	}
	for _, realm := range []string{Realm, OtherRealm} {
		if err := k.run("/usr/sbin/kdb5_util", "-r", realm, "-P", "master", "create", "-s"); err != nil {
			return nil, err
		}
		for _, trust := range []string{"krbtgt/" + Realm + "@" + OtherRealm, "krbtgt/" + OtherRealm + "@" + Realm} {
			if err := k.Admin(realm, "addprinc", "-pw", "trust", trust); err != nil {
				return nil, err
			}
		}
	}
	t.Cleanup(func() {
		if err := k.Kill(); err != nil {
			t.Error(err)
		}
		if t.Failed() {
			t.Logf("log of the KDC:\n%s", tail(k.logFile()))
		}
	})
	return k, k.Start()
}

func (k *KDC) logFile() string { return filepath.Join(k.dir, "kdc.log") }

// Start starts a KDC that was killed, and waits until it listens.
func (k *KDC) Start() (err error) {
	k.proc, err = startProcess(k.logFile(), "/usr/sbin/krb5kdc", k.Env(), "-n", "-r", Realm, "-r", OtherRealm)
	if err != nil {
		return err
	}
	return k.proc.waitPort(k.address)
}

// Kill ends the KDC's process, if it runs.
func (k *KDC) Kill() error {
	if k.proc == nil {
		return nil
	}
	err := k.proc.Signal(syscall.SIGKILL)
	k.proc = nil
	return err
}

func (k *KDC) configure(address string, lines []string) error {
	var clients strings.Builder
	fmt.Fprintf(&clients, "[libdefaults]\n%s\ndefault_realm = %s\ndns_lookup_kdc = false\ndns_lookup_realm = false\ndns_uri_lookup = false\n"+
		"dns_canonicalize_hostname = false\nqualify_shortname = \"\"\nrdns = false\nudp_preference_limit = 1\n"+
		"[domain_realm]\nlocalhost = %[2]s\n[realms]\n", strings.Join(lines, "\n"), Realm)
	var server strings.Builder
	fmt.Fprintf(&server, "[kdcdefaults]\nkdc_listen = \"\"\nkdc_tcp_listen = %s\n[logging]\ndefault = STDERR\n[realms]\n", address)
	for _, realm := range []string{Realm, OtherRealm} {
		fmt.Fprintf(&clients, "%s = {\nkdc = %s\n}\n", realm, address)
		fmt.Fprintf(&server, "%s = {\ndatabase_name = %s\nkey_stash_file = %[2]s.stash\nacl_file = %[2]s.acl\nmax_renewable_life = 1d\n}\n", realm, filepath.Join(k.dir, realm))
	}
	return errors.Join(os.WriteFile(k.Conf, []byte(clients.String()), 0o600), os.WriteFile(filepath.Join(k.dir, "kdc.conf"), []byte(server.String()), 0o600))
}

// Env returns the environment variables that point MIT's tools and libraries at the KDC.
func (k *KDC) Env() []string {
	return []string{"KRB5_CONFIG=" + k.Conf, "KRB5_KDC_PROFILE=" + filepath.Join(k.dir, "kdc.conf"),
		"KRB5CCNAME=FILE:" + filepath.Join(k.dir, "no-cache"), "KRB5RCACHEDIR=" + k.dir}
}

func (k *KDC) run(name string, args ...string) error {
	cmd := exec.Command(name, args...)
	cmd.Env = append(os.Environ(), k.Env()...)
	if out, err := cmd.CombinedOutput(); err != nil {
		return fmt.Errorf("%s %s: %w\n%s", name, strings.Join(args, " "), err, out)
	}
	return nil
}

// Admin runs a command of kadmin in a realm.
func (k *KDC) Admin(realm string, command ...string) error {
	return k.run("/usr/sbin/kadmin.local", append([]string{"-r", realm, "-p", "admin"}, command...)...)
}

// Keytab returns the path of a principal's keytab.
func (k *KDC) Keytab(principal string) string {
	return filepath.Join(k.dir, strings.NewReplacer("/", "_", "@", "_").Replace(principal)+".keytab")
}

// Add creates a principal such as alice@MAIN.TEST with options of addprinc, and writes its keytab.
func (k *KDC) Add(principal string, options ...string) error {
	_, realm, _ := strings.Cut(principal, "@")
	if err := k.Admin(realm, append(append([]string{"addprinc", "-randkey"}, options...), principal)...); err != nil {
		return err
	}
	return k.Admin(realm, "ktadd", "-norandkey", "-k", k.Keytab(principal), principal)
}

// Kinit logs a principal in with options of kinit, and returns the path of its ticket cache.
func (k *KDC) Kinit(principal string, options ...string) (string, error) {
	cache := k.Keytab(principal) + ".cache"
	return cache, k.run("/usr/bin/kinit", slices.Concat(options, []string{"-k", "-t", k.Keytab(principal), "-c", "FILE:" + cache, principal})...)
}

// JAAS returns the value of sasl.jaas.config for a principal and its keytab.
func (k *KDC) JAAS(principal string) string {
	return fmt.Sprintf("%s required useKeyTab=true storeKey=true keyTab=%q principal=%q;", KerberosModule, k.Keytab(principal), principal)
}
