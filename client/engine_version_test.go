package client

import (
	"bytes"
	"log/slog"
	"os"
	"runtime/debug"
	"strings"
	"testing"
)

func TestTestedEngineVersionIsTheRequiredOne(t *testing.T) {
	required, err := os.ReadFile("../go.mod")
	if err != nil {
		t.Fatal(err)
	}
	if !bytes.Contains(required, []byte(engineModule+" "+testedEngineVersion+"\n")) {
		t.Errorf("go.mod requires another version of franz-go than %s", testedEngineVersion)
	}
}

func TestOnlyAnUntestedEngineGetsAWarning(t *testing.T) {
	for _, c := range []struct {
		module debug.Module
		want   string
	}{
		{debug.Module{Path: engineModule, Version: testedEngineVersion}, ""},
		{debug.Module{Path: engineModule + "/pkg/kmsg", Version: "v1.99.0"}, ""},
		{debug.Module{Path: engineModule, Version: "v1.99.0"}, "version=v1.99.0"},
		{debug.Module{Path: engineModule, Version: testedEngineVersion, Replace: &debug.Module{Version: "(devel)"}}, "version=(devel)"},
		{debug.Module{Path: engineModule, Version: "v1.99.0", Replace: &debug.Module{Version: testedEngineVersion}}, ""},
	} {
		var logged strings.Builder
		warnOfUntestedEngine(slog.New(slog.NewTextHandler(&logged, nil)), []*debug.Module{&c.module})
		if (logged.Len() == 0) != (c.want == "") || !strings.Contains(logged.String(), c.want) {
			t.Errorf("%+v: logged %q, want %q", c.module, logged.String(), c.want)
		}
	}
}
