package scenarios

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/short/acl"
	"barnabas/internal/cli/short/broker"
	"barnabas/internal/cli/short/consume"
	"barnabas/internal/cli/short/group"
	"barnabas/internal/cli/short/letters"
	"barnabas/internal/cli/short/produce"
	"barnabas/internal/cli/short/schema"
	"barnabas/internal/cli/short/topic"
	"barnabas/internal/cli/short/user"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest/requestfault"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/config"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// faultRow is a command line whose requests are failed. NAME in its line stands for a name that
// only one run uses.
type faultRow struct {
	name, line, input string
	before            func(sharedNode, *testing.T, string) // nil if the command needs nothing
	state             func(sharedNode, *testing.T, string) (string, error)
	want              string
	fails             []string
}

var faultRows = []faultRow{{
	name: "topic create", line: "topic create NAME -p 2 -c segment.ms=7000",
	state: sharedNode.topicState, want: "2 partitions, map[segment.ms:7000]", fails: []string{"CreateTopics 1"},
}, {
	name: "topic alter", line: "topic alter NAME -p 2 --set segment.ms=7000 --delete flush.ms", before: sharedNode.createTopic,
	state: sharedNode.topicState, want: "2 partitions, map[segment.ms:7000]",
	fails: []string{"DescribeConfigs 1", "CreatePartitions 1", "IncrementalAlterConfigs 1", "IncrementalAlterConfigs 2", "CreatePartitions 2"},
}, {
	name: "topic delete", line: "topic delete NAME --yes", before: sharedNode.createTopic,
	state: sharedNode.topicState, want: "absent", fails: []string{"ListOffsets 1", "DeleteTopics 1"},
}, {
	name: "topic delete by pattern", line: "topic delete --regex NAME --if-exists --yes", before: sharedNode.createTopic,
	state: sharedNode.topicState, want: "absent", fails: []string{"Metadata 1", "DeleteTopics 1"},
}, {
	name: "topic empty", line: "topic empty NAME --yes", before: sharedNode.createTopicWithRecord,
	state: sharedNode.records, want: "", fails: []string{"DescribeConfigs 1", "ListOffsets 1", "ListOffsets 2", "DeleteRecords 1"},
}, {
	name: "group seek", line: "group seek NAME --shift-by 1 --yes", before: sharedNode.createGroup,
	state: sharedNode.groupState, want: "input-0:2", fails: []string{"OffsetFetch 1", "ListOffsets 1", "ListOffsets 2", "OffsetCommit 1"},
}, {
	name: "group seek of a new group", line: "group seek NAME --to end --topics input --yes",
	state: sharedNode.groupState, want: "input-0:3", fails: []string{"ListGroups 1", "OffsetCommit 1"},
}, {
	name: "group seek of a share group", line: "group seek NAME --to end --yes", before: sharedNode.createShareGroup,
	state: sharedNode.groupState, want: "input-0:3", fails: []string{"DescribeShareGroupOffsets 1", "AlterShareGroupOffsets 1"},
}, {
	name: "group delete", line: "group delete NAME --if-exists --yes", before: sharedNode.createGroup,
	state: sharedNode.groupState, want: "no offsets", fails: []string{"DeleteGroups 1"},
}, {
	name: "group delete of offsets", line: "group delete NAME --topics input --if-exists --yes", before: sharedNode.createGroup,
	state: sharedNode.groupState, want: "no offsets", fails: []string{"OffsetFetch 1", "OffsetDelete 1"},
}, {
	name: "group delete of share offsets", line: "group delete NAME --topics input --if-exists --yes", before: sharedNode.createShareGroup,
	state: sharedNode.groupState, want: "no offsets", fails: []string{"DescribeShareGroupOffsets 1", "DeleteShareGroupOffsets 1"},
}, {
	name: "consume in a group", line: "consume input --group NAME", before: sharedNode.createGroup,
	state: sharedNode.groupState, want: "input-0:3", fails: []string{"JoinGroup 1", "OffsetFetch 1", "Fetch 1", "OffsetCommit 1"},
}, {
	name: "produce", line: "produce NAME", input: "\"a\"\n\"b\"\n", before: sharedNode.createTopicWithSchema,
	state: sharedNode.records, want: "encoded a, encoded b", fails: []string{"GET 1", "InitProducerID 1", "Produce 1"},
}, {
	name: "schema register", line: "schema register NAME - --type avro", input: `"string"`,
	state: sharedNode.versions, want: "[1]", fails: []string{"POST 1"},
}, {
	name: "schema delete of a version", line: "schema delete NAME --version latest --if-exists --yes", before: sharedNode.createSubject,
	state: sharedNode.versions, want: "[1]", fails: []string{"GET 1", "DELETE 1"},
}, {
	name: "schema delete for good", line: "schema delete NAME --permanent --if-exists --yes", before: sharedNode.createSubject,
	state: sharedNode.storedVersions, want: "[]", fails: []string{"GET 2", "DELETE 1", "DELETE 2"},
}, {
	name: "schema compatibility", line: "schema compatibility NAME --set full",
	state: sharedNode.level, want: "FULL", fails: []string{"PUT 1"},
}, {
	name: "user create", line: "user create NAME --password p --iterations 4097",
	state: sharedNode.userState, want: "[4097 4097]", fails: []string{"AlterUserSCRAMCredentials 1", "AlterUserSCRAMCredentials 2"},
}, {
	name: "user update", line: "user update NAME --password p --iterations 4097 --yes", before: sharedNode.createUser,
	state: sharedNode.userState, want: "[4097 4097]", fails: []string{"AlterUserSCRAMCredentials 1", "AlterUserSCRAMCredentials 2"},
}, {
	name: "user delete", line: "user delete NAME --if-exists --yes", before: sharedNode.createUser,
	state: sharedNode.userState, want: "[]", fails: []string{"DescribeUserSCRAMCredentials 1", "AlterUserSCRAMCredentials 2"},
}, {
	name: "dead-letters return", line: "dead-letters return NAME --yes", before: sharedNode.createLetter,
	state: sharedNode.returnedLetters, want: "v", fails: []string{"CreateTopics 1", "Produce 1", "Produce 2", "EndTxn 1"},
}, {
	name: "acl create", line: "acl create NAME --allow read,write --topic input",
	state: sharedNode.operations, want: "[READ WRITE]", fails: []string{"CreateACLs 1"},
}, {
	name: "acl delete", line: "acl delete NAME --if-exists --yes", before: sharedNode.createACL,
	state: sharedNode.operations, want: "[]", fails: []string{"DescribeACLs 1", "DeleteACLs 1"},
}}

