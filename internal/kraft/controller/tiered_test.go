package controller

import (
	"strings"
	"testing"

	"barnabas/internal/base/script"
)

// tieredCluster has brokers 1 and 2 with tiered storage.
type tieredCluster struct {
	*dialogue
	t *testing.T
}

func newTieredCluster(t *testing.T, overrides ...string) tieredCluster {
	d := &dialogue{t: t, cluster: newCluster(t, append(overrides, "remote.log.storage.system.enable=true")...), seed: 1}
	t.Cleanup(func() { d.c.Close() })
	d.lead()
	c := tieredCluster{dialogue: d, t: t}
	for _, id := range []string{"1", "2"} {
		c.want("NONE", "register "+id+" a tiering dirs=d"+id, "")
		c.want("NONE", "heartbeat "+id, "")
	}
	return c
}

// want runs a command of the scripts and checks that its response has a text.
func (c tieredCluster) want(text, line, input string) {
	c.t.Helper()
	words := strings.Fields(line)
	command := script.Command{Name: words[0], Args: map[string]string{}, Input: input}
	for _, w := range words[1:] {
		if key, value, ok := strings.Cut(w, "="); ok {
			command.Args[key] = value
		} else {
			command.Words = append(command.Words, w)
		}
	}
	if got := *c.request(command); !strings.Contains(got, text) {
		c.t.Errorf("%s %s:\n got %s\nwant %s", line, input, got, text)
	}
}

const (
	createTiered   = "t assign=1,2 remote.storage.enable=true"
	createMetadata = "__remote_log_metadata assign=1,2 retention.ms=-1"
)

func TestTieringIsEnabledOnlyIfAllBrokersServeIt(t *testing.T) {
	c := newTieredCluster(t)
	c.want("NONE", "create", "plain assign=1,2")
	c.want("NONE", "register 3 a dirs=d3", "") // it stays fenced
	c.want("NONE", "register 4 a dirs=d4", "")
	c.want("NONE", "heartbeat 4 client=4", "")
	const refused = "INVALID_CONFIG: Tiered storage cannot be enabled on a topic, because brokers [3 4] do not"
	c.want(refused, "create", createTiered)
	c.want(refused, "alter-configs", "topic:plain +remote.storage.enable=TRUE")
	c.want("NONE", "unregister 3", "")
	c.want("NONE", "unregister 4", "")
	c.want("NONE", "create", createTiered)
	c.want("NONE", "alter-configs", "topic:plain +remote.storage.enable=true")
	c.want("NONE", "register 3 a dirs=d3", "")
	c.want("NONE", "alter-configs", "topic:t +retention.ms=5") // it is tiered already
}

// Without "sorted", a registration has its features in the order of release 0.2.
func TestOldReleaseCannotRegister(t *testing.T) {
	c := newTieredCluster(t)
	c.want("UNSUPPORTED_VERSION", "register 3 a client=barnabas-node-3 dirs=d3", "")
	c.want("NONE", "register 3 a client=barnabas-heartbeat-lease-3 sorted dirs=d3", "")
	c.want("UNSUPPORTED_VERSION", "register 3 b client=barnabas-node-3 proof dirs=d3", "")
	c.want("NONE", "register 4 a client=4 dirs=d4", "") // Apache Kafka, whose order is not specified
}

// A metadata log can have the registration of a broker of release 0.2, which looks like any other.
func TestStoppedBrokerDoesNotBlockGroupFeatures(t *testing.T) {
	c := newTieredCluster(t)
	c.supports = true
	c.restart(2)
	c.want("NONE", "features", "share.version 0 2\nstreams.version 0 2")
	c.want("NONE", "register 3 a dirs=d3", "")
	c.want("NONE", "features", "share.version 1 1\nstreams.version 1 1")
	c.want("NONE", "register 3 b client=barnabas-heartbeat-lease-3 sorted proof dirs=d3", "")
}

