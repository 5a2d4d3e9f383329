// Package compat holds round trips by clients that people use: each writes
// records to our node and reads them back with assigned partitions, and checks
// every one of them.
//
//	go test . -records 100000            all clients, against Barnabas
//	go test . -server apache             the same against Apache Kafka: a check of the checks
//
// Record i goes to partition i modulo 3 with key "key-<i>" and a value of 100
// bytes that is a function of i (see value). A client in another language is a
// program in a folder of its own, started as
//
//	PROGRAM produce|consume BOOTSTRAP TOPIC RECORDS
//
// that ends with exit code 0 only if all was as expected. Whatever a client
// wrote is also read by franz-go, so a client that only writes is checked too.
//
// # Groups
//
// TestGroupScenarios plays stories of consumer groups with seven libraries: who owns
// which partitions in which generation, where members read on, what is committed. A
// scenario is written once. A library is a program that takes commands on standard
// input and writes events to standard output, a JSON object a line (the folders
// member, java, python, node). What a library cannot do is listed with the reason.
//
//	go test . -run TestGroupScenarios -server apache -v
//
// # Transactions
//
// TestTransactionScenarios plays with the same programs: a member reads a topic and writes
// to another, in the transaction that commits its offsets. Some are aborted, take too long,
// or belong to a member that was replaced or is not in its group any more; of each record
// exactly one output is to be seen.
//
// No scenario has the only broker restart under an open transaction, since not all
// libraries live through that, with Apache Kafka neither: kafka-python 3.0.13 waits for ever
// in send_offsets_to_transaction if it is called while the broker is away.
//
// # Default settings
//
// TestDefaultsLoseAndSkipNothing runs one, two and three combined nodes that have only their addresses.
// Java, librdkafka and sarama write with acks=all and read in a group, otherwise with their defaults.
// Partitions are added, each machine's power is cut in turn, and the groups return after two weeks.
// It needs root, mkfs.ext4 and loop devices. The two weeks need a binary with the build tag
// "steppedclock", which the test builds unless KIT_BARNABAS is set.
//
//	go test . -v -run TestDefaults -timeout 30m
//	go test . -v -run 'TestDefaults/nodes=2/power_cuts'
//
// # Share groups
//
// TestJavaShareConsumer runs KafkaShareConsumer with implicit and explicit acknowledgement, renewals,
// record_limit and read_committed.
//
// # Restored logs
//
// TestClientsWaitForARestoreAndReadItsLog has eight libraries read logs with unused offsets, six of
// them billions. With -linger 20s they also face the held topic for that long.
//
// TestAllClientsReadPastTheGapsOfEachRestore restores with the default margin. A program that loads a partition up to its
// end offset must finish, and a reader whose stored offset is inside the margin must get every new record.
//
// TestAllClientsReadAStandby keeps the same readers running on a standby while it follows, loads a partition again,
// and is promoted without its store. The gate runs both tests with the Go clients only.
//
// # Security
//
// TestSecureClients has six libraries log in to one node by each mechanism, with a right and a
// wrong secret. TestSecureNodeShowsNoSecret searches a node's output for planted secrets, and
// TestSecureServicesShowNoSecret that of the HTTP services. TestSecureCommandWritesClientProperties
// gives the files of barnabas secure to Java and librdkafka.
//
// # The manual
//
// TestManualApplications takes the four programs of docs/clients/connect-an-application.md from
// the page, and runs them against barnabas dev, with and without --secure.
//
// # This project's own client
//
// TestClientFace plays scenarios of package client on Apache Kafka, which tells whether
// the client is right, and on this project's server.
//
// # Schema registry and REST proxy
//
// TestSerializersReadEachOther has third-party serializers and the proxy read each other's
// records, TestGeneratedRequestsGetNoServerError runs schemathesis, and
// TestBadInputIsRefusedWithinTheMemoryCap sends bad input and measures memory.
// TestSerializersOfJavaGetWhatTheyNeed replays recorded requests of Confluent's Java serializers.
// TestSerializersCanParsePrintedSchemas gives the registry's texts to Apache Avro, avsc and protoc:
//
//	go test . -run CanParsePrintedSchemas -generated-schemas 200
//
// # franz-go
//
// TestFranzGoOwnTests runs the tests of that client's package kgo against the node; all
// that need no SASL have to pass.
package compat
