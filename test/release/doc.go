// Package release checks that this tree keeps what the last release (commit 9564dad)
// offers to its users. The baselines in testdata were recorded from that release, so
// the tests need neither its source nor the git history.
//
//	goapi_test.go     exported names of the public Go packages, compared by apidiff
//	surface_test.go   commands, flags, configuration keys, routes, metrics, request versions
//	datadir_test.go   data directories that the release wrote, after a stop and after a kill
//	workload_test.go  writes those directories
//	content_test.go   describes everything that clients can read of a node
//
// Additions pass. A removal or a change fails. To record the baselines of a release:
//
//	mkdir /tmp/release && git -C ../.. archive COMMIT | tar -x -C /tmp/release
//	go test . -record /tmp/release
package release
