package node

import (
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/config"

	"github.com/twmb/franz-go/pkg/kadm"
)

func TestABrokerWarnsOfProtectionsInItsFileThatDoNotApply(t *testing.T) {
	p := newPlan(t, 1, "controller", "broker")
	controller := p.launch(1)
	o, log := p.options(2, "min.insync.replicas=2", "unclean.leader.election.enable=false", "delete.topic.enable=false", "default.replication.factor=3")
	broker := launch(t, o, log)
	controller.awaitServing()
	broker.awaitServing()
	warned := func(texts ...string) (count int) {
		for line := range strings.Lines(log.String()) {
			matches := strings.Contains(line, "WARN")
			for _, text := range texts {
				matches = matches && strings.Contains(line, text)
			}
			if matches {
				count++
			}
		}
		return count
	}
	const command = "--alter --entity-type brokers --entity-default --add-config "
	if warned(command+"min.insync.replicas=2") != 1 || warned("delete.topic.enable", "controller") != 1 || warned("unclean.leader.election.enable", "only a controller") != 1 ||
		warned("default.replication.factor=3", "controller", "only to topics that are created automatically") != 1 {
		t.Errorf("after the start:\n%s", log)
	}
	altered, err := broker.adminClient().AlterBrokerConfigs(testwait.Context(t), []kadm.AlterConfig{{Name: "unclean.leader.election.enable", Value: new("true")}})
	noError(t, err)
	noError(t, altered[0].Err)
	testwait.Until(t, "a warning of unclean elections", func() bool { return warned(command+"unclean.leader.election.enable=false", "overrides it") == 1 })
	if warned("min.insync.replicas=2") != 1 {
		t.Errorf("the warning is repeated:\n%s", log)
	}
	broker.stop()
}

func TestWhichProtectionsOfAFileAreReported(t *testing.T) {
	type values = map[string]string
	p := newPlan(t, 1, combined, "broker", "controller")
	for _, c := range []struct {
		node    int
		file    string
		dynamic config.Dynamic
		want    string // in the action; "" if nothing is reported
	}{
		{node: 1, file: "min.insync.replicas=2", dynamic: config.Dynamic{Default: values{"min.insync.replicas": "1"}}, want: "--add-config min.insync.replicas=2"},
		{node: 1, file: "min.insync.replicas=2", dynamic: config.Dynamic{Default: values{"min.insync.replicas": "3"}}},
		{node: 1, file: "default.replication.factor=3"},
		{node: 1, file: "log.retention.hours=720", dynamic: config.Dynamic{Default: values{"log.retention.ms": "1000"}}},
		{node: 2, file: "min.insync.replicas=2"},
		{node: 2, file: "min.insync.replicas=2", dynamic: config.Dynamic{Broker: values{"min.insync.replicas": "1"}}, want: "--entity-name 2 --delete-config min.insync.replicas"},
		{node: 2, file: "default.replication.factor=1"},
		{node: 2, file: "unclean.leader.election.enable=false", dynamic: config.Dynamic{Default: values{"unclean.leader.election.enable": "false"}}},
		{node: 3, file: "min.insync.replicas=2", want: "--add-config min.insync.replicas=2"},
		{node: 3, file: "min.insync.replicas=2", dynamic: config.Dynamic{Default: values{"min.insync.replicas": "2"}}},
		{node: 3, file: "log.flush.interval.messages=1", want: "--add-config log.flush.interval.messages=1"},
		{node: 3, file: "log.retention.hours=168"},
		{node: 3, file: "log.retention.hours=720", want: "--add-config log.retention.ms=2592000000"},
		{node: 3, file: "log.retention.hours=-1", want: "--add-config log.retention.ms=-1"},
		{node: 3, file: "offsets.topic.replication.factor=5", want: "in the file of every broker"},
	} {
		o, _ := p.options(c.node, c.file)
		got := ignoredProtections(o.Config, c.dynamic)
		if (c.want == "" && len(got) > 0) || (c.want != "" && (len(got) != 1 || !strings.Contains(got[0].action, c.want))) {
			t.Errorf("%+v: got %+v", c, got)
		}
	}
}
