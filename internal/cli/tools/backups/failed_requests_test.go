package backups

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/client"
	"barnabas/internal/backup/inspect"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest/requestfault"
	"barnabas/internal/clientkit/groupadmin"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestAFailedRequestIsReportedOrRepeated(t *testing.T) {
	t.Parallel()
	whole, wholeDir := backUpWholeCluster(t)
	const wholeState = "1:a 2:b map[segment.ms:7000000]; billing at 2; workers at 2 with map[share.isolation.level:read_committed]; " +
		"1 ACL; map[request_percentage:900]; 5000000 bytes"
	tiered := backUpTieredTopic(t)
	// The restores of one topic share a node, and each gives the topic another name.
	dir := t.TempDir()
	shared := startTarget(t, kafkatest.Tiered(dir))
	store := storeConfig(t, dir)
	var runs atomic.Int32
	restoreTopic := func(t *testing.T, from, options, want string) requestfault.Run {
		name := fmt.Sprint("run", runs.Add(1))
		run := shared.restoreRun(t, from, options+" --topic orders --as "+name)
		run.State = func() (string, error) { return shared.describeTopic(name) }
		run.Want = want
		return run
	}
	rows := []requestfault.Row{{
		Name: "restore", Resumes: true,
		Fails: []string{"CreateACLs 1", "AlterClientQuotas 1", "CreateTopics 4", "Produce 2", "DeleteRecords 1", "OffsetFetch 1", "OffsetCommit 1",
			"AlterShareGroupOffsets 1", "IncrementalAlterConfigs 5"},
		Prepare: func(t *testing.T) requestfault.Run {
			s := startTarget(t)
			run := s.restoreRun(t, whole, "")
			run.State = s.describeWhole
			run.Want = wholeState
			run.Message = "Warning: LOSS:"
			return run
		},
	}, {
		Name: "promote", Resumes: true,
		Fails: []string{"JoinGroup 1", "Fetch 1", "Produce 3", "DeleteRecords 1", "OffsetCommit 1", "AlterShareGroupOffsets 1", "IncrementalAlterConfigs 3"},
		Prepare: func(t *testing.T) requestfault.Run {
			s := startTarget(t)
			s.follow(&site{dir: wholeDir})
			return requestfault.Run{State: s.describeWhole, Want: wholeState, Message: "Warning: LOSS:", Command: func(via *requestfault.Proxy, o tool.IO) int {
				return Run([]string{"promote", "--source-lost", "--confirm-cluster=" + s.clusterID(), "--execute", "--from", whole, "--bootstrap-server", via.Kafka(s.node.Addr()), "--command-config", requestfault.ClientConfig(t)}, o)
			}}
		},
	}, {
		// A topic that was created without its receipt has to be deleted before the next run.
		Name:  "restore at new offsets",
		Fails: []string{"CreateTopics 3", "Produce 1", "OffsetFetch 1", "OffsetCommit 3", "IncrementalAlterConfigs 1"},
		Prepare: func(t *testing.T) requestfault.Run {
			return restoreTopic(t, whole, "--new-offsets", "0:a 1:b map[segment.ms:7000000]; billing at 1")
		},
	}, {
		Name: "restore of remote segments", Resumes: true,
		Fails: []string{"CreateTopics 4", "Produce 1", "OffsetFetch 1", "OffsetCommit 1"},
		Prepare: func(t *testing.T) requestfault.Run {
			run := restoreTopic(t, tiered, "--storage-config "+store, filled+" map[internal.segment.bytes:5000 remote.storage.enable:true]; billing at 1")
			// The last record was never uploaded, so a restore that has done its work ends with a warning.
			command := run.Command
			run.Command = func(via *requestfault.Proxy, o tool.IO) int {
				if exit := command(via, o); exit != exitWarning {
					return exit
				}
				return 0
			}
			return run
		},
	}}
	requestfault.RequireRows(t, rows, Commands(), "lost-records", "restore-points", "verify-backup", "verify-remote", "verify-standby")
	requestfault.Check(t, rows)
}

// startTarget starts a node that can take all that a backup has.
func startTarget(t *testing.T, options ...kafkatest.Option) *site {
	options = slices.Concat(options, withACLs(), []kafkatest.Option{kafkatest.Config("share.coordinator.state.topic.num.partitions", "1")})
	return connect(t, testnode.Start(t, options...), t.TempDir())
}

