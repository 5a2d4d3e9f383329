package task

import (
	"log/slog"
	"strings"
	"testing"

	"barnabas/internal/base/testwait"
)

func (drop) SetLog(log *slog.Logger) { log.Info("from the transform") }

func TestTransformWritesToTheLogOfItsTask(t *testing.T) {
	var log testwait.Log
	w := newWorld(t, false)
	w.runner.Log = slog.New(slog.NewTextHandler(&log, nil))
	w.produce("data", 0, "a")
	config := sinkConfig("transforms=d", "transforms.d.type=test.Drop")
	task := w.start(config)
	w.awaitOffset(config, "1")
	task.Stop()
	if !strings.Contains(log.String(), `msg="from the transform" connector=snk`) {
		t.Errorf("the log is %s", &log)
	}
}
