package mixed

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// inheritedTopic has the keys that Apache Kafka 4.0 removed, if the cluster began before that.
const inheritedTopic = "inherited"

func (k *takeover) removedKeys() []string {
	if !k.apache.Before(4, 0) {
		return nil
	}
	return []string{"message.downconversion.enable=false", "message.timestamp.difference.max.ms=86400000", "message.format.version=3.0-IV1"}
}

func (k *takeover) createInheritedTopic() {
	check(k.t, k.c.CreateTopic(inheritedTopic, 1, 3, k.removedKeys()...))
}

// changeInheritedTopic commits a metadata record through the listener at an address.
func (k *takeover) changeInheritedTopic(address string) {
	k.changes++
	req := kmsg.NewPtrIncrementalAlterConfigsRequest()
	req.Resources = []kmsg.IncrementalAlterConfigsRequestResource{{
		ResourceType: kmsg.ConfigResourceTypeTopic, ResourceName: inheritedTopic,
		Configs: []kmsg.IncrementalAlterConfigsRequestResourceConfig{{Name: "retention.ms", Value: new(fmt.Sprint(1_000_000 + k.changes))}},
	}}
	resp, err := kit.Request[*kmsg.IncrementalAlterConfigsResponse](address, req)
	check(k.t, err)
	if err := kerr.ErrorForCode(resp.Resources[0].ErrorCode); !errors.Is(err, kerr.NotController) {
		check(k.t, err)
	}
}

// checkInheritedTopic checks that Apache Kafka finds its keys again.
func (k *takeover) checkInheritedTopic() {
	described, err := k.load.admin.DescribeTopicConfigs(testwait.Context(k.t), inheritedTopic)
	check(k.t, err)
	var got []string
	for _, c := range described[0].Configs {
		if c.Source == kmsg.ConfigSourceDynamicTopicConfig {
			got = append(got, c.Key+"="+c.MaybeValue())
		}
	}
	for _, want := range append(k.removedKeys(), fmt.Sprint("retention.ms=", 1_000_000+k.changes)) {
		if !slices.Contains(got, want) {
			k.t.Errorf("topic %s has %v, and lacks %s", inheritedTopic, got, want)
		}
	}
}

// administer sends forwarded requests through one broker of each kind, and runs the commands whose
// newest request versions an earlier controller lacks.
func (k *takeover) administer() {
	for _, kind := range []kit.Server{k.apache, k.barnabas} {
		at := slices.IndexFunc(k.c.Brokers(), func(n *kit.Node) bool { return n.Is(kind) })
		if at < 0 {
			continue
		}
		n := k.c.Brokers()[at]
		k.changeInheritedTopic(n.Address())
		k.runTool(n, "metadata-quorum", "describe", "--status")
		level := regexp.MustCompile(`metadata.version.*FinalizedVersionLevel: (\S+)`).FindStringSubmatch(k.runTool(n, "features", "describe"))
		if level == nil {
			k.t.Fatal("features describe shows no metadata.version")
		}
		k.runTool(n, "features", "upgrade", "--metadata", level[1], "--dry-run")
		k.reassign(n)
		k.checkDoctor(n)
	}
}

func (k *takeover) runTool(n *kit.Node, name string, args ...string) string {
	out, err := k.barnabas.Tool(append([]string{name, "--bootstrap-server", n.Address()}, args...)...)
	check(k.t, err)
	if out.Exit != 0 {
		k.t.Errorf("%s through node %s: %+v", name, k.describe(n), out)
	}
	return out.Stdout
}

// reassign makes a broker the preferred leader of inheritedTopic.
func (k *takeover) reassign(n *kit.Node) {
	replicas := []string{fmt.Sprint(n.ID)}
	for _, other := range k.c.Brokers() {
		if other != n {
			replicas = append(replicas, fmt.Sprint(other.ID))
		}
	}
	plan := filepath.Join(k.t.TempDir(), "plan.json")
	text := fmt.Appendf(nil, `{"version":1,"partitions":[{"topic":%q,"partition":0,"replicas":[%s]}]}`, inheritedTopic, strings.Join(replicas, ","))
	check(k.t, os.WriteFile(plan, text, 0o644))
	k.runTool(n, "reassign-partitions", "--execute", "--reassignment-json-file", plan)
}

// checkDoctor waits until doctor finds the quorum healthy, as the migration guide does.
func (k *takeover) checkDoctor(n *kit.Node) {
	check(k.t, k.c.Await("doctor", func() error {
		out, err := k.barnabas.Tool("doctor", "--bootstrap-server", n.Address(), "--json")
		if err != nil {
			return err
		}
		var report struct {
			Findings []struct{ Severity, Check, Problem string }
		}
		if err := json.Unmarshal([]byte(out.Stdout), &report); err != nil {
			return fmt.Errorf("%w: %+v", err, out)
		}
		for _, f := range report.Findings {
			if f.Severity != "note" && slices.Contains([]string{"bootstrap", "quorum", "brokers", "partitions"}, f.Check) {
				k.logf("doctor: %+v", f)
				return errors.New(f.Problem)
			}
		}
		return nil
	}))
}
