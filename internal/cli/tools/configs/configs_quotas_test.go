package configs

import (
	"strings"
	"testing"

	"barnabas/internal/cli/tooltest"
	"barnabas/internal/testnode"
)

func TestQuotasAndCredentials(t *testing.T) {
	n := testnode.Start(t)
	for _, c := range []struct{ line, stdout, stderr string }{
		{"--alter --user u --add-config SCRAM-SHA-512=[iterations=5000,password=a,b=c]", "Completed updating config for user u.", ""},
		{"--alter --user u --add-config producer_byte_rate=1e7,request_percentage=0.5", "Completed updating config for user u.", ""},
		{"--alter --entity-type users --entity-default --entity-type clients --entity-name c --add-config consumer_byte_rate=1", "Completed updating default config for users in the cluster.", ""},
		{"--describe --entity-type clients --entity-type users", "Quota configs for the default user-principal, client-id 'c' are consumer_byte_rate=1.0", ""},
		{"--describe --entity-type users", "Quota configs for user-principal 'u' are request_percentage=0.5, producer_byte_rate=1.0E7 " +
			"SCRAM credential configs for user-principal 'u' are SCRAM-SHA-512=iterations=5000", ""},
		{"--describe --user u -o json", `[{"entity":{"user":"u"},"quotas":{"producer_byte_rate":10000000,"request_percentage":0.5},"scramCredentials":[{"mechanism":"SCRAM-SHA-512","iterations":5000}]}]`, ""},
		{"--alter --user u --delete-config SCRAM-SHA-512", "Completed updating config for user u.", ""},
		{"--alter --user u --delete-config request_percentage,producer_byte_rate", "Completed updating config for user u.", ""},
		{"--describe --user u", "", ""},
		{"--alter --user u --delete-config request_percentage", "", "Invalid config(s): request_percentage"},
		{"--alter --user u --add-config SCRAM-SHA-256=[pasword=hunter2]", "", "Invalid credential property SCRAM-SHA-256"},
		{"--alter --user u --add-config SCRAM-SHA-256=[iterations=2000000000,password=hunter2]", "", "more than the maximum"},
		{"--alter --user u --add-config SCRAM-SHA-256=[password=hunter2],SCRAM-SHA-512=[password=hunter2]", "", "once for each mechanism"},
		{"--alter --user-defaults --add-config SCRAM-SHA-256=[password=hunter2]", "", "not allowed with User SCRAM Credentials"},
		{"--alter --user u --client c --add-config SCRAM-SHA-256=[password=hunter2]", "", "Only quota configs can be added for 'clients'"},
		{"--alter --user= --add-config producer_byte_rate=1", "Completed updating default config for users in the cluster.", ""},
		{"--alter --entity-type users --entity-name u --entity-type clients --add-config producer_byte_rate=1", "", "for every entity type"},
		{"--describe --entity-type users --client c", "", "should not be used in conjunction"},
		{"--alter --client c --add-config producer_byte_rate=x", "", "Cannot parse quota"},
		{"--alter --client c --add-config producer_byte_rate=0", "", "greater than 0"},
		{"--alter --ip 127.0.0.9 --add-config producer_byte_rate=1", "", "Only connection quota"},
	} {
		stdout, stderr, exit := tooltest.Call(Configs, strings.Fields("--bootstrap-server "+n.Addr()+" "+c.line)...)
		if strings.Join(strings.Fields(stdout), "") != strings.ReplaceAll(c.stdout, " ", "") || !strings.Contains(stderr, c.stderr) || (exit == 0) != (c.stderr == "") || strings.Contains(stderr, "hunter2") {
			t.Errorf("%s: exit %d\n%s%s", c.line, exit, stdout, stderr)
		}
	}
}
