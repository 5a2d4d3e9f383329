// Package release checks that this tree keeps what each release (commits 9564dad and e911f70)
// offers to its users. The baselines in testdata/COMMIT were recorded from those releases, so
// without -long the tests need neither their source nor the git history.
//
//	releases_test.go    the list of releases; their source and binaries
//	goapi_test.go       the public Go packages and their exported names, compared by apidiff
//	engine_test.go      programs that use Consumer.Engine as each release allowed
//	surface_test.go     a node's commands, flags, configuration keys, routes, metrics, request versions
//	services_test.go    routes and metrics of the registry, the REST proxy, Connect and the console
//	keys_test.go        configuration keys of those services and of Connect's plugins
//	datadir_test.go     data directories that a release wrote, after a stop and after a kill
//	workload_test.go    writes those directories
//	content_test.go     describes everything that clients can read of a node
//	settings_test.go    settings that the first release ignored
//	cluster_test.go     three nodes with SCRAM users and ACLs
//	registry_test.go    the topic _schemas
//	connect_test.go     Connect's topics, and the commit state of the S3 and Iceberg sinks
//	connectors_test.go  the connectors of that test, and their servers
//	streams_test.go     a Streams state directory and its changelogs
//	rolling_test.go     a rolling upgrade from the last release under load, and the way back
//	retry_test.go       repeats the requests of that load while a node restarts
//	tiered_test.go      the last release is kept away from tiered topics
//	share_groups_test.go  share groups are enabled after an upgrade, and survive going back
//	state_test.go       what the tests of recorded state share
//	archive_test.go     archives with extended attributes
//
// Additions pass. A removal or a change fails. To record a new release, add its commit to the list
// in releases_test.go and run this on Linux; test/kit installs the connectors' servers:
//
//	go test -timeout 30m . -record COMMIT
package release
