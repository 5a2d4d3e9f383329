package backups

import (
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
)

// writePairs sends a record for each key and value.
func (s *site) writePairs(topic string, pairs ...string) {
	p := s.producer(nil)
	for i := 0; i < len(pairs); i += 2 {
		must(p.SendSync(s.t.Context(), client.ProducerRecord{Topic: topic, Key: []byte(pairs[i]), Value: []byte(pairs[i+1])}))
	}
}

func TestTheLostRecordsOfServicesAreNamedAndNotSaved(t *testing.T) {
	t.Parallel()
	source := startPlainSite(t)
	target := startPlainSite(t)
	for _, name := range []string{"_connect-config", "_connect-offset", "_schemas", "app-counts-changelog", "other-counts-changelog", "pairs"} {
		source.createKnown(name, 1, "cleanup.policy=compact")
	}
	source.createKnown("av", 1)
	source.commit("app", "av", 0)
	register := func(subject string, id int) {
		source.writePairs("_schemas", fmt.Sprintf(`{"keytype":"SCHEMA","subject":%q,"version":%d,"magic":1}`, subject, id),
			fmt.Sprintf(`{"subject":%q,"version":%d,"id":%[2]d,"schema":"\"string\"","deleted":false}`, subject, id))
	}
	const secret = `{"properties":{"password":"x"}}`
	register("av-value", 1)
	source.writePairs("_connect-config", "target-state-early", `{"state":"PAUSED"}`, "connector-early", secret)
	source.copyAll()
	target.follow(source)
	target.promote(source, "--source-lost --execute --confirm-cluster "+target.clusterID(), 2, "Topic _connect-config is restored empty")
	run := func(more string, texts ...string) string {
		t.Helper()
		return target.call(fmt.Sprintf("lost-records --source %s --to %s %s", source.node.Addr(), t.TempDir(), more), 0, texts...)
	}

	output := run("", "only with --topic: _connect-config.", "the other topics lack. No file was written")
	wantNoText(t, output, "barnabas produce")
	wantNoText(t, output, "early")

	register("second-value", 1)
	source.writePairs("av", "k", "\x00\x00\x00\x00\x01\x02a")
	wantNoText(t, run("", "barnabas produce av "), "schema copy")
	run("--topic av", "schema copy")

	register("av-value", 3)
	source.writePairs("_connect-config", "connector-late", secret)
	source.writePairs("_connect-offset", `["late",{"table":"a"}]`, "{}")
	source.writePairs("pairs", `["a","b"]`, "{}")
	source.write("app-counts-changelog", "state")
	source.write("other-counts-changelog", "own")
	output = run("", "pairs.jsonl: 1 record", "schemas with these ids: 3.", `1 connector: "late"`, "only with --topic: _connect-config, _connect-offset, _schemas, app-counts-changelog.")
	if _, after, _ := strings.Cut(output, "barnabas schema copy"); !strings.Contains(after, "barnabas produce av ") {
		t.Errorf("the schemas are not copied before the records are produced\n%s", output)
	}
	wantEqual(t, "the files", target.saveLost(source, "--exclude pairs", 0), "map[av.jsonl:[0/0:k] other-counts-changelog.jsonl:[0/0:own]]")
	wantNoText(t, run("--topic _connect-config", "_connect-config.jsonl: 3 records; do not produce"), "barnabas produce")
	run("--topic _connect-config --topic av", "barnabas produce av ")
}
