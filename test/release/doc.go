// Package release checks what docs/reference/releases.md promises: this tree opens the stored state of every
// release, keeps the interfaces of the last one apart from the intended breaks, and shares a cluster with it.
// The baselines were recorded from the source and the binary of each release, so without -long the tests need
// neither those nor the git history. The test of the chart's Secrets needs root.
//
//	releases_test.go         the list of releases and their commits; their source and binaries
//
// Interfaces of the last release, in testdata/interfaces:
//
//	breaks.txt               the intended breaks; breaks_test.go requires an upgrade step for each
//	goapi_test.go            the public Go packages; goapi_changes_test.go decides which changes users notice
//	surface_test.go          a node's commands, flags, configuration keys, routes, metrics, request versions
//	short_commands_test.go   aliases, exit codes and JSON fields of the short commands
//	services_test.go         routes and metrics of the registry, the REST proxy, Connect, the console, the backup and the standby
//	keys_test.go             configuration keys of those services, of Connect's plugins and of the remote store
//	chart_test.go            the values of the Helm chart
//
// Stored state of every release, in testdata/RELEASE:
//
//	datadir_test.go          data directories after a stop and after a kill
//	workload_test.go         writes those directories
//	content_test.go          describes everything that clients can read of a node
//	settings_test.go         settings that 0.1 ignored
//	enable_groups_test.go    share groups on a cluster that 0.1 or 0.2 formatted
//	cluster_test.go          three nodes with SCRAM users and ACLs
//	checkpoints_test.go      the checkpoints and the files of truncated records that Apache Kafka lacks
//	committed_batch_test.go  the record of each log's last committed batch
//	tiered_test.go           tiered topics and their remote segments
//	backup_test.go           what the cluster backup of 0.3 to 0.5 wrote into the same store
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
// A cluster of two releases, with -long:
//
//	rolling_test.go          a rolling upgrade from the last release under load, and the way back
//	retry_test.go            repeats the requests of that load while a node restarts
//
// Recorded state must not expire with the calendar. Records are therefore dated in the year 2100, and
// the nodes and backups that open the state have no retention (future, timeless and keepAllPoints).
//
// Additions pass. A removal or a change fails, unless it is one of an interface and breaks.txt lists it. To record
// a new release, add it to the list in releases_test.go, remove the entries of breaks.txt, and run this on Linux.
// It replaces the baselines of the interfaces, and test/kit installs the connectors' servers:
//
//	go test -timeout 30m . -record RELEASE
package release
