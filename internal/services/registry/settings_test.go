package registry_test

import (
	"errors"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/internal/services/registry/registrytest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestAnInstanceMakesOnlyTheChangesThatItsSettingsAllow(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	reader, _ := registrytest.Start(t, addr, "leader.eligibility=false")
	fixed, _ := registrytest.Start(t, addr, "mode.mutability=false")
	for _, step := range []struct {
		url, method, path, body string
		want                    int
	}{
		{url: reader, method: "POST", path: "/subjects/s/versions", body: `{"schema":"\"int\""}`, want: 422},
		{url: fixed, method: "POST", path: "/subjects/s/versions", body: `{"schema":"\"int\""}`, want: 200},
		{url: reader, method: "POST", path: "/subjects/s/versions", body: `{"schema":"\"int\""}`, want: 200},
		{url: reader, method: "DELETE", path: "/subjects/s", want: 422},
		{url: fixed, method: "PUT", path: "/mode", body: `{"mode":"READONLY"}`, want: 422},
		{url: fixed, method: "DELETE", path: "/mode", want: 422},
	} {
		if status, response := call(step.url, step.method, step.path, step.body); status != step.want {
			t.Errorf("%+v: got %d %s", step, status, response)
		}
	}
}

func TestTheTopicIsCreatedCompactedWithTheGivenSettings(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t).Addr()
	registrytest.Start(t, addr, "kafkastore.topic.config.segment.ms=7000000", "kafkastore.topic.config.cleanup.policy=delete",
		"kafkastore.topic.replication.factor=-1")
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": addr})
	if err != nil {
		t.Fatal(err)
	}
	resource := client.TopicConfigs("_schemas")
	described, err := admin.DescribeConfigs(t.Context(), resource)
	configs := map[string]string{}
	for _, e := range described[resource] {
		configs[e.Name] = e.Value
	}
	if err := errors.Join(err, admin.Close()); err != nil || configs["cleanup.policy"] != "compact" || configs["segment.ms"] != "7000000" {
		t.Errorf("the topic has %v (%v)", configs, err)
	}
}

func TestTheGreatestIDThatWasEverWrittenIsNotGivenAgain(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("_schemas", 1, "cleanup.policy=compact")).Addr()
	// Version 0 makes the registry skip the first record, but another reader may have used its id.
	produce(t, addr, `{"keytype":"SCHEMA","subject":"a","version":0,"magic":1}`, `{"id":9,"schema":"\"int\""}`)
	produce(t, addr, `{"keytype":"SCHEMA","subject":"b","version":1,"magic":1}`, `{"id":2,"schema":"\"long\""}`)
	url, _ := registrytest.Start(t, addr)
	if _, response := call(url, "POST", "/subjects/s/versions", `{"schema":"\"bytes\""}`); !strings.Contains(response, `"id":10`) {
		t.Errorf("got %s", response)
	}
}
