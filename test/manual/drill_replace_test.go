package manual

import (
	"regexp"
	"strings"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// threeNodes starts the cluster of docs/operate/cluster.md, with a record in orders.
func (d *drill) threeNodes() *kit.Cluster {
	c := d.cluster(kit.ClusterOptions{Combined: 3, Properties: []string{"default.replication.factor=3", "min.insync.replicas=2"}})
	d.create(c.Node(1), "orders", "3:1:2")
	d.produce(c.Node(1), "orders", "kept")
	return c
}

func (d *drill) directoryID(n *kit.Node) string {
	return d.find(d.file(n.DataDir(), "meta.properties"), `directory\.id=(\S+)`)
}

var doctorProblem = regexp.MustCompile(`(?m)^(WARNING|CRITICAL) `)

// awaitHealthy repeats the section's doctor command until it exits with 0, or complains only about
// the free space of the machine that runs the test.
func (d *drill) awaitHealthy(on *kit.Node) {
	d.t.Helper()
	testwait.NoError(d.t, "a healthy cluster", func() error {
		out, err := d.try(on, d.take("barnabas doctor"))
		if full := strings.Count(out, " is nearly full: "); full > 0 && full == len(doctorProblem.FindAllString(out, -1)) {
			return nil
		}
		return err
	})
}

func replaceLostDisk(d *drill) {
	c := d.threeNodes()
	n := c.Node(3)
	old := d.directoryID(n)
	d.loseDisk(n)
	d.awaitISR(c.Node(1), "orders", 1, 2)

	d.read("replace-node.md")
	d.awaitOutput(n, d.take("barnabas doctor"), "Broker 3 is down")
	d.read("replace-node.md#replace-a-lost-disk")
	d.run(n, "storage format", "$CLUSTER_ID", d.find(d.run(n, "cluster cluster-id"), `Cluster ID: (\S+)`))
	d.start(n)
	d.find(d.run(n, "remove-controller", "$OLD_DIRECTORY_ID", old), `(?m)^3\s+`+regexp.QuoteMeta(old)+`\s.*Follower`)
	d.awaitHealthy(n)
	d.awaitOutput(n, "barnabas metadata-quorum $B describe --status", `CurrentVoters:.*`+regexp.QuoteMeta(d.directoryID(n)))
	d.awaitISR(n, "orders", 1, 2, 3)
	d.sh(n, "grep -a -q kept /var/lib/barnabas/orders-0/*.log")
}

func replaceWithNewID(d *drill) {
	c := d.threeNodes()
	old := c.Node(3)
	n := d.newHost(old, 4)

	d.read("replace-node.md#use-a-new-id")
	d.background(n, "barnabas server", "$CLUSTER_ID", kit.ClusterID)
	d.awaitReady(n)
	d.run(n, "cluster drain")
	d.addController(n)
	d.follow("quorum.md#remove-a-controller", n, "remove-controller", "$DIRECTORY_ID", d.directoryID(old))
	d.awaitVoters(n, 1, 2, 4)
	d.stop(old)
	d.run(n, "cluster drain")
	d.follow("cluster.md#remove-a-broker", n, "cluster unregister $B", "--id 4", "--id 3")
	d.follow("cluster.md#remove-a-broker", n, "cluster unregister $B", "unregister $B --id 4", "unregister-controller $B --id 3")
	d.awaitHealthy(n)
	d.awaitISR(n, "orders", 1, 2, 4)
	d.expectRecords(n, "orders", "kept")
}
