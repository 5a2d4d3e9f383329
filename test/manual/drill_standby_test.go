package manual

import (
	"fmt"
	"regexp"
	"strings"

	"barnabas/test/kit"
)

// anyPort keeps the services of parallel drills apart.
const anyPort = " --override listeners=http://127.0.0.1:0"

// sameAtSource is in the result of each planned promotion without a loss.
const sameAtSource = "the same records and committed offsets as the promoted topics"

// startAuthorizing starts a node with an authorizer, for which the drill is a super user.
func (d *drill) startAuthorizing() *kit.Node {
	return d.cluster(kit.ClusterOptions{Combined: 1, Properties: []string{
		"authorizer.class.name=org.apache.kafka.metadata.authorizer.StandardAuthorizer", "super.users=User:ANONYMOUS"}}).Node(1)
}

// startEmptyCluster starts a cluster of one node on a new host.
func (d *drill) startEmptyCluster(like *kit.Node) *kit.Node {
	n := d.newHost(like, 1)
	d.configure(n, "controller.quorum.bootstrap.servers="+n.ControllerAddress())
	d.formatAndStart(n, d.lastHostsClusterID())
	return n
}

func (d *drill) lastHostsClusterID() string { return fmt.Sprintf("host%017dA", len(d.nodes)) }

func (d *drill) formatAndStart(n *kit.Node, clusterID string) {
	d.sh(n, "barnabas storage format --config server.properties --standalone --cluster-id "+clusterID)
	d.start(n)
}

// indentation is that of a block in a list, which a reader of the rendered page does not copy.
var indentation = regexp.MustCompile(`(?m)^ +`)

// write saves a block of the section as a file.
func (d *drill) write(on *kit.Node, file, part string, fill ...string) {
	d.t.Helper()
	d.sh(on, "cat >"+file+" <<'END'\n"+indentation.ReplaceAllString(d.take(part), "")+"\nEND", fill...)
}

// startStandby runs a backup on the source's host, and a follower on the standby's.
func (d *drill) startStandby(source, standby *kit.Node) (stopBackup, stopFollower func()) {
	store := "file://" + source.Dir + "/store"
	d.read("backup.md#set-it-up")
	d.sh(source, "mkdir store")
	d.write(source, "backup.properties", "store=", "s3://bucket/prefix", store)
	stopBackup = d.background(source, "barnabas backup", "backup.properties", "backup.properties --override interval.ms=100"+anyPort)

	d.read("standby.md#set-it-up")
	d.write(standby, "standby.properties", "store=", "s3://bucket/prefix", store, "standby:9092", standby.Address())
	stopFollower = d.background(standby, "barnabas standby", "standby.properties", "standby.properties"+anyPort)
	return stopBackup, stopFollower
}

// awaitStandby waits until the follower has caught up, and a promotion would give a topic so many records.
func (d *drill) awaitStandby(standby *kit.Node, topic string, records int) {
	d.t.Helper()
	d.awaitOutput(standby, "barnabas cluster promote --bootstrap-server localhost:9092 --from standby.properties --source-lost",
		fmt.Sprintf(`(?m)^%s\s.*up to %d records?, offset margin \d+\s*$(?s:.*)The follower is \S+ behind`, topic, records))
}

func (d *drill) commitOffset(on *kit.Node, topic string, offset int) {
	d.t.Helper()
	d.sh(on, fmt.Sprintf("barnabas consumer-groups --bootstrap-server localhost:9092 --group readers --topic %s --reset-offsets --to-offset %d --execute", topic, offset))
}

func (d *drill) expectOffset(on *kit.Node, topic string, offset int) {
	d.t.Helper()
	d.find(d.sh(on, "barnabas consumer-groups --bootstrap-server localhost:9092 --describe --group readers"), fmt.Sprintf(`readers\s+%s\s+0\s+%d\s`, topic, offset))
}

