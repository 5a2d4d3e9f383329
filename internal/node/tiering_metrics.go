package node

import (
	"cmp"

	"barnabas/internal/base/sorting"
	"barnabas/internal/broker/tiering"
	"barnabas/internal/node/metrics"
	"barnabas/internal/node/watch"
	"barnabas/internal/remotelog/reader"
)

func (n *broker) collectTieringMetrics(s *metrics.Scrape) {
	if n.tiered == nil {
		return
	}
	st := n.tiered.service.Stats()
	reads := n.tiered.reader.Stats()
	s.Set(metrics.RemoteWaitingLeaders, float64(n.replicas.RestoringLeaders()))
	collectUploadMetrics(s, &st)
	total, unuploaded := n.watcher.Unuploaded()
	s.Set(metrics.RemoteUnuploadedOffsets, float64(total.Offsets))
	s.Set(metrics.RemoteUnuploadedAge, total.Age.Seconds())
	collectRemoteReadMetrics(s, &reads)
	collectTieredTopicMetrics(s, st.Topics, reads.Topics, unuploaded)
}

func collectUploadMetrics(s *metrics.Scrape, st *tiering.Stats) {
	t := &st.Total
	s.Set(metrics.RemoteCopyBytes, float64(t.CopiedBytes))
	s.Set(metrics.RemoteCopyRequests, float64(t.Copies))
	s.Set(metrics.RemoteCopyErrors, float64(t.CopyErrors))
	s.Set(metrics.RemoteCopyLagBytes, float64(t.CopyLag.Bytes))
	s.Set(metrics.RemoteCopyLagSegments, float64(t.CopyLag.Segments))
	s.Set(metrics.RemoteDeleteRequests, float64(t.Deletions))
	s.Set(metrics.RemoteDeleteErrors, float64(t.DeleteErrors))
	s.Set(metrics.RemoteDeleteLagBytes, float64(t.DeleteLag.Bytes))
	s.Set(metrics.RemoteDeleteLagSegments, float64(t.DeleteLag.Segments))
	s.Set(metrics.RemoteLogSize, float64(t.Remote.Bytes))
	s.Set(metrics.RemoteLogSegments, float64(t.Remote.Segments))
	s.Set(metrics.RemoteRebuildRequests, float64(st.Rebuilds))
	s.Set(metrics.RemoteRebuildErrors, float64(st.RebuildErrors))
	s.Set(metrics.RemoteCopiersIdle, idleShare(st.Copying, st.CopierThreads))
	s.Set(metrics.RemoteUploadBytes, float64(t.CopiedBytes))
	s.Set(metrics.RemoteUploadLagBytes, float64(t.CopyLag.Bytes))
	s.Set(metrics.RemoteUploadLagTime, t.Waited.Seconds())
	s.Set(metrics.RemoteSize, float64(t.Remote.Bytes))
	s.Set(metrics.RemoteFailing, float64(st.Failing+st.FailingSweeps))
	s.Set(metrics.RemoteUnready, float64(st.Unready))
	s.Set(metrics.RemoteUnknownTopics, float64(st.UnknownTopics))
}

func collectRemoteReadMetrics(s *metrics.Scrape, st *reader.Stats) {
	s.Set(metrics.RemoteFetchBytes, float64(st.Total.Bytes))
	s.Set(metrics.RemoteFetchRequests, float64(st.Total.Requests))
	s.Set(metrics.RemoteFetchErrors, float64(st.Total.Errors))
	s.Set(metrics.RemoteReaderQueue, float64(st.Pending))
	s.Set(metrics.RemoteReadersIdle, idleShare(st.Running, st.Threads))
	s.Set(metrics.RemoteReadBytes, float64(st.Total.Bytes))
	s.Set(metrics.RemoteReadErrors, float64(st.Total.Errors))
	s.Set(metrics.RemoteUnreadable, float64(st.Unreadable))
	s.Set(metrics.RemoteDownloads, float64(st.Downloads))
	s.Set(metrics.RemoteDownloadTime, st.DownloadTime.Seconds())
	s.Set(metrics.RemoteDownloadBytes, float64(st.DownloadedBytes))
	s.Set(metrics.RemoteReadMemory, float64(st.MemoryBytes))
	s.Set(metrics.RemoteIndexCache, float64(st.IndexBytes))
}

func idleShare(busy, threads int) float64 { return max(0, 1-float64(busy)/float64(threads)) }

// collectTieredTopicMetrics keeps the topics that lag most, then those with the oldest records that are
// not uploaded, and then the largest.
func collectTieredTopicMetrics(s *metrics.Scrape, topics map[string]tiering.Totals, reads map[string]reader.Traffic, unuploaded map[string]watch.Unuploaded) {
	names := sorting.KeysFunc(topics, func(a, b string) int {
		return cmp.Or(cmp.Compare(topics[b].Waited, topics[a].Waited), cmp.Compare(unuploaded[b].Age, unuploaded[a].Age),
			cmp.Compare(topics[b].Remote.Bytes, topics[a].Remote.Bytes), cmp.Compare(a, b))
	})
	for _, name := range names[:min(len(names), maxMetricTopics)] {
		t := topics[name]
		s.Set(metrics.TopicRemoteSize, float64(t.Remote.Bytes), name)
		s.Set(metrics.TopicRemoteCopyBytes, float64(t.CopiedBytes), name)
		s.Set(metrics.TopicRemoteCopyErrors, float64(t.CopyErrors), name)
		s.Set(metrics.TopicRemoteCopyLagBytes, float64(t.CopyLag.Bytes), name)
		s.Set(metrics.TopicRemoteCopyLagSegments, float64(t.CopyLag.Segments), name)
		s.Set(metrics.TopicRemoteCopyLagTime, t.Waited.Seconds(), name)
		s.Set(metrics.TopicRemoteUnuploadedAge, unuploaded[name].Age.Seconds(), name)
		s.Set(metrics.TopicRemoteDeleteLagBytes, float64(t.DeleteLag.Bytes), name)
		s.Set(metrics.TopicRemoteFetchBytes, float64(reads[name].Bytes), name)
	}
}
