package compat

import (
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"testing"

	"barnabas/test/kit"
)

// What a scenario needs of a client.
const (
	needStatic      = "static members"
	needPattern     = "patterns of topics"
	needCooperative = "cooperative rebalances"
	needPause       = "pause"
	needSeek        = "seek"
	needAsync       = "asynchronous commits"
	needNoReset     = "no reset policy"

	needTransactions = "transactions"
	needGeneration   = "offsets of a transaction that name the member"
)

// groupClient is a client library as a member of groups.
type groupClient struct {
	name    string
	command []string
	// cannot says, of what scenarios need, what the library does not have, and why.
	cannot map[string]string
	modern bool // it uses the consumer protocol
	epochs bool // it takes a new epoch with each transaction (version 2)
	// newcomer: where it cannot reach the coordinator it forgets who it was, and joins as a
	// new member, which waits until the session of the old one is over.
	newcomer bool
	idle     *idleMembers
}

// groupClients lists the libraries.
func groupClients(t *testing.T, apache *kit.Apache, python string) []groupClient {
	member := memberProgram(t)
	java := []string{"java", "-Xmx128m", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dlog4j2.level=OFF", "-cp", javaMember(t, apache) + ":" + apache.ClassPath(), "Member"}
	librdkafka := []string{python, "python/member_confluent.py"}
	consumer := func(command []string) []string { return append(slices.Clone(command), "consumer") }
	clients := []groupClient{
		{name: "java", command: java, epochs: true},
		{name: "java-consumer", command: consumer(java), modern: true, epochs: true},
		{name: "franz-go-consumer", command: []string{member, "franz-go", "consumer"}, modern: true, epochs: true},
		{name: "librdkafka", command: librdkafka},
		{name: "librdkafka-consumer", command: consumer(librdkafka), modern: true},
		{name: "franz-go", command: []string{member, "franz-go"}, epochs: true},
		{name: "sarama", command: []string{member, "sarama"}, cannot: map[string]string{
			needPattern:     "Consume takes names",
			needCooperative: "it has only eager strategies",
			needSeek:        "a session can only be set back before it is marked",
			needAsync:       "Commit answers nothing",
			needNoReset:     "Consumer.Offsets.Initial is oldest or newest",
		}},
		{name: "kafka-go", command: []string{member, "kafka-go"}, newcomer: true, cannot: map[string]string{
			needStatic:      "it has no group.instance.id",
			needPattern:     "GroupTopics takes names",
			needCooperative: "it has only eager balancers",
			needPause:       "reading is the program's affair",
			needSeek:        "reading is the program's affair",
			needAsync:       "CommitOffsets waits",
			needNoReset:     "StartOffset is the first or the last",

			needTransactions: "its Writer has no transactional id",
		}},
		{name: "kafkajs", command: []string{"node", "node/member.js"}, newcomer: true, cannot: map[string]string{
			needStatic:      "it has no group.instance.id",
			needPattern:     "it looks for them once, when it subscribes",
			needCooperative: "it has only eager assigners",
			needNoReset:     "fromBeginning is true or false",
			needGeneration:  "sendOffsets names the group alone",
		}},
		{name: "kafka-python", command: []string{python, "python/member_kafka_python.py"}},
	}
	for i := range clients {
		clients[i].idle = &idleMembers{}
	}
	return clients
}

// javaMember compiles the member in Java and returns its folder.
func javaMember(t *testing.T, apache *kit.Apache) string {
	t.Helper()
	dir := t.TempDir()
	source, err := filepath.Abs("java/Member.java")
	if err != nil {
		t.Fatal(err)
	}
	cmd := exec.Command("javac", "-nowarn", "-cp", apache.ClassPath(), "-d", dir, source)
	cmd.Env = append(os.Environ(), "JAVA_TOOL_OPTIONS=")
	if out, err := cmd.CombinedOutput(); err != nil {
		t.Fatalf("compile the member: %v\n%s", err, out)
	}
	return dir
}