func promoteAndGoBack(d *drill) {
	old := d.startAuthorizing()
	d.create(old, "orders", "1")
	d.produce(old, "orders", "first")
	d.commitOffset(old, "orders", 1)
	d.produce(old, "orders", "second")
	standby := d.startEmptyCluster(old)
	confirmStandby := " --confirm-cluster " + d.lastHostsClusterID()
	stopBackup, stopFollower := d.startStandby(old, standby)
	d.awaitStandby(standby, "orders", 2)

	d.read("standby.md#run-a-drill")
	d.expectRecords(standby, "orders", "first", "second")
	d.find(d.run(standby, "verify-standby", "standby:9092", standby.Address()), `(?m)^readers\s(?s:.*)Nothing was changed`)
	trial := d.startEmptyCluster(old)
	d.sh(trial, "cp "+standby.Dir+"/standby.properties .")
	stopTrial := d.background(trial, "barnabas standby", "drill:9092", trial.Address()+anyPort)
	d.awaitStandby(trial, "orders", 2)
	d.find(d.run(trial, "--confirm-cluster", "drill:9092", trial.Address(), "CLUSTER-ID", d.lastHostsClusterID()), `(?m)^readers\s`)
	d.produce(trial, "orders", "trial")
	d.expectRecords(trial, "orders", "first", "second", "trial")
	stopTrial()
	d.stop(trial)

	d.produce(old, "orders", "third")
	d.awaitStandby(standby, "orders", 3)
	stopBackup()
	d.produce(old, "orders", "unsaved")
	d.must(old.Kill())

	d.read("standby.md#after-a-disaster")
	d.find(d.run(standby, "cluster promote", "standby:9092", standby.Address()), `The window of loss begins at(?s:.*)Nothing was changed`)
	d.sh(standby, d.take("cluster promote")+" --execute"+confirmStandby, "standby:9092", standby.Address())
	d.expectOffset(standby, "orders", 1)
	d.produce(standby, "orders", "fourth")
	stopFollower()

	d.read("standby.md#the-records-that-only-the-old-cluster-has")
	d.start(old)
	d.run(standby, "cluster lost-records", "standby:9092", standby.Address(), "source:9092", old.Address())
	d.run(standby, "barnabas produce", "standby:9092", standby.Address())

	// The way back has no command of its own.
	d.loseDisk(old)
	d.formatAndStart(old, "newnewnewnewnewnewnewA")
	d.startStandby(standby, old)
	d.awaitStandby(old, "orders", 5)
	d.switchAsPlanned(standby, old)
	d.expectOffset(old, "orders", 1)
	d.produce(old, "orders", "fifth")
	d.expectRecords(old, "orders", "first", "second", "third", "fourth", "unsaved", "fifth")
}

func (d *drill) switchAsPlanned(source, standby *kit.Node) {
	d.read("standby.md#a-planned-switch")
	addresses := []string{"standby:9092", standby.Address(), "source:9092", source.Address()}
	d.find(d.run(standby, "cluster promote", addresses...), "Nothing was changed")
	d.find(d.sh(standby, d.take("cluster promote")+" --execute --writers-stopped --idle-time 3s", addresses...), sameAtSource)
	const listACLs = "barnabas acls --bootstrap-server localhost:9092 --list"
	d.find(d.sh(source, listACLs), "operation=WRITE, permissionType=DENY")
	if acls := d.sh(standby, listACLs); strings.Contains(acls, "DENY") {
		d.t.Errorf("the promoted cluster denies writes too:\n%s", acls)
	}
}

func promoteTopics(d *drill) {
	source := d.startAuthorizing()
	for _, topic := range []string{"invoices", "orders", "payments"} {
		d.create(source, topic, "1")
		d.produce(source, topic, "first")
	}
	d.commitOffset(source, "invoices", 1)
	standby := d.startEmptyCluster(source)
	d.startStandby(source, standby)
	d.awaitStandby(standby, "payments", 1)
	addresses := []string{"standby:9092", standby.Address(), "source:9092", source.Address()}

	d.read("standby.md#promote-chosen-topics")
	d.find(d.sh(standby, d.take("cluster promote")+" --idle-time 3s", addresses...), sameAtSource)
	d.expectOffset(standby, "invoices", 1)
	d.produce(standby, "invoices", "second")
	d.expectRecords(standby, "invoices", "first", "second")

	d.read("standby.md#deleted-topics")
	d.sh(source, "barnabas topics --bootstrap-server localhost:9092 --delete --topic payments")
	d.awaitOutput(standby, "barnabas cluster promote --bootstrap-server localhost:9092 --from standby.properties --source-lost", "the standby still has them: payments")
	d.run(standby, "cluster promote", addresses...)
	d.expectRecords(standby, "payments", "first")

	// The follower still adds topics.
	d.create(source, "returns", "1")
	d.produce(source, "returns", "first")
	d.awaitStandby(standby, "returns", 1)
}