// clusterCommands has the short commands but profile, which changes only local files.
func clusterCommands() short.Command {
	return short.Command{Commands: []short.Command{
		topic.Command(), consume.Command(), produce.Command(), group.Command(), letters.Command(), schema.Command(), user.Command(), acl.Command(), broker.Command()}}
}

func TestAFailedRequestIsReportedOrRepeated(t *testing.T) {
	if *apache != "" {
		t.Skip("it uses only a node of its own")
	}
	t.Parallel()
	n := startSharedNode(t)
	var runs atomic.Int32
	var rows []requestfault.Row
	for _, r := range faultRows {
		rows = append(rows, requestfault.Row{Name: r.name, Fails: r.fails, Prepare: func(t *testing.T) requestfault.Run {
			return n.prepare(t, r, fmt.Sprint("run", runs.Add(1)))
		}})
	}
	rows = append(rows, schemaCopyRow(t))
	var commands []string
	for _, c := range clusterCommands().Commands {
		if c.Run != nil {
			commands = append(commands, c.Name)
		}
		for _, sub := range c.Commands {
			commands = append(commands, c.Name+" "+sub.Name)
		}
	}
	requestfault.RequireRows(t, rows, commands,
		"topic list", "topic describe", "group list", "dead-letters list", "group describe", "schema list", "schema get", "schema check", "user list", "acl list", "broker list")
	requestfault.Check(t, rows)
}

// schemaCopyRow gives each run a target of its own, because a copy takes a whole registry.
func schemaCopyRow(t *testing.T) requestfault.Row {
	startRegistry := func(t *testing.T) sharedNode {
		n := sharedNode{address: testnode.Start(t).Addr()}
		n.registryURL, _ = registrytest.Start(t, n.address)
		n.registry = registryclient.New(registryclient.Config{URLs: []string{n.registryURL}})
		t.Cleanup(n.registry.Close)
		return n
	}
	source := startRegistry(t)
	source.createSubject(t, "copied")
	return requestfault.Row{Name: "schema copy", Resumes: true, Fails: []string{"GET 1", "PUT 1", "POST 1", "DELETE 1"}, Prepare: func(t *testing.T) requestfault.Run {
		target := startRegistry(t)
		return requestfault.Run{
			Command: func(via *requestfault.Proxy, o tool.IO) int {
				return short.Run(schema.Command(), []string{"copy", "--from", via.HTTP(source.registryURL), "--registry", via.HTTP(target.registryURL), "--execute"}, o)
			},
			State: func() (string, error) { return target.versions(t, "copied") },
			Want:  "[1 2]",
		}
	}}
}

