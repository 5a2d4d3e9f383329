// Package scenarios has only tests. They run the commands topic, group, user, acl and broker as a
// user would, each against a node of its own. TestShortCommandsWorkWithApacheKafka of test/oracle runs
// the same tests against one Apache Kafka, so each test uses names of its own.
//
// The table in failed_requests_test.go fails each request of every short command that changes a
// cluster, including produce, consume and schema.
package scenarios