func TestTieredReplicasGoOnlyToBrokersThatServeThem(t *testing.T) {
	c := newTieredCluster(t)
	c.want("NONE", "create", createTiered)
	c.want("NONE", "register 3 a dirs=d3", "")
	c.want("NONE", "heartbeat 3 client=barnabas-heartbeat-lease-3", "")
	c.want("NONE", "register 4 a dirs=d4", "")
	const refused = "INVALID_REPLICA_ASSIGNMENT: Topic 't' has tiered storage, and broker "
	c.want(refused+"3", "reassign", "t 0 1,3")
	c.want(refused+"3", "grow", "t 2 assign=1,3")
	c.want(refused+"4", "reassign", "t 0 1,4")
	c.want("NONE", "grow", "t 9")
	for n, p := range c.image().Topics.ByName("t").All() {
		if max(p.Replicas[0], p.Replicas[1]) > 2 {
			t.Errorf("partition %d is on %v", n, p.Replicas)
		}
	}
	c.want("NONE", "heartbeat 4 client=4", "") // Apache Kafka
	c.want("t-0 NONE", "reassign", "t 0 1,4")
	c.want("NONE", "register 4 b proof dirs=d4", "")
	c.want(refused+"4", "reassign", "t 1 1,4")
	c.want("t-0 NONE", "reassign", "t 0 4,1") // it adds no replica
}

func TestRemoteMetadataIsProtectedWhileTopicsAreTiered(t *testing.T) {
	const metadata = "__remote_log_metadata"
	slips := [][2]string{
		{"grow validate", metadata + " 2"},
		{"alter-configs validate", "topic:" + metadata + " +retention.ms=5"},
		{"alter-configs validate", "topic:" + metadata + " -retention.ms"},
		{"alter-configs validate", "topic:" + metadata + " +retention.bytes=5"},
		{"alter-configs validate", "topic:" + metadata + " ~cleanup.policy=compact"},
		{"alter-configs validate replace", "topic:" + metadata},
		{"alter-configs validate", "broker: +log.retention.bytes=5"},
		{"alter-configs validate", "broker:2 +log.retention.bytes=5"},
		{"alter-configs validate", "broker: +log.cleanup.policy=compact"},
		{"delete " + metadata, ""},
	}
	c := newTieredCluster(t)
	c.want("NONE", "create", createTiered+" cleanup.policy=delete")
	c.want("POLICY_VIOLATION", "create", metadata+" assign=1,2") // as a client's request creates it
	c.want("NONE", "create", createMetadata)
	for _, slip := range slips {
		c.want("POLICY_VIOLATION", slip[0], slip[1])
		c.want("tiered topics such as 't' exist", slip[0], slip[1])
	}
	c.want("POLICY_VIOLATION", "delete #"+metadata, "")
	c.want("cannot have tiered storage", "alter-configs", "topic:"+metadata+" +remote.storage.enable=true")
	c.want("NONE", "alter-configs", "broker: +log.retention.ms=5")
	c.want("NONE", "delete t", "")
	for _, slip := range slips[1:] {
		c.want("NONE", slip[0], slip[1])
	}
}

func TestRemoteMetadataGetsNoPartitionsBeforeTheFirstTieredTopic(t *testing.T) {
	c := newTieredCluster(t)
	c.want("NONE", "create", createMetadata)
	c.want("serve tiered storage", "grow", "__remote_log_metadata 7")
}

// Apache Kafka creates the topic without retention.bytes, so it inherits log.retention.bytes.
func TestTieringIsNotEnabledWhileRemoteMetadataExpires(t *testing.T) {
	c := newTieredCluster(t, "log.retention.bytes=9")
	c.want("NONE", "create", createMetadata)
	c.want("__remote_log_metadata has retention.bytes=9", "create", createTiered)
	c.want("NONE", "alter-configs", "topic:__remote_log_metadata +retention.bytes=-1")
	c.want("NONE", "create", createTiered)
}

func TestTieredTopicsDoNotInheritCompaction(t *testing.T) {
	c := newTieredCluster(t)
	c.want("NONE", "create", createTiered)
	c.want("The tiered topic 't' would inherit", "alter-configs", "broker: +log.cleanup.policy=compact")
	c.want("NONE", "alter-configs", "topic:t +cleanup.policy=delete")
	c.want("NONE", "alter-configs", "broker: +log.cleanup.policy=compact")
}
