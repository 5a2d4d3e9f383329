package manual

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"

	"barnabas/test/kit"
)

// loseTail creates orders on brokers 2 and 3, and stops both. Only broker 2 has the last two records.
func (d *drill) loseTail(c *kit.Cluster) {
	d.create(c.Node(2), "orders", "2:3")
	d.produce(c.Node(2), "orders", "both")
	d.stop(c.Node(3))
	d.awaitISR(c.Node(2), "orders", 2)
	d.produce(c.Node(2), "orders", "tail-1", "tail-2")
	d.stop(c.Node(2))
}

func restoreTruncatedRecords(d *drill) {
	c := d.cluster(kit.ClusterOptions{Controllers: 1, Brokers: 2})
	ahead := c.Node(2)
	behind := c.Node(3)
	d.loseTail(c)
	d.start(behind)

	d.read("disks.md#when-the-last-leader-may-have-lost-records")
	d.find(d.doctor(behind, "Partitions without a leader"), "broker 2 is down")
	d.run(behind, "leader-election")
	d.produce(behind, "orders", "since")
	d.start(ahead)
	d.awaitISR(behind, "orders", 2, 3)
	d.expectRecords(behind, "orders", "both", "since")

	d.read("truncated-records.md#restore-the-records")
	d.doctor(ahead, "Node 2: Bytes of committed records that were truncated")
	d.run(ahead, "cp ")
	d.sh(ahead, "rm /var/lib/barnabas/*.cut") // as the broker does in time
	d.find(d.run(ahead, "dump-log"), `(?s)payload: tail-1.*payload: tail-2`)
	d.run(ahead, "restore-records")
	d.expectRecords(behind, "orders", "both", "since", "tail-1", "tail-2")
}

// The directory with the only complete replica is left out of a start, and returns after further writes.
func putStrayBack(d *drill) {
	spare := filepath.Join(d.dir, "spare")
	c := d.cluster(kit.ClusterOptions{Controllers: 1, Brokers: 2, NodeProperties: map[int32][]string{2: {
		"metadata.log.dir=" + filepath.Join(d.dir, "metadata"), "log.dirs=" + filepath.Join(d.dir, "node-2", "data") + "," + spare}}})
	holder := c.Node(2)
	other := c.Node(3)
	d.loseTail(c)
	absent := spare
	present := holder.DataDir()
	if _, err := os.Stat(filepath.Join(present, "orders-0")); err == nil {
		absent, present = present, absent
	}
	holder.ServerArgs = []string{"--override", "log.dirs=" + present}
	d.start(holder, other)
	d.awaitISR(other, "orders", 2, 3)
	d.produce(other, "orders", "since")

	d.read("disks.md#a-replica-in-two-log-directories")
	d.stop(holder)
	holder.ServerArgs = nil
	d.configure(holder, "barnabas.admin.listener="+holder.Admin)
	out, err := d.try(holder, "barnabas server server.properties")
	var exit *exec.ExitError
	if !errors.As(err, &exit) || !exit.Exited() { // A broker that starts is killed at the limit.
		d.t.Fatalf("the broker does not refuse to start:\n%s", out)
	}
	d.find(out, "barnabas storage set-aside --config FILE --duplicates --execute")
	d.run(holder, "--duplicates")
	d.start(holder)
	d.awaitISR(other, "orders", 2, 3)
	d.expectRecords(other, "orders", "both", "since")

	d.read("disks.md#missing-and-stray-replicas")
	finding := d.doctor(holder, "Node 2: Partitions with a stray directory")
	stray := d.find(d.sh(holder, "ls -d "+absent+"/orders-0.*-stray"), `\S+`)
	d.find(d.run(holder, "dump-log", "DIRECTORY", stray), "lastOffset: 2 ")
	d.find(d.sh(holder, d.find(finding, `barnabas dump-log \S+ \S+`), "DIRECTORY", d.find(finding, ` in (\S+-stray)`)), "lastOffset: 2 ")

	d.read("disks.md#put-a-stray-back")
	d.stop(holder, other)
	d.run(holder, "put-back", "/var/lib/barnabas/orders-0.0123456789abcdef0123456789abcdef-stray", stray)
	d.run(other, "set-aside")
	d.start(holder)
	d.start(other)
	d.awaitISR(holder, "orders", 2, 3)
	d.awaitOutput(holder, d.take("get-offsets"), "orders:0:3\n")
	d.expectRecords(other, "orders", "both", "tail-1", "tail-2")

	d.read("truncated-records.md#restore-the-records-of-a-stray-directory")
	d.run(other, "restore-records")
	d.expectRecords(other, "orders", "both", "tail-1", "tail-2", "both", "since")
}

