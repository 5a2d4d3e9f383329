package task

import (
	"log/slog"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
)

func TestErrorLogLocatesTheRecordOfASink(t *testing.T) {
	var log testwait.Log
	w := newWorld(t, false)
	w.runner.Log = slog.New(slog.NewTextHandler(&log, nil))
	w.produce("data", 0, "a", "poison")
	config := sinkConfig("errors.tolerance=all", "errors.log.enable=true")
	task := w.start(config)
	w.awaitOffset(config, "2")
	task.Stop()
	if !strings.Contains(log.String(), "topic=data partition=0 offset=1") {
		t.Errorf("the log is %s", &log)
	}
}

func TestWarningOfASkippedRecordNamesItsTopic(t *testing.T) {
	var log testwait.Log
	w := newWorld(t, false)
	w.runner.Log = slog.New(slog.NewTextHandler(&log, nil))
	w.produce("data", 0, "a", "poison")
	config := sinkConfig("errors.tolerance=all")
	task := w.start(config)
	w.awaitOffset(config, "2")
	task.Stop()
	if _, line, _ := strings.Cut(log.String(), "skipping a record"); !strings.Contains(line, "topic=data stage=") {
		t.Errorf("the log is %s", &log)
	}
}
