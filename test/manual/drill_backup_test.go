package manual

import (
	"os"
	"path/filepath"

	"barnabas/test/kit"
)

func restoreOnAnotherHost(d *drill) {
	old := d.cluster(kit.ClusterOptions{Combined: 1}).Node(1)
	d.create(old, "orders", "1")
	d.produce(old, "orders", "before")

	d.read("copy-directories.md#back-up")
	d.stop(old)
	d.run(old, "cp -a")
	d.loseDisk(old)

	d.read("recover-quorum.md#restore-a-backup-on-other-hosts")
	n := d.newHost(old, 1)
	d.sh(n, "cp -a /backup/node-1/. /var/lib/barnabas", "/backup", old.Dir+"/backup")
	d.configure(n, "controller.quorum.bootstrap.servers="+n.ControllerAddress())
	d.recoverQuorum(n)
	d.start(n)
	d.produce(n, "orders", "after")
	d.expectRecords(n, "orders", "before", "after")
}

func restoreFromBucket(d *drill) {
	bucket := filepath.Join(d.dir, "bucket")
	d.must(os.Mkdir(bucket, 0o755))
	old := d.cluster(kit.ClusterOptions{Combined: 1, Properties: append(kit.TieredDirectory(bucket, 1), "rsm.config.key.prefix=prod/")}).Node(1)
	d.create(old, "orders", "1", "--config remote.storage.enable=true --config segment.ms=1")
	d.produce(old, "orders", "first", "second")
	d.awaitOutput(old, "barnabas get-offsets --bootstrap-server localhost:9092 --topic orders --time -5", "orders:0:1\n")
	d.loseDisk(old)

	d.read("restore.md#restore-remote-segments")
	n := d.newHost(old, 1)
	d.configure(n, "controller.quorum.bootstrap.servers="+n.ControllerAddress(), d.take("rsm.config.key.prefix"))
	d.sh(n, "cp "+old.Properties()+" old.properties; cp server.properties new.properties\n"+
		"barnabas storage format --config server.properties --standalone --cluster-id newnewnewnewnewnewnewA")
	d.start(n)
	d.find(d.run(n, "cluster restore", "new:9092", n.Address()), "Nothing was changed")
	d.sh(n, d.take("cluster restore")+" --execute", "new:9092", n.Address())
	d.run(n, "verify-remote", "new:9092", n.Address())
	d.expectRecords(n, "orders", "first", "second")
}