// On the last leader, partition 1 of two topics is restored under the name of partition 0.
func resolveConflictingLogs(d *drill) {
	c := d.cluster(kit.ClusterOptions{Controllers: 1, Brokers: 2})
	wrong := c.Node(2)
	right := c.Node(3)
	for _, topic := range []string{"orders", "clicks"} {
		d.create(wrong, topic, "2:3,2:3")
		d.produce(wrong, topic, "right-1", "right-2")
		cl := d.client(wrong)
		for _, value := range []string{"wrong-1", "wrong-2", "wrong-3"} {
			d.send(cl, topic, 1, value)
		}
		cl.Close()
	}
	d.stop(right, wrong)
	d.sh(wrong, "cd /var/lib/barnabas; for t in orders clicks; do rm -r $t-0; cp -a $t-1 $t-0; done")
	d.start(wrong, right)

	d.read("troubleshooting.md#the-logs-of-a-partition-contradict-each-other")
	const conflict = "waits for an operator.*barnabas storage set-aside"
	d.awaitOutput(right, d.take("topics why"), conflict)
	finding := d.doctor(right, `Partitions whose leader does not serve them.*: 2\.`)
	d.find(d.sh(right, d.find(finding, `(barnabas topics why .*?) names`), "TOPIC", "clicks"), conflict)
	d.find(d.run(wrong, "dump-log", "FILE", "'"+wrong.DataDir()+"/orders-0/*.log'"), "payload: wrong-1")
	d.stop(wrong)
	d.run(wrong, "set-aside")
	d.start(wrong)
	d.awaitISR(right, "orders", 2, 3)
	d.expectRecords(right, "orders", "right-1", "right-2")

	d.sh(right, d.find(finding, `barnabas configs .*?=true`), "TOPIC", "clicks")
	d.produce(right, "clicks", "served")
}

// On a follower, partition 1 is restored under the name of partition 0. Both have the same offsets and epochs.
func resolveConflictingFollower(d *drill) {
	c := d.cluster(kit.ClusterOptions{Controllers: 1, Brokers: 2})
	leader := c.Node(2)
	wrong := c.Node(3)
	d.create(leader, "orders", "2:3,2:3")
	d.produce(leader, "orders", "right")
	cl := d.client(leader)
	d.send(cl, "orders", 1, "wrong")
	cl.Close()
	d.stop(wrong)
	d.sh(wrong, "cd /var/lib/barnabas; rm -r orders-0; cp -a orders-1 orders-0")
	d.must(wrong.Launch())

	d.read("troubleshooting.md#the-logs-of-a-partition-contradict-each-other")
	d.awaitOutput(wrong, "cat server.log", "leader=2 partition=orders-0 .*contradict each other.*barnabas storage set-aside")
	d.find(d.run(leader, "topics why"), "orders-0 on node 2")
	d.produce(leader, "orders", "since")
	d.stop(wrong)
	d.run(wrong, "set-aside")
	d.start(wrong)
	d.awaitISR(leader, "orders", 2, 3)
	d.sh(leader, "cmp /var/lib/barnabas/orders-0/*.log "+wrong.DataDir()+"/orders-0/*.log")
	d.find(d.run(wrong, "dump-log", "FILE", "'"+wrong.DataDir()+"/orders-0.*-stray/*.log'"), "payload: wrong")
}

func rewriteMetaProperties(d *drill) {
	n := d.cluster(kit.ClusterOptions{Combined: 1}).Node(1)
	d.create(n, "orders", "1")
	d.produce(n, "orders", "kept")
	d.must(n.Kill())
	lost := d.file(n.DataDir(), "meta.properties")
	d.sh(n, "rm /var/lib/barnabas/meta.properties")

	d.read("damaged-files.md#a-lost-metaproperties")
	dump := d.run(n, "dump-log", "FILE", "'"+n.DataDir()+"/__cluster_metadata-0/*.log'")
	id := d.find(dump, `(?s:.*)REGISTER_BROKER_RECORD.*"logDirs":\["([^"]+)"`)
	d.find(lost, "directory.id="+id)
	text := "version=1\ncluster.id=" + kit.ClusterID + "\nnode.id=1\ndirectory.id=" + id + "\n"
	d.must(os.WriteFile(filepath.Join(n.DataDir(), "meta.properties"), []byte(text), 0o644))
	d.start(n)
	d.expectRecords(n, "orders", "kept")
}
