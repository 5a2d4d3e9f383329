package connect_test

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"barnabas/connect"
)

type settings struct {
	host, mode, password string
	size                 int
	wait                 time.Duration
	tables               []string
	driver               map[string]string
}

func (s *settings) Define(k *connect.Keys) {
	k.String(&s.host, "host", "", "").Required().Alias("hostname")
	k.String(&s.mode, "mode", "insert", "").OneOf("insert", "upsert")
	k.Password(&s.password, "password", "").Check(func(string) error { return errors.New("too short") })
	k.Int(&s.size, "size", 500, "").Min(1)
	k.Millis(&s.wait, "wait.ms", time.Second, "")
	k.List(&s.tables, "tables", "", "")
	k.Prefixed(&s.driver, "driver.", "")
	k.NoEffect("there is no pool", "driver.pool.")
	k.Refuse("kerberos", "there is no Kerberos", "false")
	k.Validate(func() error {
		if s.mode == "upsert" && len(s.tables) == 0 {
			return connect.Invalid("tables", "upsert needs one")
		}
		return nil
	})
}

func configure(text string) (*settings, connect.Configuration) {
	properties := map[string]string{}
	for pair := range strings.SplitSeq(text, ";") {
		name, value, _ := strings.Cut(pair, "=")
		properties[name] = value
	}
	s := new(settings)
	return s, connect.Configure(s, properties)
}

func TestConfigureSetsFields(t *testing.T) {
	s, c := configure("hostname= h ;mode=UPSERT;tables=a, b,;driver.x=1;driver.pool.max=2;kerberos=False;sise=3;wait.ms=9223372036854775807")
	if got, want := fmt.Sprint(*s, c.Err(), c.Unknown, c.Warnings), "{h upsert  500 3153600000000000000 [a b] map[x:1]} <nil> [sise] [driver.pool.max has no effect: there is no pool]"; got != want {
		t.Errorf("got  %s\nwant %s", got, want)
	}
}

func TestMistakesNameTheirKey(t *testing.T) {
	for text, want := range map[string]string{
		"size=1":                 `host: Missing required configuration "host" which has no default value.`,
		"host=h;size=0":          "size: Invalid value 0 for configuration size: Value must be at least 1",
		"host=h;size=3000000000": "size: Invalid value 3000000000 for configuration size: Not a number of type INT",
		"host=h;mode=merge":      "mode: Invalid value merge for configuration mode: String must be one of: insert, upsert",
		"host=h;mode=upsert":     "tables: Invalid configuration tables: upsert needs one",
		"host=h;password=s3cret": "password: Invalid configuration password: too short",
		"host=h;kerberos=true":   "kerberos: Invalid configuration kerberos: not supported: there is no Kerberos",
	} {
		if _, c := configure(text); len(c.Errors) != 1 || c.Errors[0].Key+": "+c.Errors[0].Message != want {
			t.Errorf("%s: %v", text, c.Err())
		}
	}
}
