package compat

import (
	"context"
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

var (
	examples = flag.Int("examples", 3, "requests that schemathesis generates for each operation")
	phases   = flag.String("phases", "fuzzing", "phases of schemathesis")
	seed     = flag.Int("seed", 1, "seed of schemathesis")
)

// TestGeneratedRequestsGetNoServerError runs schemathesis against each OpenAPI document, with the
// names in testdata/schemathesis.toml.
func TestGeneratedRequestsGetNoServerError(t *testing.T) {
	python, err := kit.InstallSchemathesis()
	noError(t, err)
	config, err := filepath.Abs("testdata/schemathesis.toml")
	noError(t, err)
	for name, reached := range map[string][]string{
		"registry": {`GET",route="/subjects/{subject}/versions/{version}",status="200`, `POST",route="/subjects/{subject}/versions",status="200`},
		"proxy":    {`GET",route="/v3/clusters/{cluster_id}/topics/{topic_name}",status="200`, `GET",route="/consumers/{group}/instances/{instance}/assignments",status="200`},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			s := startServices(t)
			for _, name := range []string{"kept", "doomed"} {
				noError(t, createTopic(s.bootstrap, name))
				succeed(t, s.registry, "POST /subjects/"+name+"/versions", "", `{"schema":"\"int\""}`)
				succeed(t, s.proxy, "POST /topics/"+name, "application/vnd.kafka.json.v2+json", `{"records":[{"value":1,"partition":0}]}`)
				succeed(t, s.proxy, "POST /consumers/kept", "", `{"name":"`+name+`"}`)
				succeed(t, s.proxy, "POST /consumers/kept/instances/"+name+"/offsets", "", `{"offsets":[{"topic":"kept","partition":0,"offset":0}]}`)
			}
			// A subject's own mode keeps it writable whatever the registry's becomes.
			succeed(t, s.registry, "PUT /mode/kept", "", `{"mode":"READWRITE"}`)
			target := map[string]*kit.Service{"registry": s.registry, "proxy": s.proxy}[name]
			ctx, cancel := context.WithTimeout(t.Context(), 3*workloadLimit)
			defer cancel()
			cmd := exec.CommandContext(ctx, python, "-m", "schemathesis.cli", "--config-file", config, "--no-color", "run", target.URL+"/openapi.json",
				"--url", target.URL, "--phases", *phases, "--max-examples", fmt.Sprint(*examples), "--seed", fmt.Sprint(*seed))
			cmd.Dir = t.TempDir()
			cmd.Env = append(cmd.Environ(), "KIT_CLUSTER_ID="+kit.ClusterID)
			out, err := kit.Run(cmd)
			_, summary, _ := strings.Cut(out.Stdout, "Test cases:")
			t.Log(summary)
			if err != nil || out.Exit != 0 {
				t.Errorf("seed %d: exit code %d, %v\n%s%s", *seed, out.Exit, err, out.Stdout, out.Stderr)
			}
			metrics := testwait.Contains(t, func() string { return succeed(t, target, "GET /metrics", "", "") }, reached...)
			t.Logf("%d operations have succeeded at least once", strings.Count(metrics, `status="2`))
		})
	}
}
