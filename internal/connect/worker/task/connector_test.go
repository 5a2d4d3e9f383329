package task

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"barnabas/client"
	"barnabas/connect"
)

// plannedSource divides its work in two, cannot resume exactly, and fails with the text of "fail".
type plannedSource struct {
	numberSource
	fail string
}

func (s *plannedSource) Define(k *connect.Keys) {
	k.String(&s.fail, "fail", "", "")
	k.Password(new(string), "pin", "").Alias("code")
}

func (*plannedSource) ExactlyOnce() bool { return false }

func (s *plannedSource) Plan(context.Context, int) (connect.Plan, error) {
	if s.fail != "" {
		return connect.Plan{}, errors.New(s.fail)
	}
	return connect.Plan{Tasks: []map[string]string{{"tables": "a"}, {"tables": "b"}}}, nil
}

func TestPlanGivesNoWorkToTwoTasks(t *testing.T) {
	w := newWorld(t, true)
	for class, want := range map[string]string{"NumberSource": "a,b;", "PlannedSource": "a;b;"} {
		tasks, _, err := w.runner.Plan(t.Context(), sourceConfig("connector.class="+class, "tasks.max=3", "tables=a,b"))
		must(t, err)
		var got string
		for _, config := range tasks {
			got += config["tables"] + ";"
		}
		if got != want {
			t.Errorf("%s: the tasks read %q", class, got)
		}
	}
	_, _, err := w.runner.Plan(t.Context(), sourceConfig("connector.class=PlannedSource", "a.password=sesame", "code=sesame-street", "fail=tried sesame-street"))
	if fmt.Sprint(err) != "tried [hidden]" {
		t.Errorf("the error is %v", err)
	}
	for class, refused := range map[string]bool{"NumberSource": false, "PlannedSource": true} {
		report, err := w.runner.Validate(sourceConfig("connector.class="+class, "exactly.once.support=required"))
		if err != nil || (report.Err() != nil) != refused {
			t.Errorf("%s with exactly.once.support=required: %v, %v", class, err, report.Err())
		}
	}
}

func TestPolicyDecidesWhichClientPropertiesAConnectorOverrides(t *testing.T) {
	w := newWorld(t, false, "connector.client.config.override.allowlist=client.id",
		"producer.client.id=worker", "consumer.client.id=worker", "admin.client.id=worker")
	for policy, allowed := range map[string]string{"All": "client.id security.protocol", "None": "", "Principal": "security.protocol", "Allowlist": "client.id"} {
		w.runner.overridePolicy = policy
		for _, role := range []string{"producer", "consumer", "admin"} {
			for _, name := range []string{"client.id", "security.protocol"} {
				c, err := w.runner.usable(sinkConfig(role + ".override." + name + "=PLAINTEXT"))
				if (err == nil) != strings.Contains(allowed, name) {
					t.Fatalf("%s, %s of the %s: %v", policy, name, role, err)
				}
				used := map[string]client.Properties{
					"producer": w.runner.producerProperties(&c.Settings, ""),
					"consumer": w.runner.consumerProperties(&c.Settings, ""),
					"admin":    w.runner.adminProperties(&c.Settings),
				}
				for other, properties := range used {
					if (properties[name] == "PLAINTEXT") != (other == role) {
						t.Errorf("%s of the %s is overridden, and the %s has %q", name, role, other, properties[name])
					}
				}
			}
		}
	}
}
