package replica

import (
	"barnabas/internal/broker/replica/why"
	"barnabas/internal/protocol/kafka"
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
	out.GaplessEnd, err = catalog.Covered(h, h.LogStart)
	if err != nil {
		return nil, err
	}
	out.UploadedEnd, err = catalog.Covered(h, h.LocalStart)
	if err != nil {
		return nil, err
	}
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
