// Package oracle sends the same requests to Apache Kafka and to Barnabas and
// compares the answers, field by field, as text.
//
// A sequence is a Go function on a Session: it opens connections, sends
// requests, and may use what came back in later requests. It runs once against
// each server. Each writes a transcript, in which ids, times, ports and other
// things that differ from run to run carry names ("<id 1>", "<now>"), so equal
// behaviour gives equal transcripts. Where we answer otherwise on purpose, the
// line stands in known_differences.txt with both answers and the reason; an
// entry that no longer differs is an error too.
//
//	session.go          connections, requests, answers
//	transcript.go       answers as lines, with names for what varies
//	batches.go          record sets as lines
//	helpers.go          hand-made batches
//	wait.go             the waits of a sequence
//	mutate.go           batches with something wrong
//	codecs.go           compression
//	transactions.go     clients of the transaction coordinator, and what it logs
//	requests.go         requests that sequences have in common
//	known.go            known_differences.txt
//	oracle_test.go      starts both servers, runs all sequences, compares
//	sequences_test.go   the list of sequences
//	seq_*_test.go       the sequences, by subject
//	streams_app_test.go  the members of a streams group that sequences play, and their recording
//	share_clients_test.go  share groups and their members, for the sequences of share sessions
//	played_brokers_test.go  brokers that a sequence plays on the controller listener
//	share_player_test.go  the commands of the scripts that seq_share_delivery_test.go plays
//	migration_test.go   what each group.consumer.migration.policy allows
//	txn_levels_test.go  transactional ids with few epochs left, and lower levels of transaction.version
//
// A sequence that differs gets a second try, since a machine under load makes a server
// late. That also hides, most of the time, one whose answers depend on chance, such as
// the hash of an id that the server made up. So try a new one often and without it:
//
//	go test -timeout 1h -count 20 -run TestAnswersEqualApaches/NAME . -strict
//
// Folders are compared, and handed from one server to the other and back:
//
//	golden_test.go      folders that Apache wrote; older releases: releases_test.go
//	swap_test.go        a folder of ours, after a stop and a kill; deletion_test.go: with deletions
//	exchange_test.go    members and producers go on while the servers exchange folders
//	sharegroups_exchange_test.go  the same for a share group; share.version 0
//	bytes_test.go       the same operations, the same files to the byte
//	compaction_*test.go what both make of one folder, of half-done swaps, of committed offsets
//	mixed_*_test.go     coordinators and live groups move between the servers of one cluster
//	dirs_test.go        where the metadata log says that partitions lie
//
// What Apache's tools print is compared in two ways: side by side against one
// Apache Kafka, and our tools against our node with samples that were taken of
// Apache's (testdata/samples; treatment.txt there lists what can't be equal).
//
//	tools_test.go           both tools, one Apache Kafka
//	console_test.go         line formats and deserializers of both console tools
//	hanging_test.go         both kafka-transactions, and transactions that hang in our node
//	samples.go              reading samples, and naming what varies in them
//	samples_test.go         scenes: nodes on which samples are played
//	samples_*_test.go       what single scenes need
//
// short_commands_test.go runs the tests of the short commands against Apache Kafka.
// acls_test.go checks the recordings of the authorization matrix and of the acls tool.
// streams_test.go checks the recordings of Kafka Streams that package streams replays,
// and avro_test.go the results of Apache Avro that package schemas replays.
package oracle
