package config

import (
	"fmt"
	"maps"
	"strings"
	"testing"

	"barnabas/internal/config/source"
)

const tieringOn = "remote.log.storage.system.enable=true\n"

func loadTiering(t *testing.T, lines string, environ ...string) (*Broker, []Warning) {
	t.Helper()
	b, warnings, err := Load(Options{File: writeFile(t, "server.properties", shipped+lines), Environ: environ})
	if err != nil {
		t.Fatal(err)
	}
	return b, warnings
}

func TestStorageSettingsComeFromEverySourceAndStaySecret(t *testing.T) {
	const secret = "s3cr3t"
	for _, prefix := range []string{"rsm.config.", "bucket."} {
		b, warnings := loadTiering(t, tieringOn+"config.providers=env\nconfig.providers.env.class=org.apache.kafka.common.config.provider.EnvVarConfigProvider\n"+
			"remote.log.storage.manager.impl.prefix="+prefix+"\n"+prefix+"storage.aws.secret.access.key=${env:SECRET}\n"+prefix+"key.prefix=prod/\n",
			"SECRET="+secret, "KAFKA_"+strings.ToUpper(strings.ReplaceAll(prefix, ".", "_"))+"STORAGE_S3_BUCKET_NAME=logs")
		want := map[string]string{"storage.aws.secret.access.key": secret, "key.prefix": "prod/", "storage.s3.bucket.name": "logs"}
		if !maps.Equal(b.Tiering.StorageSettings, want) {
			t.Errorf("%s: %v", prefix, b.Tiering.StorageSettings)
		}
		for _, w := range warnings {
			if strings.HasPrefix(w.Key, prefix) {
				t.Errorf("warning: %s", w)
			}
		}
		dynamic := map[string]string{prefix + "storage.aws.secret.access.key": secret + "2"}
		b, _ = b.With(Dynamic{Broker: dynamic, Default: dynamic})
		if !maps.Equal(b.Tiering.StorageSettings, want) {
			t.Errorf("%s: a dynamic value applies: %v", prefix, b.Tiering.StorageSettings)
		}
		if got := (Dynamic{Broker: dynamic}).WithoutEffect(); len(got) != 1 {
			t.Errorf("%s: warnings of a dynamic value: %v", prefix, got)
		}
		for _, e := range append(b.DescribeBroker(), b.DescribeClusterDefault()...) {
			if (e.Value != nil && strings.Contains(*e.Value, secret)) || strings.Contains(fmt.Sprint(e.Synonyms), secret) {
				t.Errorf("%s shows the secret", e.Name)
			}
		}
	}
}

func TestOtherTieringClassesAreRefusedOnlyWithTiering(t *testing.T) {
	for _, key := range []string{"remote.log.storage.manager.class.name", "remote.log.metadata.manager.class.name"} {
		line := key + "=com.example.Manager\n"
		got := loadError(t, Options{File: writeFile(t, "server.properties", shipped+tieringOn+line)})
		if !strings.Contains(got, key+"=com.example.Manager is not supported") || !strings.Contains(got, "server.properties:") {
			t.Errorf("%s: %s", key, got)
		}
		// Both releases started with this.
		loadTiering(t, line+"rlmm.config.remote.log.metadata.topic.num.partitions=none\n")
	}
	loadTiering(t, tieringOn+"remote.log.storage.manager.class.name="+aivenStorageManager+"\nremote.log.metadata.manager.class.name="+topicMetadataManager+"\n")
}

func TestMetadataTopicSettings(t *testing.T) {
	const prefix = "rlmm.config.remote.log.metadata.topic."
	for lines, want := range map[string]RemoteMetadataTopic{
		"":                                {Partitions: 50, ReplicationFactor: 3, MinInsyncReplicas: 2},
		prefix + "replication.factor=1\n": {Partitions: 50, ReplicationFactor: 1, MinInsyncReplicas: 1},
		prefix + "num.partitions=5\n" + prefix + "min.isr=3\n":                                       {Partitions: 5, ReplicationFactor: 3, MinInsyncReplicas: 3},
		"remote.log.metadata.manager.impl.prefix=m.\nm.remote.log.metadata.topic.num.partitions=7\n": {Partitions: 7, ReplicationFactor: 3, MinInsyncReplicas: 2},
	} {
		if b, _ := loadTiering(t, tieringOn+lines); b.Tiering.MetadataTopic != want {
			t.Errorf("%q: %+v", lines, b.Tiering.MetadataTopic)
		}
	}
	got := loadError(t, Options{File: writeFile(t, "server.properties", shipped+tieringOn+prefix+"num.partitions=0\n")})
	if !strings.Contains(got, prefix+"num.partitions: Value must be at least 1") {
		t.Error(got)
	}
}

