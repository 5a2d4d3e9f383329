// Package testnode starts the nodes of the project's own unit tests. They are kafkatest's nodes with
// [testrun.NodeSettings], so they have no retention, no scrub and no automatic topic creation unless
// the test asks for them.
//
// The tests of kafkatest itself, the examples, the fault runs and the tests with real processes do not
// use this package, because they must see the defaults that users get.
package testnode

import (
	"strings"
	"testing"

	"barnabas/internal/base/testrun"
	"barnabas/kafkatest"
)

// Start starts a node, as [kafkatest.Start] does.
func Start(t testing.TB, opts ...kafkatest.Option) *kafkatest.Node {
	t.Helper()
	return kafkatest.Start(t, withSettings(opts)...)
}

// StartCluster starts a cluster, as [kafkatest.StartCluster] does.
func StartCluster(t testing.TB, nodes int, opts ...kafkatest.Option) *kafkatest.Cluster {
	t.Helper()
	return kafkatest.StartCluster(t, nodes, withSettings(opts)...)
}

// Open starts a node that the caller stops, as [kafkatest.Open] does.
func Open(opts ...kafkatest.Option) (*kafkatest.Node, error) {
	return kafkatest.Open(withSettings(opts)...)
}

// AutoCreateTopics lets a request for metadata create a topic.
func AutoCreateTopics() kafkatest.Option {
	return kafkatest.Config("auto.create.topics.enable", "true")
}

// Retention makes the first retention check at once. Later ones follow log.retention.check.interval.ms.
// A node with [kafkatest.Tiered] needs it to delete the segments that it has uploaded.
func Retention() kafkatest.Option {
	return kafkatest.Config("log.initial.task.delay.ms", "0")
}

// withSettings puts the settings of all test nodes before the test's options, which then take precedence.
func withSettings(opts []kafkatest.Option) []kafkatest.Option {
	var all []kafkatest.Option
	for _, setting := range testrun.NodeSettings() {
		key, value, _ := strings.Cut(setting, "=")
		all = append(all, kafkatest.Config(key, value))
	}
	return append(all, opts...)
}
