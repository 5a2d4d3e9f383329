package testnode_test

import (
	"fmt"
	"testing"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestNodeHasOnlyWhatItsTestAsksFor(t *testing.T) {
	const (
		autoCreate = "auto.create.topics.enable"
		scrub      = "barnabas.scrub.enable"
		firstCheck = "log.initial.task.delay.ms"
	)
	for _, c := range []struct{ name, address, want string }{
		{"node", testnode.Start(t).Addr(), "false false 31536000000"},
		{"cluster", testnode.StartCluster(t, 1).Addrs()[0], "false false 31536000000"},
		{"asked", testnode.Start(t, testnode.AutoCreateTopics(), kafkatest.Config(scrub, "true"), testnode.Retention()).Addr(), "true true 0"},
	} {
		settings := settingsOf(t, c.address)
		if got := fmt.Sprint(settings[autoCreate], " ", settings[scrub], " ", settings[firstCheck]); got != c.want {
			t.Errorf("%s: got %q, want %q", c.name, got, c.want)
		}
	}
}

func settingsOf(t *testing.T, address string) map[string]string {
	t.Helper()
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": address})
	if err != nil {
		t.Fatal(err)
	}
	defer func() {
		if err := admin.Close(); err != nil {
			t.Error(err)
		}
	}()
	resource := client.BrokerConfigs("1")
	described, err := admin.DescribeConfigs(testwait.Context(t), resource)
	if err != nil {
		t.Fatal(err)
	}
	settings := map[string]string{}
	for _, entry := range described[resource] {
		settings[entry.Name] = entry.Value
	}
	return settings
}
