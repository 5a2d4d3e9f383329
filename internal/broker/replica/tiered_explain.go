package replica

import (
	"errors"

	"barnabas/internal/broker/replica/why"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

// tieredFacts adds what is known of the remote part of an online, tiered replica.
func (p *Partition) tieredFacts(f *why.Facts, r *role) {
	t := &r.settings.topic
	snap := r.log.Snapshot()
	f.Tiering = &why.Tiering{
		LocalStart:          snap.LocalStart(),
		Leads:               r.code == kafka.ErrNone,
		CopyDisabled:        t.RemoteLogCopyDisable,
		LocalRetentionMs:    t.LocalRetentionMs,
		LocalRetentionBytes: t.LocalRetentionBytes,
		CopyLagMs:           t.RemoteCopyLagMs,
		CopyLagBytes:        t.RemoteCopyLagBytes,
	}
	if uploads := p.env.remote.Uploads; uploads != nil {
		if reason, at := uploads.UploadError(p.id); reason != "" {
			f.Tiering.UploadError = reason
			f.Tiering.UploadErrorAt = at.UnixMilli()
		}
	}
	if reads := p.env.remote.Reads; reads != nil {
		for _, d := range reads.Unreadable(p.history(snap)) {
			f.Tiering.Unreadable = append(f.Tiering.Unreadable, why.Unreadable{Base: d.Start, End: d.Last + 1, Error: d.Err.Error(), At: d.At.UnixMilli()})
		}
	}
	var err error
	f.Remote, err = p.remoteFacts(snap)
	if err != nil {
		f.Tiering.CatalogError = err.Error()
	}
}

func (p *Partition) remoteFacts(snap *commitlog.Snapshot) (*why.Remote, error) {
	catalog := p.env.remote.Catalog
	h := p.history(snap)
	segments, err := catalog.Segments(h, h.LogStart)
	if err != nil {
		return nil, err
	}
	out := &why.Remote{Segments: len(segments)}
	for i := range segments {
		out.Bytes += int64(segments[i].Size)
	}
	out.GaplessEnd, _ = recordedRun(h, segments, h.LogStart)
	_, out.UploadedEnd = recordedRun(h, segments, h.LocalStart)
	out.ConfirmedEnd, err = catalog.Covered(h, h.LocalStart)
	if errors.Is(err, remotelog.ErrNotReady) {
		return nil, err
	}
	if err != nil {
		out.ConfirmedEnd = h.LocalStart
		out.Doubt = err.Error()
	}
	out.ConfirmedEnd = min(out.ConfirmedEnd, out.UploadedEnd) // an upload may have ended since Segments
	snap.SealedSizes(func(_, next kafka.Offset, size int64) {
		if next <= out.UploadedEnd {
			return
		}
		if out.LagSegments == 0 {
			out.NextUploadEnd = next
		}
		out.LagSegments++
		out.LagBytes += size
	})
	return out, nil
}

// recordedRun returns the end of the gapless run of segments from an offset on, and the end of its
// last segment that belongs to h as a whole. Unlike Covered, it does not depend on this broker's store.
func recordedRun(h remotelog.History, segments []remotelog.Segment, from kafka.Offset) (end, wholeEnd kafka.Offset) {
	end = from
	wholeEnd = from
	for _, s := range segments {
		if s.Start > end {
			continue
		}
		shared := h.SharedEnd(s)
		end = max(end, shared)
		if shared > s.Last {
			wholeEnd = max(wholeEnd, shared)
		}
	}
	return end, wholeEnd
}
