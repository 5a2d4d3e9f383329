package run

import (
	"bytes"
	"log/slog"
	"math"
	"runtime/debug"
	"strings"
	"testing"
	"testing/fstest"
)

func TestCgroupMemoryLimit(t *testing.T) {
	const v2 = "30 1 0:26 / /cg rw shared:4 - cgroup2 cgroup2 rw\n"
	v1 := func(root string) string {
		return "31 1 0:27 / /cg/cpu rw - cgroup cgroup rw,cpu\n32 1 0:28 " + root + " /cg/memory rw - cgroup cgroup rw,memory\n"
	}
	for name, c := range map[string]struct {
		groups, mounts string
		files          map[string]string
		want           int64
	}{
		"no cgroups":        {},
		"v2 in a namespace": {"0::/\n", v2, map[string]string{"memory.max": "500\n", "memory.high": "max\n"}, 500},
		"v2 unlimited":      {"0::/a\n", v2, map[string]string{"a/memory.max": "max\n"}, 0},
		"v2 nested":         {"0::/a/b/c\n", v2, map[string]string{"a/memory.max": "300\n", "a/b/c/memory.max": "900\n", "z/memory.max": "1\n"}, 300},
		"v2 high":           {"0::/a\n", v2, map[string]string{"a/memory.max": "300\n", "a/memory.high": "200\n"}, 200},
		"v2 outside":        {"0::/../b\n", v2, map[string]string{"memory.max": "300\n"}, 0},
		"v1 unlimited":      {"4:memory:/a\n", v1("/"), map[string]string{"memory/a/memory.limit_in_bytes": "9223372036854771712\n"}, 0},
		"v1 nested":         {"5:cpu:/z\n4:memory:/a/b\n0::/\n", v1("/") + v2, map[string]string{"memory/a/memory.limit_in_bytes": "400\n"}, 400},
		"v1 in Docker":      {"4:memory:/docker/x\n", v1("/docker/x"), map[string]string{"memory/memory.limit_in_bytes": "600\n"}, 600},
		"v1 above the mount": {"4:memory:/pod/x\n", v1("/pod/x"), map[string]string{
			"memory/memory.limit_in_bytes": "600\n", "memory/memory.stat": "cache 1\nhierarchical_memory_limit 250\n"}, 250},
	} {
		root := fstest.MapFS{"proc/self/cgroup": {Data: []byte(c.groups)}, "proc/self/mountinfo": {Data: []byte(c.mounts)}}
		for file, text := range c.files {
			root["cg/"+file] = &fstest.MapFile{Data: []byte(text)}
		}
		if got := cgroupMemoryLimit(root); got != c.want {
			t.Errorf("%s: %d, want %d", name, got, c.want)
		}
	}
}

func TestMemoryLimitAndBudget(t *testing.T) {
	const mib, none = 1 << 20, math.MaxInt64
	defer debug.SetMemoryLimit(debug.SetMemoryLimit(-1))
	for _, c := range []struct {
		flag, environ         string
		cgroup, limit, budget int64
		warns                 bool
	}{
		{"", "", 0, none, 256 * mib, false},
		{"", "", 256 * mib, 192 * mib, 48 * mib, false},
		{"", "", 8192 * mib, 6144 * mib, 256 * mib, false},
		{"", "GOMEMLIMIT=off", 256 * mib, none, 256 * mib, false},
		{"512Mi", "", 768 * mib, 512 * mib, 128 * mib, false},
		{"2G", "", 768 * mib, 2048 * mib, 512 * mib, true},
	} {
		debug.SetMemoryLimit(none)
		var log bytes.Buffer
		budget, err := limitMemory(c.flag, []string{c.environ}, c.cgroup, slog.New(slog.NewTextHandler(&log, nil)))
		if limit := debug.SetMemoryLimit(-1); err != nil || limit != c.limit || budget != c.budget || strings.Contains(log.String(), "WARN") != c.warns {
			t.Errorf("%+v: limit %d, budget %d, %v\n%s", c, limit, budget, err, &log)
		}
	}
}

func TestLog4jLevelDoesNotHideWarningsAboutSettings(t *testing.T) {
	var out bytes.Buffer
	environ := []string{"KAFKA_LOG4J_ROOT_LOGLEVEL=FATAL"}
	log, _, err := newLog(&out, environ)
	if err != nil {
		t.Fatal(err)
	}
	log.Warn("hidden")
	noticeLog(log, environ).Warn("shown")
	if got := out.String(); strings.Contains(got, "hidden") || !strings.Contains(got, "shown") {
		t.Error(got)
	}
	if _, _, err := newLog(&out, []string{"KAFKA_LOG4J_ROOT_LOGLEVEL=loud"}); err != nil || !strings.Contains(out.String(), "loud") {
		t.Errorf("%v\n%s", err, &out)
	}
}
