// Package doctor examines a cluster from where it runs, and says what is unhealthy and what to
// do about it. It changes nothing. It uses ordinary Kafka requests, so it works with any KRaft
// cluster; only damage and strays need the admin listeners of Barnabas nodes.
//
// Questions about the whole cluster go to a bootstrap address, never to an advertised one, so
// the report is complete even if every advertised address is wrong. A check that cannot run
// says so in a finding. A finding guesses no cause where a fault is known. Texts in a report can come
// from the cluster, and are not escaped.
//
// Files:
//
//	doctor.go        Run and the order of its checks
//	report.go        findings, their subjects and the verdict
//	route.go         requests to one address
//	dial.go          why a connection fails, and which protocol an address speaks
//	listeners.go     advertised addresses, and who responds there
//	quorum.go        the metadata quorum
//	lost_quorum.go   a quorum without an active controller
//	split_quorum.go  separate quorums with one cluster id
//	voter_addresses.go  the voters' advertised and stored addresses
//	partitions.go    brokers, partitions, log directories and balance
//	condition.go     the condition of one partition
//	recovering.go    leaders that wait for a comparison of logs
//	cut_off.go       brokers that are cut off from the other brokers
//	cut_off_suspects.go  which brokers the ISRs point to
//	log_ends.go      the log end offsets of replicas
//	share.go         the topic that holds the state of share groups
//	tiered.go        topics with tiered storage
//	held.go          topics that a restore or a standby holds
//	moves.go         reassignments and throttles
//	settings.go      protections of records that are not in force
//	transactions.go  hanging transactions
//	metrics.go       damage and certificates, from the admin listeners
//	visibility.go    metrics about topics that the user may not describe
//	known_faults.go  the faults of brokers and replicas that rule out a guess
//	hung.go          brokers whose disk hangs
//	strays.go        stray directories among those metrics
//	damage.go        damaged partitions among those metrics
//	checklist.go     notes on the points of the production checklist
//	syncing.go       clusters that sync only a part of their writes
//	racks.go         racks whose failure would stop writes
//	backup.go        the problems that the backup and the standby report
package doctor