// sharedNode serves all runs. It has an authorizer, a registry, and three records in the topic input.
type sharedNode struct {
	*inspect.Cluster
	address, registryURL string
	registry             *registryclient.Client
}

var inputPartition = client.TopicPartition{Topic: "input"}

func startSharedNode(t *testing.T) sharedNode {
	n := sharedNode{address: testnode.Start(t, kafkatest.Topic(inputPartition.Topic, 1),
		kafkatest.Config("authorizer.class.name", config.StandardAuthorizer), kafkatest.Config("super.users", "User:ANONYMOUS"),
		kafkatest.Config("share.coordinator.state.topic.num.partitions", "1")).Addr()}
	admin, err := tool.OpenAdmin(tool.IO{Context: testwait.Context(t), Stderr: t.Output()}, tool.Target{Servers: n.address})
	stopOnError(t, err)
	t.Cleanup(admin.Done)
	n.Cluster = inspect.NewCluster(admin.Admin, admin.Conn, client.Properties{"bootstrap.servers": n.address})
	n.registryURL, _ = registrytest.Start(t, n.address)
	n.registry = registryclient.New(registryclient.Config{URLs: []string{n.registryURL}})
	t.Cleanup(n.registry.Close)

	producer, err := n.NewProducer(nil)
	stopOnError(t, err)
	for range 3 {
		_, err := producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: inputPartition.Topic, Value: []byte("v")})
		stopOnError(t, err)
	}
	stopOnError(t, producer.Close())
	n.createShareGroup(t, "first") // The coordinators have then started, so no run has to wait for them.
	return n
}

