package faults

import (
	"fmt"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// call is a row of the table. In its texts, {id} is its topic, group and transactional id,
// {common} the options for the servers and the properties, and {file} the path of file.
type call struct {
	name string
	line string // a tool and its arguments, or Producer, Consumer or Admin and their steps
	at   keys   // the fault strikes at the first of these requests,
	skip int    // after this many of them have passed

	// mark is text by which the request is recognized if the tool ignores client.id.
	mark string

	only, except string // situations; the default is all
	needs        fixture
	properties   string
	stdin, file  string

	alone bool   // later rows start when this call is held or has ended
	until string // interrupt the tool when it has printed this
	keep  string // expression for the lines that count; the default is all
	mask  string // expression for what differs from run to run
	asSet bool   // order and repetition of lines do not count

	apacheProperties string // further properties of Apache Kafka's client, where its outcome would depend on a race
}

type keys = []kmsg.Key

// fixture is what a call needs besides a topic with three records in each partition.
type fixture int

const (
	committedOffsets  fixture = iota + 1 // the group has offset 1 for each partition
	openTransaction                      // with one record in partition 0
	laterRecords                         // two more records, written while the call is held
	shareFromEarliest                    // the group has share.auto.offset.reset=earliest
)

type clientKind int

const (
	admin clientKind = iota
	producer
	consumer
)

func (c call) program() string { return strings.Fields(c.line)[0] }

func (c call) kind() clientKind {
	switch program := strings.ToLower(c.program()); {
	case strings.Contains(program, "producer"):
		return producer
	case strings.Contains(program, "consumer") && program != "consumer-groups":
		return consumer
	}
	return admin
}

func (c call) runsIn(situation string) bool {
	return (c.only == "" || slices.Contains(strings.Fields(c.only), situation)) && !slices.Contains(strings.Fields(c.except), situation)
}

func calls() []call {
	return slices.Concat(topicTools(), groupTools(), clusterTools(), recordTools(), producerScripts(), consumerScripts(), adminScripts())
}

const (
	numbers   = `-?\d+(\.\d+)?`
	addresses = `127\.0\.0\.1:\d+ \(\d\)`
)

func topicTools() []call {
	return []call{
		// It lists all topics, so it starts before any is deleted. Apache Kafka's tool makes no
		// progress without a leader or with a recreated topic.
		{name: "replica-verification", line: "replica-verification --broker-list {servers} --topics-include {id} --report-interval-ms 200 --max-wait-ms 200", at: keys{kmsg.ListOffsets},
			mark: "{id}", until: "max lag is 0", keep: "max lag is 0|started", mask: `^.*: |offset \d+`, asSet: true, alone: true, except: "leaderless recreate"},
		{name: "topics create", line: "topics {common} --create --topic {id}-new --partitions 2 --replication-factor 2", at: keys{kmsg.CreateTopics}},
		{name: "topics list", line: "topics {common} --list --topic {id}", at: keys{kmsg.Metadata}},
		{name: "topics describe", line: "topics {common} --describe --topic {id}", at: keys{kmsg.DescribeConfigs},
			mask: `TopicId: \S+|(Leader|Replicas|Isr): [1-3,]+|Elr: [1-3]`},
		{name: "topics unavailable", line: "topics {common} --describe --unavailable-partitions --topic {id}", only: "leaderless", mask: `: [1-3]\b`},
		{name: "topics alter", line: "topics {common} --alter --topic {id} --partitions 3", at: keys{kmsg.CreatePartitions}, except: "crash"},
		{name: "topics delete", line: "topics {common} --delete --topic {id}", at: keys{kmsg.DeleteTopics}},
		{name: "configs alter", line: "configs {common} --alter --topic {id} --add-config retention.ms=99999999", at: keys{kmsg.IncrementalAlterConfigs}},
		{name: "configs describe", line: "configs {common} --describe --topic {id}", at: keys{kmsg.DescribeConfigs}, asSet: true},
		{name: "configs of a broker", line: "configs {common} --describe --broker {victim} --all", at: keys{kmsg.DescribeConfigs}, keep: `^num\.partitions=`},
		{name: "get-offsets", line: "get-offsets {common} --topic {id}", mark: "{id}", at: keys{kmsg.ListOffsets}},
		{name: "delete-records", line: "delete-records {common} --offset-json-file {file}", at: keys{kmsg.DeleteRecords},
			file: `{"version":1,"partitions":[{"topic":"{id}","partition":0,"offset":2}]}`, mask: `(Timed out waiting|Call\().*`},
	}
}

func groupTools() []call {
	const group, transactions = "consumer-groups {common} --group {id} ", "transactions {common} "
	return []call{
		{name: "consumer-groups list", line: "consumer-groups {common} --list", at: keys{kmsg.ListGroups}, needs: committedOffsets, keep: "{id}", except: "crash restart"},
		{name: "consumer-groups describe", line: group + "--describe", at: keys{kmsg.ListOffsets}, needs: committedOffsets, asSet: true},
		{name: "consumer-groups state", line: group + "--describe --state", at: keys{kmsg.DescribeGroups}, needs: committedOffsets, mask: addresses},
		{name: "consumer-groups reset", line: group + "--reset-offsets --topic {id} --to-latest --execute", at: keys{kmsg.OffsetCommit}, asSet: true},
		{name: "consumer-groups shift", line: group + "--reset-offsets --topic {id}:0 --shift-by 1 --execute", at: keys{kmsg.OffsetFetch}, needs: committedOffsets},
		{name: "consumer-groups delete", line: group + "--delete", at: keys{kmsg.DeleteGroups}, needs: committedOffsets},
		{name: "consumer-groups delete-offsets", line: group + "--delete-offsets --topic {id}", at: keys{kmsg.OffsetDelete}, needs: committedOffsets, asSet: true},
		{name: "streams-application-reset", line: "streams-application-reset {common} --application-id {id} --input-topics {id} --to-offset 2",
			at: keys{kmsg.OffsetCommit}, needs: committedOffsets},
		{name: "share-groups reset", line: "share-groups {common} --group {id} --reset-offsets --topic {id} --to-offset 2 --execute",
			at: keys{kmsg.ShareGroupDescribe}, asSet: true},
		{name: "streams-groups describe", line: "streams-groups {common} --group {id} --describe", at: keys{kmsg.StreamsGroupDescribe}},
		// A list covers the groups that each broker coordinates when it responds, so these
		// rows compare only the heading.
		{name: "groups list", line: "groups {common} --list", at: keys{kmsg.ListGroups}, keep: "^GROUP"},
		// Java's listTransactions sometimes fails with an internal error when a connection closes.
		{name: "transactions list", line: transactions + "list", at: keys{kmsg.ListTransactions}, keep: "^TransactionalId", except: "crash restart"},
		{name: "transactions describe", line: transactions + "describe --transactional-id {id}", at: keys{kmsg.DescribeTransactions}, needs: openTransaction, mask: numbers},
		{name: "transactions describe-producers", line: transactions + "describe-producers --topic {id} --partition 0", at: keys{kmsg.DescribeProducers},
			needs: openTransaction, mask: numbers, asSet: true},
		{name: "transactions find-hanging", line: transactions + "find-hanging --topic {id} --partition 0", at: keys{kmsg.DescribeProducers}, needs: openTransaction},
		{name: "transactions abort", line: transactions + "abort --topic {id} --partition 0 --start-offset 3", at: keys{kmsg.DescribeProducers}, needs: openTransaction},
		{name: "transactions terminate", line: transactions + "forceTerminateTransaction --transactionalId {id}", at: keys{kmsg.InitProducerID}, needs: openTransaction},
	}
}

func clusterTools() []call {
	const plan = `{"version":1,"partitions":[{"topic":"{id}","partition":0,"replicas":[{second},{third}]}]}`
	return []call{
		{name: "cluster id", line: "cluster cluster-id {common}", at: keys{kmsg.DescribeCluster, kmsg.Metadata}, mask: `[\w-]{22}`},
		{name: "broker-api-versions", line: "broker-api-versions {common}", at: keys{kmsg.ApiVersions}, mark: "admin-", keep: `^Produce\(`, asSet: true},
		{name: "features describe", line: "features {common} describe", at: keys{kmsg.ApiVersions}, mask: `Epoch: \d+`},
		{name: "features upgrade", line: "features {common} upgrade --feature group.version=1", at: keys{kmsg.UpdateFeatures}},
		{name: "metadata-quorum", line: "metadata-quorum {common} describe --status", at: keys{kmsg.DescribeQuorum}, keep: "^Leader", mask: `\d+`},
		{name: "reassign execute", line: "reassign-partitions {common} --execute --reassignment-json-file {file}", file: plan, at: keys{kmsg.AlterPartitionAssignments}, mask: `\[[1-3,]+\]`},
		{name: "reassign list", line: "reassign-partitions {common} --list", at: keys{kmsg.ListPartitionReassignments}, keep: "{id}"},
		{name: "reassign verify", line: "reassign-partitions {common} --verify --preserve-throttles --reassignment-json-file {file}", file: plan,
			at: keys{kmsg.ListPartitionReassignments}, mask: `\b[1-3]\b`},
		{name: "leader-election", line: "leader-election {common} --election-type unclean --topic {id} --partition 0", at: keys{kmsg.ElectLeaders}},
		{name: "log-dirs", line: "log-dirs {common} --describe --broker-list {victim} --topic-list {id}", at: keys{kmsg.DescribeLogDirs}, mask: `\d+`},
		{name: "acls add", line: "acls {common} --add --allow-principal User:{id} --operation read --topic {id}", at: keys{kmsg.CreateACLs}},
		{name: "acls list", line: "acls {common} --list --topic {id}", at: keys{kmsg.DescribeACLs}},
		{name: "acls remove", line: "acls {common} --remove --topic {id} --force", at: keys{kmsg.DeleteACLs}},
		{name: "client-metrics", line: "client-metrics {common} --alter --name {id} --metrics none --interval 60000", at: keys{kmsg.IncrementalAlterConfigs}},
	}
}

// lines returns input for console-producer.
func lines(count, size int) string {
	var text strings.Builder
	for i := range count {
		fmt.Fprintf(&text, "%s\n", paddedValue(i, size))
	}
	return text.String()
}

func recordTools() []call {
	const (
		produce = "console-producer {common} --topic {id}"
		consume = "console-consumer {common} --topic {id} --max-messages 5 "
		perf    = "producer-perf-test {common} --topic {id} --throughput -1 "
		// By default the tool gives a request 1.5 seconds, and a held one would be sent again.
		longTimeouts = "request.timeout.ms=30000 delivery.timeout.ms=120000 "
		// The hash of this key selects partition 0 of two.
		keyed = "a\tv0\n"
	)
	sent := keys{kmsg.Produce}
	fetched := keys{kmsg.Fetch}
	return []call{
		{name: "console-producer", line: produce + " --sync", stdin: lines(3, 5), at: sent, skip: 1, properties: longTimeouts + "linger.ms=0"},
		{name: "console-producer many", line: produce, stdin: lines(300, 100), at: sent, properties: longTimeouts + "linger.ms=5"},
		{name: "console-producer keyed", line: produce + " --reader-property parse.key=true", stdin: keyed, only: "leaderless", properties: "linger.ms=0"},
		{name: "console-producer above batch.size", line: produce, stdin: lines(3, 1500), properties: longTimeouts, only: "limits"},
		{name: "console-producer above max.message.bytes", line: produce, stdin: "a\n" + lines(1, 3000), properties: longTimeouts, only: "limits"},
		{name: "console-producer above max.request.size", line: produce, stdin: "a\n" + lines(1, 5000) + "b\n", properties: longTimeouts, only: "limits"},
		{name: "console-producer sync too large", line: produce + " --sync", stdin: "a\n" + lines(1, 3000) + "b\n", properties: longTimeouts, only: "limits"},
		{name: "console-consumer classic", line: consume + "--group {id} --from-beginning", at: fetched, skip: 1, needs: laterRecords},
		// Apache Kafka's tool can stall on a recreated topic in this protocol.
		{name: "console-consumer consumer", except: "recreate", line: consume + "--group {id} --from-beginning", at: fetched, skip: 1, needs: laterRecords, properties: "group.protocol=consumer"},
		{name: "console-consumer partition", line: consume + "--partition 0 --offset earliest", at: fetched, skip: 1, needs: laterRecords,
			properties: "auto.offset.reset=earliest", except: "leaderless"},
		{name: "console-consumer timeout", line: consume + "--partition 0 --offset 0 --timeout-ms 1000", only: "leaderless"},
		{name: "producer-perf-test", line: perf + "--num-records 50 --record-size 100", at: sent, keep: "99th", mask: `, .*`},
		{name: "producer-perf-test too large", line: perf + "--num-records 2 --record-size 3000", only: "limits", keep: "99th", mask: `, .*`},
		{name: "consumer-perf-test", line: "consumer-perf-test {common} --topic {id} --group {id} --num-records 5 --timeout 40000", at: fetched, skip: 1, needs: laterRecords,
			mask: `^\d.*?(, [\d.]+){2}, |(, -?[\d.]+){5}$`},
		{name: "e2e-latency", line: "e2e-latency {common} --topic {id} --num-records 3 --producer-acks all --record-size 20", at: sent, skip: 1, mask: numbers, except: "recreate"},
		{name: "verifiable-producer", line: "verifiable-producer {common} --topic {id} --max-messages 3", at: sent, properties: "retries=1000",
			mask: `"timestamp":\d+|"avg_throughput":[^,}]+`},
		{name: "verifiable-consumer", line: "verifiable-consumer {common} --topic {id} --group-id {id} --max-messages 5 --verbose", at: fetched, skip: 1, needs: laterRecords,
			keep: "record_data|startup|shutdown_complete", mask: `"timestamp":\d+`},
		// A recreated topic has no records for the share consumers.
		{name: "console-share-consumer", line: "console-share-consumer {common} --topic {id} --group {id} --max-messages 3", at: keys{kmsg.ShareFetch},
			needs: shareFromEarliest, except: "recreate"},
		{name: "share-consumer-perf-test", line: "share-consumer-perf-test {common} --topic {id} --group {id} --num-records 3 --timeout 80000", at: keys{kmsg.ShareFetch},
			needs: shareFromEarliest, except: "recreate", mask: `^\d.*?(, [\d.]+){3}, |, \d+$`},
		{name: "verifiable-share-consumer", line: "verifiable-share-consumer {common} --topic {id} --group-id {id} --max-messages 3 --acknowledgement-mode sync --verbose",
			at: keys{kmsg.ShareFetch}, needs: shareFromEarliest, except: "recreate", keep: "record_data|startup|shutdown_complete", mask: `"timestamp":\d+`, asSet: true},
	}
}

// The steps of scripts are described in scripts_test.go.
func producerScripts() []call {
	const (
		transactional = "transactional.id={id} transaction.timeout.ms=600000"
		commit        = "Producer init begin send=0,5,1 send=0,5,1 offsets commit begin send=0,5,1 abort"
	)
	sent := keys{kmsg.Produce}
	return []call{
		{name: "Producer", line: "Producer send=0,5,1 send=0,5,1 send=0,5,1", at: sent, skip: 1, except: "leaderless"},
		{name: "Producer without idempotence", line: "Producer send=0,5,1 send=0,5,1", at: sent, skip: 1, properties: "enable.idempotence=false", except: "leaderless"},
		{name: "Producer with three retries", line: "Producer send=0,5,1 send=0,5,1", at: sent, skip: 1, properties: "retries=3", only: "crash restart"},
		{name: "Producer many", line: "Producer send=-1,100,500 partitions", at: sent},
		{name: "Producer each partition", line: "Producer send=1,5,1 send=0,5,2 send=1,5,1", only: "leaderless"},
		{name: "Producer sizes", line: "Producer send=0,1500,2 send=0,3000,1 send=0,5000,1 send=0,5,1", only: "limits"},
		{name: "Producer compressed", line: "Producer send=0,3000,2 send=0,5000,1", only: "limits", properties: "compression.type=gzip"},
		{name: "Producer above buffer.memory", line: "Producer send=0,1500,1 send=0,5,1", only: "limits", properties: "buffer.memory=1000"},
		// A broker, Apache Kafka's too, accepts any first sequence from a new producer. If Java's last, small batch is in
		// flight behind the rejected ones, it is stored first, and the others get OUT_OF_ORDER_SEQUENCE_NUMBER from then on.
		{name: "Producer batch.size above max.message.bytes", line: "Producer send=0,100,100", only: "limits", properties: "batch.size=4000 buffer.memory=1000000",
			apacheProperties: "max.in.flight.requests.per.connection=1"},
		{name: "transaction at init", line: commit, at: keys{kmsg.InitProducerID}, properties: transactional, except: "leaderless"},
		{name: "transaction at send", line: commit, at: sent, skip: 1, properties: transactional, only: "crash restart recreate"},
		{name: "transaction at offsets", line: commit, at: keys{kmsg.TxnOffsetCommit}, properties: transactional, only: "crash restart"},
		{name: "transaction at commit", line: commit, at: keys{kmsg.EndTxn}, properties: transactional, only: "crash restart"},
		{name: "transaction at abort", line: commit, at: keys{kmsg.EndTxn}, skip: 1, properties: transactional, only: "crash restart"},
		{name: "transaction without a leader", line: "Producer init begin send=1,5,1 send=0,5,1 commit abort begin send=1,5,1 commit", properties: transactional, only: "leaderless"},
		{name: "transaction too large", line: "Producer init begin send=0,5,1 send=0,3000,1 commit abort begin send=0,5,1 commit", properties: transactional, only: "limits"},
		{name: "transaction above max.request.size", line: "Producer init begin send=0,5,1 send=0,5000,1 commit abort begin send=0,5,1 commit", properties: transactional, only: "limits"},
	}
}

func consumerScripts() (rows []call) {
	const manual = "group.id={id} auto.offset.reset=earliest enable.auto.commit=false "
	for _, mode := range []struct {
		name, start, properties string
		join                    kmsg.Key
		commitsIn               string
	}{
		{"classic", "subscribe", manual, kmsg.SyncGroup, "crash restart recreate"},
		// Java commits by topic id here, and retries for a recreated topic until it times out.
		{"consumer", "subscribe", manual + "group.protocol=consumer", kmsg.ConsumerGroupHeartbeat, "crash restart"},
		{"assign", "assign", manual, kmsg.OffsetFetch, "crash restart recreate"},
	} {
		name := "Consumer " + mode.name
		start := "Consumer " + mode.start
		rows = append(rows,
			call{name: name + " at fetch", line: start + " read=5 commit", at: keys{kmsg.Fetch}, skip: 1, needs: laterRecords, properties: mode.properties},
			call{name: name + " at start", line: start + " read=5 commit", at: keys{mode.join}, needs: laterRecords, properties: mode.properties, only: "crash restart"},
			call{name: name + " at commit", line: start + " read=3 commit", at: keys{kmsg.OffsetCommit}, properties: mode.properties, only: mode.commitsIn})
	}
	return append(rows,
		call{name: "Consumer without reset", line: "Consumer assign seek read=3 read=2", at: keys{kmsg.Fetch}, skip: 1, needs: laterRecords, properties: "auto.offset.reset=none", except: "leaderless"},
		call{name: "Consumer end offsets", line: "Consumer end", at: keys{kmsg.ListOffsets}},
		call{name: "Consumer position", line: "Consumer assign position", at: keys{kmsg.ListOffsets}},
		call{name: "Consumer committed", line: "Consumer committed", at: keys{kmsg.OffsetFetch}, needs: committedOffsets, properties: manual})
}

func adminScripts() (rows []call) {
	for _, step := range []struct {
		name  string
		at    keys
		needs fixture
	}{
		{"create", keys{kmsg.CreateTopics}, 0},
		{"delete", keys{kmsg.DeleteTopics}, 0},
		{"describe", keys{kmsg.DescribeTopicPartitions, kmsg.Metadata}, 0},
		{"alter-configs", keys{kmsg.IncrementalAlterConfigs}, 0},
		{"describe-configs", keys{kmsg.DescribeConfigs}, 0},
		{"list-offsets", keys{kmsg.ListOffsets}, 0},
		{"delete-records", keys{kmsg.DeleteRecords}, 0},
		{"group-offsets", keys{kmsg.OffsetFetch}, committedOffsets},
		{"alter-offsets", keys{kmsg.OffsetCommit}, 0},
		{"delete-offsets", keys{kmsg.OffsetDelete}, committedOffsets},
		{"describe-group", keys{kmsg.DescribeGroups}, committedOffsets},
		{"delete-group", keys{kmsg.DeleteGroups}, committedOffsets},
		{"producers", keys{kmsg.DescribeProducers}, openTransaction},
		{"transaction", keys{kmsg.DescribeTransactions}, openTransaction},
		{"fence", keys{kmsg.InitProducerID}, openTransaction},
		{"elect", keys{kmsg.ElectLeaders}, 0},
	} {
		rows = append(rows, call{name: "Admin " + step.name, line: "Admin " + step.name, at: step.at, needs: step.needs})
	}
	return rows
}
