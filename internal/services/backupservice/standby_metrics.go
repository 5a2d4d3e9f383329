package backupservice

import (
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"barnabas/internal/backup/standby"
)

// standbyNamespace begins the name of each metric. docs/operate/backup-monitoring.md lists them.
const standbyNamespace = "barnabas_standby"

// collect serves times instead of ages, so that Prometheus can compute the lag while the service is down or
// keeps restarting.
func (s *standbyService) collect(metrics chan<- prometheus.Metric) {
	current := s.status()
	gauge := sender(metrics, standbyNamespace, prometheus.GaugeValue)
	counter := sender(metrics, standbyNamespace, prometheus.CounterValue)
	flag := map[bool]float64{true: 1}
	phases := prometheus.NewDesc(standbyNamespace+"_phase", "1 for the phase that the follower is in.", []string{"phase"}, nil)
	for _, phase := range []standby.Phase{standby.Starting, standby.Following, standby.Waiting, standby.Promoted} {
		metrics <- prometheus.MustNewConstMetric(phases, prometheus.GaugeValue, flag[phase == current.Phase], string(phase))
	}
	gauge("complete_timestamp_seconds", "Time up to which the standby is complete, or 0.", timestamp(current.CompleteUpTo))
	gauge("newest_point_timestamp_seconds", "Time of the newest restore point that the follower has seen, or 0.", timestamp(current.Newest.Ended))
	gauge("failures", "Failures of the last attempt to apply a restore point.", float64(len(current.Failures))+flag[current.Err != nil])
	gauge("topics", "Followed topics.", float64(current.Topics))
	gauge("partitions", "Followed partitions.", float64(current.Partitions))
	gauge("deleted_topics", "Topics that the source has deleted and the standby still has.", float64(len(current.Deleted)))
	gauge("source_only_records", "Records that the source has in promoted topics, and that those lack.", float64(current.SourceOnly.Records()))
	gauge("source_checked_timestamp_seconds", "Time up to which the source has been checked for such records, or 0.", timestamp(current.SourceOnly.UpTo))
	counter("imported_bytes_total", "Bytes of the batches that were imported.", float64(current.ImportedBytes))
	counter("reloads_total", "Partitions that were emptied to load them again.", float64(current.Reloads))
}

// timestamp returns the seconds since 1970, and 0 for no time.
func timestamp(t time.Time) float64 {
	if t.IsZero() {
		return 0
	}
	return float64(t.UnixMilli()) / 1000
}
