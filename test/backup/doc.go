// Package backup is a restore drill with real processes. It uses the backup only through the commands of the binary.
//
// These applications run on a cluster while its nodes and "barnabas backup" are killed:
//
//   - a plain producer, and a plain consumer group that copies its topic
//   - the wordcount example on that topic: exactly-once Streams with a repartition topic and a store
//   - two transactional producers that abort some transactions; one keeps them open across rounds
//   - a plain and an exactly-once Connect worker, each with a file source
//   - a producer that registers its schemas
//
// Then all processes are killed and all disks deleted. The newest restore point and some earlier ones are
// restored into new clusters, and each is compared with what the clients were told. The applications
// continue on the newest, and must reach exact results.
//
//	go test .                            one node, a directory and a short interval; asserts no duration
//	go test -v -run Drill . -long        three nodes, MinIO, default settings and 20 kills; checks the window of loss
//	go test -v -run Drill . -long -apache   the same with Apache Kafka as the source
//
// TestCopiersAreExactAtEachPoint restores exactly-once copiers on librdkafka and on Java to each of 30 points:
//
//	go test -v -run Copiers . -long                                   25 transactions a second
//	go test -v -run Copiers . -long -rate 200 -libraries librdkafka   as many as the machine allows
//
// Two tests run "barnabas standby". In the first, the nodes of both clusters, the backup and the follower are
// killed, and the promoted standby must equal a restore. The seed decides whether the promotion has the follower, the
// store or both. The old cluster then returns, and "cluster lost-records" must save exactly what the standby lacks.
// Without -long it has one node on each side, and no store. The second watches the standby's disk for twenty retention periods.
//
//	go test -v -run PromotionAfterADisaster . -long
//	go test -v -run StandbyDisk . -long
//
// TestPlannedMove moves all of these applications from Apache Kafka to a standby, in the order of
// docs/operate/standby.md. Without -long it has one node on each side, and asserts no duration:
//
//	go test -v -run PlannedMove . -long   three nodes, two sizes of the data, and a pause of at most 30 seconds
//
// The move and the disaster with a standby have further clients:
//
//   - a group with auto.offset.reset=latest, which has never committed one of its partitions
//   - a reader that stores its offsets and their leader epochs outside Kafka
//   - idempotent producers that are not restarted, beside new ones
//   - in the move, a producer that writes every 15 seconds. The long form stops it first, and in a third move forgets it.
//
// -seed repeats the faults, but not their timing. -keep DIR leaves the logs and the store.
//
// Files:
//
//	drill_test.go         the tests, and the steps of a drill
//	restore_test.go       lists and restores the points
//	window_test.go        the window of loss
//	site_test.go          a cluster, and the applications that are processes
//	load_test.go          the producers and the consumer group
//	ledger_test.go        what they sent, and what was acknowledged
//	snapshot_test.go      reads the records and positions of a cluster
//	check_test.go         compares a snapshot with the ledger and with itself
//	tampering_test.go     damaged snapshots, which the checks must reject
//	copiers_test.go       the copiers, whose programs are in testdata
//	copiers_audit_test.go compares their input, output and offsets
//	standby_drill_test.go   the disaster drill with a standby
//	standby_compare_test.go compares a promoted cluster with a restored one
//	standby_disk_test.go    the standby's disk, and the follower's memory, state and requests
//	move_test.go          a planned move to a standby
//	move_check_test.go    compares the two clusters of a move
//	logins_test.go        the users of a move that are no super users
//	slow_producer_test.go     the producer that writes every 15 seconds
//	lasting_producers_test.go the producers that keep their ids
//	latest_group_test.go      the group with auto.offset.reset=latest
//	epoch_reader_test.go      the reader that stores leader epochs
//	lost_records_test.go      compares the saved records with the old cluster
package backup