func stopOnError(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (n sharedNode) prepare(t *testing.T, r faultRow, name string) requestfault.Run {
	if r.before != nil {
		r.before(n, t, name)
	}
	words := strings.Fields(strings.ReplaceAll(r.line, "NAME", name))
	command, _ := clusterCommands().Find(words[0])
	return requestfault.Run{
		Command: func(via *requestfault.Proxy, o tool.IO) int {
			o.Stdin = strings.NewReader(r.input)
			return short.Run(command, slices.Concat(words[1:], []string{"-b", via.Kafka(n.address), "--command-config", requestfault.ClientConfig(t),
				"-X", "schema.registry.url=" + via.HTTP(n.registryURL)}), o)
		},
		State: func() (string, error) { return r.state(n, t, name) },
		Want:  r.want,
	}
}

// awaitState waits until the node shows what a run is to begin with.
func (n sharedNode) awaitState(t *testing.T, name string, state func(sharedNode, *testing.T, string) (string, error), want string) {
	t.Helper()
	requestfault.AwaitState(t, "the state before the command", want, func() (string, error) { return state(n, t, name) })
}

func (n sharedNode) createTopic(t *testing.T, name string) {
	stopOnError(t, n.Admin.CreateTopics(testwait.Context(t), client.NewTopic{Name: name, Partitions: 1, Configs: map[string]string{"flush.ms": "9000"}}))
	n.awaitState(t, name, sharedNode.topicState, "1 partitions, map[flush.ms:9000]")
}

func (n sharedNode) topicState(t *testing.T, name string) (string, error) {
	described, err := n.Topic(t.Context(), name)
	if errors.Is(err, client.ErrUnknownTopic) {
		return "absent", nil
	}
	configs, configsErr := n.Configs(t.Context(), client.TopicConfigs, []string{name})
	return fmt.Sprintf("%d partitions, %v", described.Partitions, configs[name].Own), errors.Join(err, configsErr)
}

func (n sharedNode) createTopicWithRecord(t *testing.T, name string) {
	n.createTopic(t, name)
	producer, err := n.NewProducer(nil)
	stopOnError(t, err)
	_, err = producer.SendSync(testwait.Context(t), client.ProducerRecord{Topic: name, Value: []byte("v")})
	stopOnError(t, errors.Join(err, producer.Close()))
}

func (n sharedNode) createTopicWithSchema(t *testing.T, name string) {
	n.createTopic(t, name)
	_, _, err := n.registry.Add(testwait.Context(t), name+"-value", registryclient.Definition{Type: "AVRO", Text: `"string"`}, false)
	stopOnError(t, err)
}

// records describes the values of a topic, each of which is one letter in Avro unless it is shown whole.
func (n sharedNode) records(t *testing.T, name string) (string, error) {
	ranges, err := n.Ranges(t.Context(), inspect.Topic{Name: name, Partitions: 1})
	if err != nil {
		return "", err
	}
	var values []string
	err = n.Read(t.Context(), ranges, func(r *client.Record) error {
		const encodedBytes = 7 // the registry's header, the length and the letter
		if len(r.Value) == encodedBytes && r.Value[0] == 0 {
			values = append(values, "encoded "+string(r.Value[encodedBytes-1:]))
		} else {
			values = append(values, string(r.Value))
		}
		return nil
	})
	return strings.Join(values, ", "), err
}

func (n sharedNode) versions(t *testing.T, subject string) (string, error) {
	versions, err := n.registry.Versions(t.Context(), subject)
	return fmt.Sprint(versions), err
}

func (n sharedNode) createSubject(t *testing.T, subject string) {
	for _, text := range []string{`"int"`, `"long"`} {
		_, _, err := n.registry.Add(testwait.Context(t), subject, registryclient.Definition{Type: "AVRO", Text: text}, false)
		stopOnError(t, err)
	}
}

// storedVersions includes those that are soft-deleted.
func (n sharedNode) storedVersions(t *testing.T, subject string) (string, error) {
	versions, err := n.registry.Affected(t.Context(), registryclient.Deletion{Subject: subject, Permanent: true})
	return fmt.Sprint(versions), err
}

func (n sharedNode) level(t *testing.T, subject string) (string, error) {
	return n.registry.Compatibility(t.Context(), subject)
}

func (n sharedNode) createGroup(t *testing.T, name string) {
	stopOnError(t, n.Admin.AlterConsumerGroupOffsets(testwait.Context(t), name, client.Offsets{inputPartition: client.At(1)}))
	n.awaitState(t, name, sharedNode.groupState, "input-0:1")
}

func (n sharedNode) createShareGroup(t *testing.T, name string) {
	testwait.NoError(t, "the share group", func() error {
		return groupadmin.AlterShareOffsets(t.Context(), n.Conn, name, map[client.TopicPartition]int64{inputPartition: 1})
	})
	n.awaitState(t, name, sharedNode.groupState, "input-0:1")
}

func (n sharedNode) groupState(t *testing.T, name string) (string, error) {
	store, err := groupadmin.OffsetStoreOf(t.Context(), n.Admin, n.Conn, name)
	if err != nil {
		return "", err
	}
	offsets, err := store.List(t.Context())
	maps.DeleteFunc(offsets, func(_ client.TopicPartition, o client.OffsetAndMetadata) bool { return o.Offset < 0 })
	if len(offsets) == 0 {
		return "no offsets", err
	}
	return fmt.Sprintf("%s:%d", inputPartition, offsets[inputPartition].Offset), err
}

func (n sharedNode) createUser(t *testing.T, name string) {
	for _, mechanism := range []string{"SCRAM-SHA-256", "SCRAM-SHA-512"} {
		stopOnError(t, n.Admin.AlterUserSCRAMCredentials(testwait.Context(t), client.SetSCRAMPassword(name, client.SCRAMCredential{Mechanism: mechanism, Iterations: 4096}, "old")))
	}
	n.awaitState(t, name, sharedNode.userState, "[4096 4096]")
}

// userState has the iterations of each credential, which tell a new one from an old one.
func (n sharedNode) userState(t *testing.T, name string) (string, error) {
	users, err := n.Admin.DescribeUserSCRAMCredentials(t.Context(), name)
	var iterations []int32
	for _, u := range users {
		for _, c := range u.Credentials {
			iterations = append(iterations, c.Iterations)
		}
	}
	return fmt.Sprint(iterations), err
}

func (n sharedNode) createACL(t *testing.T, name string) {
	stopOnError(t, n.Admin.CreateACLs(testwait.Context(t), client.ACL{ResourceType: "TOPIC", ResourceName: inputPartition.Topic, PatternType: "LITERAL",
		Principal: "User:" + name, Host: "*", Operation: "READ", Permission: "ALLOW"}))
	n.awaitState(t, name, sharedNode.operations, "[READ]")
}

// operations lists what the ACLs of a user allow.
func (n sharedNode) operations(t *testing.T, name string) (string, error) {
	acls, err := n.Admin.DescribeACLs(t.Context(), client.ACLFilter{Principal: new("User:" + name)})
	var operations []string
	for _, a := range acls {
		operations = append(operations, a.Operation)
	}
	slices.Sort(operations)
	return fmt.Sprint(operations), err
}
