package streams_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/base/testwait"
)

func TestMetricsByTaskAndStoreAddUpAndEndWithTheApplication(t *testing.T) {
	t.Parallel()
	addr := startNode(t)
	produceLines(t, addr, 7)
	app := startWordCount(t, addr, nil)
	registry := prometheus.NewPedanticRegistry()
	check(t, registry.Register(app.Metrics()))
	sums := func() map[string]float64 {
		families, err := registry.Gather()
		check(t, err)
		sums := map[string]float64{}
		for _, f := range families {
			for _, m := range f.GetMetric() {
				sums[strings.TrimPrefix(f.GetName(), "kafka_streams_")] += m.GetCounter().GetValue() + m.GetGauge().GetValue()
			}
		}
		return sums
	}
	awaitCounts(t, addr, 7)
	testwait.NoError(t, "the counts of the 7 lines and their 70 words", func() error {
		got := sums()
		counted := got["task_records_processed_total"] == 77 && got["store_cache_hits_total"]+got["store_cache_misses_total"] == 70
		if !counted || got["store_cache_misses_total"] < 10 || got["store_cache_hits_total"] == 0 || got["store_reads_total"] < 10 || got["store_cache_bytes"] == 0 {
			return fmt.Errorf("the sums are %v", got)
		}
		return nil
	})
	app.stop(t)
	for name := range sums() {
		if strings.HasPrefix(name, "task_") || strings.HasPrefix(name, "store_") {
			t.Errorf("a stopped application has %s", name)
		}
	}
}
