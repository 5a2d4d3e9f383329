// Package release checks that this tree keeps what each release offers to its users. The baselines
// in testdata/RELEASE were recorded from the source and the binary of that release, so without
// -long the tests need neither those nor the git history.
//
//	releases_test.go         the list of releases and their commits; their source and binaries
//
// Interfaces:
//
//	goapi_test.go            the public Go packages and their exported names, compared by apidiff
//	engine_test.go           programs that use Consumer.Engine as a release allowed
//	surface_test.go          a node's commands, flags, configuration keys, routes, metrics, request versions
//	short_commands_test.go   aliases, exit codes and JSON fields of the short commands
//	services_test.go         routes and metrics of the registry, the REST proxy, Connect, the console and the backup
//	keys_test.go             configuration keys of those services, of Connect's plugins and of the remote store
//	chart_test.go            the values of the Helm chart
//
// Stored state:
//
//	datadir_test.go          data directories after a stop and after a kill
//	workload_test.go         writes those directories
//	content_test.go          describes everything that clients can read of a node
//	settings_test.go         settings that 0.1 ignored
//	cluster_test.go          three nodes with SCRAM users and ACLs
//	checkpoints_test.go      the checkpoints and the files of truncated records that Apache Kafka lacks
//	committed_batch_test.go  the record of each log's last committed batch
//	tiered_test.go           tiered topics and their remote segments
//	backup_test.go           what cluster backup writes into the same store
//	restore_points_test.go   the journal of barnabas backup; interrupted_restore_test.go resumes restores from it
//	repaired_backup_test.go  a backup in which a lost object was copied again
//	standby_test.go          a standby that is following, and one that is half promoted
//	margins_test.go          the offset margins of an unfinished restore
//	azure_test.go            remote segments and a backup on Azure Blob Storage
//	groups_test.go           a share group (share_group_test.go) and a streams group (streams_group_test.go)
//	registry_test.go         the topic _schemas
//	connect_test.go          Connect's topics, and the commit state of the S3 and Iceberg sinks
//	connectors_test.go       the connectors of that test and their servers; also sinks_test.go,
//	                         mongodb_test.go and rabbitmq_test.go
//	clickhouse_test.go       the plan of a ClickHouse sink whose insert is in doubt
//	profiles_test.go         the profiles of the command line
//	secrets_test.go          the Secrets of the Helm chart; secrets_pod_test.go runs their keeper as in a pod
//	streams_test.go          a Streams state directory and its changelogs
//	state_test.go            what these tests share
//	archive_test.go          archives with extended attributes
//
// Running clusters, with -long:
//
//	rolling_test.go          a rolling upgrade from the last release under load, and the way back
//	retry_test.go            repeats the requests of that load while a node restarts
//	without_tiering_test.go  0.2 is kept away from tiered topics
//	enable_groups_test.go    share groups are enabled after an upgrade from 0.2, and survive going back
//
// Recorded state must not expire with the calendar. Records are therefore dated in the year 2100, and
// the nodes and backups that open the state have no retention (future, timeless and keepAllPoints).
//
// Additions pass. A removal or a change fails. To record a new release, add it to the list in
// releases_test.go and run this on Linux; test/kit installs the connectors' servers:
//
//	go test -timeout 30m . -record RELEASE
package release
