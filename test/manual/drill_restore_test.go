package manual

import (
	"time"

	"barnabas/test/kit"
)

// startBackup runs barnabas backup on a node, into a directory. It returns a function that waits for a
// restore point with so many offsets of orders.
func (d *drill) startBackup(n *kit.Node) (awaitRecords func(count string)) {
	d.sh(n, "mkdir store\nprintf '%s\\n' bootstrap.servers=localhost:9092 store=file://"+n.Dir+"/store interval.ms=100 >backup.properties")
	d.read("backup.md#set-it-up")
	d.background(n, "barnabas backup backup.properties", "backup.properties", "backup.properties --override listeners=http://127.0.0.1:0")
	return func(count string) {
		d.awaitOutput(n, "barnabas cluster restore --bootstrap-server localhost:9092 --from backup.properties --topic orders --as probe || true", "up to "+count+" record")
	}
}

func restoreCluster(d *drill) {
	old := d.cluster(kit.ClusterOptions{Combined: 1}).Node(1)
	d.create(old, "orders", "1")
	d.produce(old, "orders", "first")
	d.sh(old, "barnabas consumer-groups --bootstrap-server localhost:9092 --group readers --topic orders --reset-offsets --to-offset 1 --execute")
	d.produce(old, "orders", "second")
	d.startBackup(old)("2")
	d.loseDisk(old)

	d.read("restore.md#restore-a-cluster")
	n := d.newHost(old, 1)
	d.configure(n, "controller.quorum.bootstrap.servers="+n.ControllerAddress())
	d.sh(n, "cp OLD .\nbarnabas storage format --config server.properties --standalone --cluster-id newnewnewnewnewnewnewA", "OLD", old.Dir+"/backup.properties")
	d.start(n)
	// The last point can be incomplete, because its round saw the node die.
	const mayLack = " || test $? = 2"
	d.find(d.sh(n, d.take("cluster restore")+mayLack, "new:9092", n.Address()), "Nothing was changed")
	d.sh(n, d.take("cluster restore")+" --execute"+mayLack, "new:9092", n.Address())
	d.find(d.run(n, "get-offsets", "new:9092", n.Address()), `readers\s+orders\s+0\s+1\s`)
	d.expectRecords(n, "orders", "first", "second")
}

func restoreTopic(d *drill) {
	n := d.cluster(kit.ClusterOptions{Combined: 1}).Node(1)
	d.create(n, "orders", "1")
	d.produce(n, "orders", "good")
	awaitRecords := d.startBackup(n)
	awaitRecords("1")
	before := time.Now().UTC().Format(time.RFC3339Nano)
	d.produce(n, "orders", "bad")
	awaitRecords("2")

	d.sh(n, "barnabas topics --bootstrap-server localhost:9092 --delete --topic orders")
	d.read("restore.md#restore-a-deleted-topic")
	d.run(n, "cluster restore")
	d.expectRecords(n, "orders", "good", "bad")

	d.read("restore.md#go-back-to-before-bad-records")
	d.run(n, "--as orders-good", "2027-01-02T08:00:00Z", before)
	d.produce(n, "orders-good", "new")
	d.expectRecords(n, "orders-good", "good", "new")
	d.run(n, "--delete", "2027-01-02T08:00:00Z", before)
	d.produce(n, "orders", "new")
	d.expectRecords(n, "orders", "good", "new")
}

func restoreGroup(d *drill) {
	n := d.cluster(kit.ClusterOptions{Combined: 1}).Node(1)
	d.create(n, "orders", "1")
	d.produce(n, "orders", "first")
	d.commitOffset(n, "orders", 1)
	d.produce(n, "orders", "second")
	d.startBackup(n)("2")
	before := time.Now().UTC().Format(time.RFC3339Nano)
	d.commitOffset(n, "orders", 2)

	d.read("restore.md#restore-a-group")
	d.sh(n, d.take("--group")+" --execute", "billing", "readers", "20m", before)
	d.expectOffset(n, "orders", 1)
}