func TestTieringSettingsWithoutEffectAreNamed(t *testing.T) {
	for _, c := range []struct{ before, line, want string }{
		{line: "remote.fetch.max.wait.ms=5", want: "remote.log.storage.system.enable is false"},
		{before: tieringOn, line: "remote.fetch.max.wait.ms=5"},
		{before: tieringOn, line: "remote.log.metadata.manager.listener.name=A", want: "inter-broker listener"},
		{line: "rsm.config.key.prefix=a", want: "remote.log.storage.system.enable is false"},
		{before: tieringOn + "remote.log.storage.manager.impl.prefix=s.\n", line: "rsm.config.key.prefix=a", want: "the prefixes of tiered storage are s."},
		{before: tieringOn, line: "rlmm.config.remote.log.metadata.topic.retention.ms=5", want: "unlimited retention"},
		{before: tieringOn, line: "rlmm.config.remote.log.metadata.common.client.sasl.jaas.config=s3cr3t", want: "inter-broker connections"},
		{before: tieringOn, line: "rlmm.config.remote.log.metadata.topic.retention.ms=-1"},
	} {
		key, _, _ := strings.Cut(c.line, "=")
		_, warnings := loadTiering(t, c.before+c.line+"\n")
		var got string
		for _, w := range warnings {
			if w.Key == key {
				got = w.String()
			}
		}
		if !strings.Contains(got, c.want) || (got == "") != (c.want == "") || strings.Contains(got, "s3cr3t") {
			t.Errorf("%s: %q", c.line, got)
		}
	}
}

func tieredOverrides(list string) map[string]string {
	out := map[string]string{"remote.storage.enable": "true"}
	for pair := range strings.FieldsSeq(list) {
		key, value, _ := strings.Cut(pair, "=")
		out[key] = value
	}
	return out
}

func TestRulesOfTieredTopics(t *testing.T) {
	const (
		compacted = "Remote log storage only supports topics with cleanup.policy=delete or cleanup.policy being an empty list."
		identical = "When `remote.log.copy.disable` is set to true, the `local.retention.%s` and `retention.%[1]s` must be set to the identical value because there will be no more logs copied to the remote storage."
	)
	b, _ := loadTiering(t, tieringOn)
	for list, want := range map[string]string{
		"":                                                     "",
		"cleanup.policy=":                                      "",
		"cleanup.policy=compact":                               compacted,
		"cleanup.policy=delete,compact":                        compacted,
		"retention.ms=5 local.retention.ms=5":                  "",
		"retention.ms=-1 local.retention.ms=-1":                "",
		"retention.ms=5 local.retention.ms=6":                  "Invalid value 6 for configuration local.retention.ms: Value must not be more than retention.ms property value: 5",
		"local.retention.ms=-1":                                "Invalid value -1 for configuration local.retention.ms: Value must not be -1 as retention.ms value is set as 604800000.",
		"retention.bytes=5 local.retention.bytes=6":            "Invalid value 6 for configuration local.retention.bytes: Value must not be more than retention.bytes property value: 5",
		"retention.ms=5 remote.copy.lag.ms=6":                  "Invalid value 6 for configuration remote.copy.lag.ms: Value must not exceed local.retention.ms (effective value: 5)",
		"local.retention.bytes=5 remote.copy.lag.bytes=6":      "Invalid value 6 for configuration remote.copy.lag.bytes: Value must not exceed local.retention.bytes (effective value: 5)",
		"remote.copy.lag.bytes=6":                              "",
		"remote.log.copy.disable=true":                         "",
		"remote.log.copy.disable=true local.retention.ms=5":    fmt.Sprintf(identical, "ms"),
		"remote.log.copy.disable=true local.retention.bytes=5": fmt.Sprintf(identical, "bytes"),
	} {
		wanted := map[string]*string{}
		for key, value := range tieredOverrides(list) {
			wanted[key] = &value
		}
		var got string
		if err := b.ValidateTopic(wanted, nil); err != nil {
			got = err.Error()
		}
		if got != want {
			t.Errorf("%s:\n got %s\nwant %s", list, got, want)
		}
	}
}

func TestTieredTopicResolvesValuesThatStandForOthers(t *testing.T) {
	b, _ := loadTiering(t, tieringOn+"log.local.retention.bytes=9\n")
	for list, want := range map[string][4]int64{
		"retention.ms=5": {5, 9, 0, 9},
		"retention.ms=5 local.retention.ms=3 remote.copy.lag.ms=-1 local.retention.bytes=-2": {3, -1, 3, -1},
	} {
		if w := TopicWithoutEffect(tieredOverrides(list)); w != nil {
			t.Errorf("%s: %v", list, w)
		}
		got, err := b.Topic(tieredOverrides(list))
		if err != nil || want != [4]int64{got.LocalRetentionMs, got.LocalRetentionBytes, got.RemoteCopyLagMs, got.RemoteCopyLagBytes} {
			t.Errorf("%s: %+v, %v", list, got, err)
		}
	}
}

func TestControllerWithoutTieringNamesItself(t *testing.T) {
	set := combined()
	set["process.roles"] = source.Setting{Value: "controller"}
	set["listeners"] = source.Setting{Value: "CONTROLLER://:9093"}
	b, err := build(set)
	if err != nil {
		t.Fatal(err)
	}
	got := fmt.Sprint(b.ValidateTopic(map[string]*string{"remote.storage.enable": new("true")}, nil))
	if !strings.HasPrefix(got, "Set remote.log.storage.system.enable=true on the controllers too: the active controller, node 1,") ||
		!strings.Contains(got, "Tiered Storage functionality is disabled in the broker") {
		t.Error(got)
	}
}
