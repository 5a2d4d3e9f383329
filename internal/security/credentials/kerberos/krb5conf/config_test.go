package krb5conf

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

const sample = `# A site's file
[libdefaults]
  default_realm = MAIN.TEST
  clockskew = 120
  ticket_lifetime = 1d 2h
  permitted_enctypes = DEFAULT -aes128-cts rc4-hmac
  forwardable = true
[realms]
  MAIN.TEST = {
    kdc = one.main.test:750  # the first
    kdc = two.main.test
  }
[domain_realm]
  .other.test = OTHER.TEST
[capaths]
  MAIN.TEST = {
    FAR.TEST = OTHER.TEST
  }
`

func write(t *testing.T, text string) string {
	path := filepath.Join(t.TempDir(), "krb5.conf")
	if err := os.WriteFile(path, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

func load(environment map[string]string) (*Config, error) {
	return Load(func(name string) string { return environment[name] })
}

func TestFormsOfOneFileMeanTheSame(t *testing.T) {
	const want = "MAIN.TEST 2m0s 26h0m0s [18 20 19] [one.main.test:750 two.main.test] OTHER.TEST [OTHER.TEST]"
	for name, text := range map[string]string{
		"plain":       sample,
		"Windows":     "\ufeff" + strings.ReplaceAll(sample, "\n", "\r\n"),
		"ISO-8859-1":  "# caf\xe9\n" + sample,
		"brace":       strings.ReplaceAll(sample, "= {", "=\n{"),
		"after brace": strings.ReplaceAll(sample, "= {\n", "=\n{"),
		"commas":      strings.NewReplacer("  # the first\n    kdc = ", ",", "FAR.TEST = OTHER.TEST", "FAR.TEST = ., OTHER.TEST").Replace(sample),
		"include":     "include " + write(t, sample),
		"includedir":  "includedir " + filepath.Dir(write(t, sample)),
	} {
		// The JVM's option takes precedence.
		c, err := load(map[string]string{"KAFKA_OPTS": "-Xmx1g -Djava.security.krb5.conf=" + write(t, text), "KRB5_CONFIG": write(t, "")})
		if err != nil {
			t.Fatalf("%s: %v", name, err)
		}
		got := fmt.Sprintln(c.DefaultRealm, c.ClockSkew, c.TicketLifetime, c.Permitted, c.KDCs("MAIN.TEST"), c.RealmOf("a.b.other.test"), c.Path("MAIN.TEST", "FAR.TEST"))
		if got != want+"\n" {
			t.Errorf("%s: %s", name, got)
		}
	}
}

func TestBadFilesNameTheCause(t *testing.T) {
	for want, path := range map[string]string{
		"does not exist":    filepath.Join(t.TempDir(), "none"),
		"line 2":            write(t, "[realms]\nkdc"),
		"closing brace":     write(t, "[realms]\nA = {"),
		"positive duration": write(t, "[libdefaults]\nclockskew = soon"),
		"permits no AES":    write(t, "[libdefaults]\npermitted_enctypes = rc4-hmac"),
	} {
		if _, err := load(map[string]string{"KRB5_CONFIG": path}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %q", err, want)
		}
	}
}

func FuzzProfile(f *testing.F) {
	f.Add(sample)
	f.Fuzz(func(t *testing.T, text string) {
		c := &Config{profile: profile{values: map[string][]string{}}}
		if c.profile.parse(text, func(string, string) error { return nil }) != nil || c.readDefaults(func(string) string { return "" }) != nil {
			return
		}
		if c.ClockSkew <= 0 || len(c.Permitted) == 0 {
			t.Errorf("%+v", c)
		}
	})
}

func TestOnlyKRB5CCNAMEExcludesTheCacheThatJavaReads(t *testing.T) {
	path := write(t, "[libdefaults]\ndefault_ccache_name = KCM:\n")
	for variable, want := range map[string]string{"": fmt.Sprint("KCM: /tmp/krb5cc_", os.Getuid()), "/a": "/a "} {
		c, err := load(map[string]string{"KRB5_CONFIG": path, "KRB5CCNAME": variable})
		if err != nil || c.TicketCache+" "+c.FallbackCache != want {
			t.Errorf("KRB5CCNAME=%s: got %+v, %v", variable, c, err)
		}
	}
}
