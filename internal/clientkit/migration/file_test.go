package migration

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	server "barnabas/internal/node"
)

const (
	baseFile = "process.roles=broker,controller\nnode.id=1\ncontroller.quorum.voters=1@127.0.0.1:9093\ncontroller.listener.names=CONTROLLER\n" +
		"listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093\nlog.dirs=/nonexistent/data\n" // six lines
	securedListeners = "listeners=PLAINTEXT://127.0.0.1:9092,CONTROLLER://127.0.0.1:9093,A://127.0.0.1:9094,B://127.0.0.1:9096\n" +
		"listener.security.protocol.map=PLAINTEXT:PLAINTEXT,CONTROLLER:PLAINTEXT,A:SASL_PLAINTEXT,B:SSL\n"
	plainModule = "org.apache.kafka.common.security.plain.PlainLoginModule required "
	secret      = "hunter2"
)

func writeFile(t *testing.T, text string) string {
	t.Helper()
	name := filepath.Join(t.TempDir(), "f")
	if err := os.WriteFile(name, []byte(text), 0o600); err != nil {
		t.Fatal(err)
	}
	return name
}

// reviewFile returns a review that has checked baseFile with further lines.
func reviewFile(t *testing.T, lines string, environ ...string) *review {
	t.Helper()
	r := &review{Server: server.Rules{}, Environ: environ, Bootstrap: "b:1", files: map[int32]*file{}, levels: map[string]int16{}}
	if err := r.checkFile(writeFile(t, baseFile+lines)); err != nil {
		t.Fatal(err)
	}
	return r
}

// expect checks that the report has exactly one finding for each pattern, in any order. A pattern is
// a severity and texts, separated by "|".
func expect(t *testing.T, report *Report, patterns ...string) {
	t.Helper()
	var lines []string
	for _, f := range report.Findings {
		line := fmt.Sprint(f.Severity, " ", f.Problem, " ", f.Affected, " ", f.Action, " ", f.Commands)
		for _, e := range f.Edits {
			line += fmt.Sprintf(" edit %d %s>%s;", e.Line, e.Key, e.Text)
		}
		lines = append(lines, line)
	}
	all := strings.Join(lines, "\n")
	if len(lines) != len(patterns) || strings.Contains(all, secret) {
		t.Errorf("want %d findings and no secret, got:\n%s", len(patterns), all)
	}
	for _, pattern := range patterns {
		parts := strings.Split(pattern, "|")
		matches := 0
		for _, line := range lines {
			ok := strings.HasPrefix(line, parts[0])
			for _, part := range parts[1:] {
				ok = ok && strings.Contains(line, part)
			}
			if ok {
				matches++
			}
		}
		if matches != 1 {
			t.Errorf("%d findings match %q in:\n%s", matches, pattern, all)
		}
	}
}