// backUpWholeCluster returns a file that names a backup with one of each thing that a restore sets, and its directory.
func backUpWholeCluster(t *testing.T) (config, dir string) {
	s := startTarget(t)
	ctx := testwait.Context(t)
	s.create("orders", 1, "segment.ms=7000000")
	s.write("orders", "trimmed", "a", "b")
	must(s.Admin.DeleteRecords(ctx, map[client.TopicPartition]int64{{Topic: "orders"}: 1}))
	s.commit("billing", "orders", 2)
	testwait.NoError(t, "the share group", func() error {
		return groupadmin.AlterShareOffsets(ctx, s.Conn, "workers", map[client.TopicPartition]int64{{Topic: "orders"}: 2})
	})
	check(t, s.Admin.AlterConfigs(ctx, client.ConfigChanges{client.GroupConfigs("workers"): {client.Set("share.isolation.level", "read_committed")}}))
	s.createACLs(topicACL("ALLOW", "bob", "LITERAL", "orders"))
	check(t, s.Admin.AlterClientQuotas(ctx, client.QuotaChange{Entity: client.QuotaEntity{"user": new("bob")}, Ops: []client.QuotaOp{{Key: "request_percentage", Value: new(900.0)}}}))
	check(t, s.Admin.AlterConfigs(ctx, client.ConfigChanges{client.BrokerConfigs(""): {client.Set("message.max.bytes", "5000000")}}))
	testwait.Contains(t, func() string { return fmt.Sprint(s.describeWhole()) }, "read_committed", "1 ACL", "900", "5000000 bytes")
	s.copyAll()
	check(t, s.node.Stop())
	return s.config, s.dir
}

// backUpTieredTopic returns a file that names a backup whose records are in remote segments.
func backUpTieredTopic(t *testing.T) string {
	dir := t.TempDir()
	s := connect(t, testnode.Start(t, kafkatest.Tiered(dir)), dir)
	s.fill("orders")
	s.commit("billing", "orders", 1)
	s.addTieredPoint()
	check(t, s.node.Stop())
	return s.config
}

// restoreRun returns a run that lacks its state.
func (s *site) restoreRun(t *testing.T, from, options string) requestfault.Run {
	return requestfault.Run{Command: func(via *requestfault.Proxy, o tool.IO) int {
		return Run(append(strings.Fields("restore --execute "+options),
			"--from", from, "--bootstrap-server", via.Kafka(s.node.Addr()), "--command-config", requestfault.ClientConfig(t)), o)
	}}
}

// describeTopic has the records of a topic, its configuration and the offset of the group billing, or
// says that the topic is still held.
func (s *site) describeTopic(name string) (string, error) {
	ctx := s.t.Context()
	topic, err := s.Topic(ctx, name)
	if err != nil {
		return "", err
	}
	configs, configsErr := s.Configs(ctx, client.TopicConfigs, []string{name})
	own := configs[name].Own
	if own[kafka.RestoreInProgressKey] != "" {
		return "held", nil
	}
	maps.DeleteFunc(own, func(key, _ string) bool { return strings.HasPrefix(key, "barnabas.") })
	records, recordsErr := s.describeRecords(topic)
	offsets, offsetsErr := s.Admin.ListConsumerGroupOffsets(ctx, "billing")
	return fmt.Sprintf("%s %v; billing at %d", records, own, offsets[client.TopicPartition{Topic: name}].Offset),
		errors.Join(configsErr, recordsErr, offsetsErr)
}

func (s *site) describeRecords(topic inspect.Topic) (string, error) {
	ranges, err := s.Ranges(s.t.Context(), topic)
	if err != nil {
		return "", err
	}
	var records []string
	err = s.Read(s.t.Context(), ranges, func(r *client.Record) error {
		records = append(records, fmt.Sprintf("%d:%s", r.Offset, r.Key))
		return nil
	})
	return strings.Join(records, " "), err
}

// describeWhole adds the share group workers, the ACLs, the quotas and a default to describeTopic.
func (s *site) describeWhole() (string, error) {
	ctx := s.t.Context()
	text, err := s.describeTopic("orders")
	if err != nil {
		return "", err
	}
	starts, startsErr := groupadmin.DescribeShareOffsets(ctx, s.Conn, "workers")
	configs, configsErr := s.Configs(ctx, client.GroupConfigs, []string{"workers"})
	for _, start := range starts {
		text += fmt.Sprintf("; workers at %d with %v", start.StartOffset, configs["workers"].Own)
	}
	acls, aclsErr := s.Admin.DescribeACLs(ctx, client.ACLFilter{})
	text += "; " + phrase.Counted(len(acls), "ACL")
	quotas, quotasErr := s.Admin.DescribeClientQuotas(ctx, client.QuotaFilter{})
	for _, quota := range quotas {
		text += fmt.Sprint("; ", quota.Values)
	}
	defaults, defaultsErr := s.Configs(ctx, client.BrokerConfigs, []string{""})
	text += fmt.Sprintf("; %s bytes", defaults[""].Effective["message.max.bytes"])
	return text, errors.Join(startsErr, configsErr, aclsErr, quotasErr, defaultsErr)
}