func TestFileFindings(t *testing.T) {
	const provider = "config.providers=env,file\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n" +
		"config.providers.file.class=org.apache.kafka.common.config.provider.FileConfigProvider\n"
	for _, test := range []struct {
		name, lines string
		environ     []string
		want        []string
	}{
		{name: "clean"},
		{name: "the user's variables are not the node's", environ: []string{"KAFKA_LOG_SEGMENT_BYTES=1"}},
		{name: "refusals of every stage",
			lines: "zookeeper.metadata.migration.enable=true\nlog.segment.bytes=1000\nreplica.selector.class=a.B\nauthorizer.class.name=a.C\n" +
				"alter.config.policy.class.name=a.D\ngroup.consumer.assignors=a.E\nremote.log.storage.manager.class.name=a.F\nremote.log.storage.system.enable=true\n",
			want: []string{"blocker|edit 7 zookeeper.metadata.migration.enable>;", "blocker|edit 8 log.segment.bytes>log.segment.bytes=1048576;", "blocker|edit 9 replica",
				"blocker|edit 10 |StandardAuthorizer;", "blocker|edit 11 alter", "blocker|edit 12 |RangeAssignor;", "blocker|edit 14 remote.log.storage.system.enable"}},
		{name: "a repeated key is removed everywhere", lines: "create.topic.policy.class.name=a.B\ncreate.topic.policy.class.name=a.C\n",
			want: []string{"blocker|edit 7 create|edit 8 create"}},
		{name: "refusals of every listener and mechanism",
			lines: securedListeners + "sasl.enabled.mechanisms=PLAIN,OAUTHBEARER\nlistener.name.a.plain.sasl.server.callback.handler.class=a.Handler\n" +
				"listener.name.b.ssl.engine.factory.class=a.Engine\nlistener.name.a.plain.sasl.jaas.config=" + plainModule + "password=\"" + secret + "\";\n" +
				"listener.name.a.oauthbearer.sasl.jaas.config=org.apache.kafka.common.security.oauthbearer.OAuthBearerLoginModule required;\n" +
				"sasl.oauthbearer.jwks.endpoint.url=file://u:" + secret + "@/nonexistent\n",
			want: []string{"blocker|a.Handler|edit 10 ", "blocker|a.Engine|edit 11 ", "note|PLAIN has no users on the listener A", "blocker|TLS needs a key store",
				"blocker|expected.issuer", "blocker|expected.audience", "blocker|is not allowed"}},
		{name: "a store and a JAAS file on another machine",
			lines: securedListeners + "sasl.enabled.mechanisms=PLAIN\nssl.keystore.location=/nonexistent/store\nssl.keystore.password=" + secret + "\n",
			want:  []string{"unknown|/nonexistent/store", "unknown|login modules|[A (|KAFKA_OPTS"}},
		{name: "providers without a value", lines: provider + "broker.rack=${env:RACK}\nsuper.users=${file:/nonexistent/users:all}\nlog.segment.bytes=5\n",
			want: []string{"unknown|(broker.rack)|(super.users)", "blocker|log.segment.bytes"}},
		{name: "a provider's refused value", lines: provider + "num.partitions=${env:N}\n", environ: []string{"N=" + secret}, want: []string{"blocker|num.partitions"}},
		{name: "a provider's value", lines: provider + "num.partitions=${env:N}\n", environ: []string{"N=3"}},
		{name: "lines that are joined or split by mistake", lines: "num.partitions=1\\\nssl.key.password=" + secret + "\n" + secret + "AbC/d+\n",
			want: []string{"blocker|num.partitions", "note|the text at|:9"}},
		{name: "refused listeners", lines: "listeners=CONTROLLER://:9093\ncreate.topic.policy.class.name=a.B\n",
			want: []string{"blocker|advertised listener", "blocker|create.topic.policy", "unknown|TLS, SASL"}},
		{name: "ZooKeeper", lines: "process.roles=\ncontroller.quorum.voters=\nzookeeper.connect=z:2181\n", want: []string{"blocker|ZooKeeper is not supported", "unknown|TLS, SASL"}},
		{name: "keys without effect",
			lines: "num.io.threads=4\ninter.broker.protocol.version=3.7\nmetric.reporters=org.apache.kafka.common.metrics.JmxReporter\nkafka.metrics.reporters=a.B\n" +
				"client.quota.callback.class=a.C\ndelegation.token.master.key=" + secret + "\nlog.message.timestamp.difference.max.ms=9\nlog.message.timestamp.before.max.ms=5\n",
			want: []string{"note|[inter.broker.protocol.version metric.reporters num.io.threads]", "change|edit 10 kafka.metrics", "change|edit 11 client.quota",
				"blocker|delegation.token.secret.key", "change|edit 13 log.message.timestamp.difference.max.ms>; edit 0 log.message.timestamp.after.max.ms>log.message.timestamp.after.max.ms=9;"}},
	} {
		t.Run(test.name, func(t *testing.T) { expect(t, reviewFile(t, test.lines, test.environ...).report(), test.want...) })
	}
}

func TestJAASFileComesFromKafkaOpts(t *testing.T) {
	jaas := writeFile(t, "KafkaServer { a.Module required password=\""+secret+"\"; };\n")
	r := reviewFile(t, strings.ReplaceAll(securedListeners, "B:SSL", "B:PLAINTEXT")+"sasl.enabled.mechanisms=PLAIN\n", "KAFKA_OPTS=-Djava.security.auth.login.config="+jaas)
	expect(t, r.report(), "blocker|the login module must be")
}

func TestTwoFilesForOneNodeAreAMistake(t *testing.T) {
	if err := reviewFile(t, "").checkFile(writeFile(t, baseFile)); err == nil || !strings.Contains(err.Error(), "both for node 1") {
		t.Fatal(err)
	}
}
