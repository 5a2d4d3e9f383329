package why

import "barnabas/internal/protocol/kafka"

// Tiering is what a tiered replica knows without the catalog of remote segments.
type Tiering struct {
	LocalStart          kafka.Offset `json:"localLogStartOffset"`
	Leads               bool         `json:"leads"`
	CopyDisabled        bool         `json:"copyDisabled"`
	LocalRetentionMs    int64        `json:"localRetentionMs"`    // -1: no limit
	LocalRetentionBytes int64        `json:"localRetentionBytes"` // -1: no limit
	CopyLagMs           int64        `json:"copyLagMs"`           // 0: no delay; -1: no limit
	CopyLagBytes        int64        `json:"copyLagBytes"`        // 0: no delay; -1: no limit
	// CatalogError says why Facts.Remote is nil.
	CatalogError string `json:"catalogError,omitempty"`
	// UploadError is why this broker's last upload or deletion failed; "": it succeeded.
	UploadError   string            `json:"uploadError,omitempty"`
	UploadErrorAt kafka.TimestampMs `json:"uploadErrorAt,omitempty"`
	// Unreadable are the remote segments that recent reads on this broker found damaged or missing.
	Unreadable []Unreadable `json:"unreadable,omitempty"`
}

// Unreadable is the last failed read of a remote segment.
type Unreadable struct {
	Base  kafka.Offset      `json:"baseOffset"`
	End   kafka.Offset      `json:"endOffset"` // exclusive
	Error string            `json:"error"`
	At    kafka.TimestampMs `json:"at"`
}

// maxUnreadable is the number of unreadable segments that get a reason of their own.
const maxUnreadable = 5

// Remote describes the finished remote segments of a replica's history, from its log start on.
type Remote struct {
	Bytes    int64 `json:"bytes"`
	Segments int   `json:"segments"`
	// GaplessEnd and UploadedEnd are the first offsets that no remote segment holds, from the log
	// start and from the local log start on.
	GaplessEnd  kafka.Offset `json:"gaplessEndOffset"`
	UploadedEnd kafka.Offset `json:"uploadedEndOffset"`
	// ConfirmedEnd is at most UploadedEnd. This broker has not found the segment there in its own store.
	ConfirmedEnd kafka.Offset `json:"confirmedEndOffset"`
	// Doubt says why the metadata may be incomplete, so that nothing counts as confirmed.
	Doubt string `json:"doubt,omitempty"`
	// LagBytes and LagSegments count the sealed segments that wait for their upload. The first of
	// them ends at NextUploadEnd.
	LagBytes      int64        `json:"lagBytes"`
	LagSegments   int          `json:"lagSegments"`
	NextUploadEnd kafka.Offset `json:"nextUploadEndOffset,omitempty"`
}

// tiered explains a tiered partition.
func (x *explanation) tiered() {
	f := x.f
	if f.Tiering.LocalStart < f.LogEnd {
		x.add("tiered", 0, "offsets %d to %d are local: %s in %s", f.Tiering.LocalStart, f.LogEnd-1, size(f.Bytes), count(int64(f.Segments), "segment"))
	} else {
		x.add("tiered", 0, "no records are local")
	}
	if f.Remote == nil {
		x.add("tiered", 0, "no segment is deleted now, because %s", f.Tiering.CatalogError)
	} else {
		x.remote()
		x.upload()
		x.localRetention()
		x.totalRetention()
	}
	x.unreadable()
	if t := f.Tiering; t.UploadError != "" {
		x.add("failure", 0, "the last upload or remote deletion failed at %s and is retried: %s", when(t.UploadErrorAt), t.UploadError)
	}
	x.logStart()
	if f.Active.Bytes > 0 && !f.Tiering.CopyDisabled {
		x.add("segment", 0, "the active segment has %s and is not uploaded before it rolls: at %s (segment.bytes), after segment.ms even without a new record, or when it exceeds the local retention",
			size(f.Active.Bytes), size(f.SegmentBytes))
	}
}

func (x *explanation) remote() {
	f := x.f
	r := x.f.Remote
	if r.Segments == 0 {
		x.add("tiered", 0, "no records are in remote storage")
	} else {
		x.add("tiered", 0, "offsets %d to %d are in remote storage: %s in %s", f.LogStart, r.UploadedEnd-1, size(r.Bytes), count(int64(r.Segments), "segment"))
	}
	if r.ConfirmedEnd < r.UploadedEnd && r.Doubt == "" {
		x.add("tiered", 0, "offsets %d to %d are recorded as uploaded, but this broker has not confirmed that its own store has them", r.ConfirmedEnd, r.UploadedEnd-1)
	}
	if r.GaplessEnd < f.Tiering.LocalStart {
		x.add("failure", 0, "offset %d is neither local nor in a remote segment of this replica's history, so readers wait there; check it with barnabas cluster verify-remote", r.GaplessEnd)
	}
}

func (x *explanation) unreadable() {
	all := x.f.Tiering.Unreadable
	for _, u := range all[:min(len(all), maxUnreadable)] {
		x.add("failure", 0, "a read at %s found the remote segment with offsets %d to %d damaged or missing, and consumers cannot pass it until the object is restored: %s",
			when(u.At), u.Base, u.End-1, u.Error)
	}
	if len(all) > maxUnreadable {
		x.add("failure", 0, "in all, reads found %s damaged or missing; barnabas cluster verify-remote checks every segment", count(int64(len(all)), "remote segment"))
	}
}

// upload says what the next upload waits for.
func (x *explanation) upload() {
	f := x.f
	t := x.f.Tiering
	r := x.f.Remote
	waiting := count(int64(r.LagSegments), "sealed segment") + " with " + size(r.LagBytes)
	switch {
	case t.CopyDisabled:
		x.add("upload", 0, "remote.log.copy.disable is true, so nothing is uploaded")
	case r.LagSegments == 0:
		x.add("upload", 0, "every sealed segment is uploaded")
	case !t.Leads:
		x.add("upload", 0, "not uploaded yet: %s. Only the leader uploads, and this replica does not lead", waiting)
	case r.NextUploadEnd > f.HighWatermark:
		x.add("upload", 0, "not uploaded yet: %s. The first extends beyond the high watermark %d, and only committed records are uploaded", waiting, f.HighWatermark)
	case r.NextUploadEnd > f.LastStableOffset:
		x.add("upload", 0, "not uploaded yet: %s. An open transaction begins at offset %d, and uploads stop there", waiting, f.LastStableOffset)
	case t.UploadError != "":
		x.add("upload", 0, "not uploaded yet: %s, because the last attempt failed", waiting)
	case t.CopyLagMs != 0 && t.CopyLagBytes != 0:
		x.add("upload", 0, "not uploaded yet: %s. remote.copy.lag.ms=%d and remote.copy.lag.bytes=%d delay uploads", waiting, t.CopyLagMs, t.CopyLagBytes)
	default:
		x.add("upload", 0, "not uploaded yet: %s. The upload is under way, or waits for a thread or for remote.log.manager.copy.max.bytes.per.second", waiting)
	}
}

// localRetention says what keeps the oldest local segment.
func (x *explanation) localRetention() {
	f := x.f
	t := x.f.Tiering
	if f.Remote.Doubt != "" {
		x.add("local-retention", 0, "local retention deletes nothing now, because %s", f.Remote.Doubt)
		return
	}
	if f.Segments < 2 || t.CopyDisabled {
		return
	}
	due := f.Oldest.LargestTimestamp + t.LocalRetentionMs
	expires := t.LocalRetentionMs >= 0 && due >= f.Oldest.LargestTimestamp && due <= latest
	switch {
	case f.Oldest.End > f.Remote.UploadedEnd:
		x.add("local-retention", 0, "the oldest local segment stays until it is uploaded, whatever local.retention.ms and local.retention.bytes say")
	case f.Oldest.End > f.Remote.ConfirmedEnd:
		x.add("local-retention", 0, "the oldest local segment stays until this broker has found its upload in the store, whatever local.retention.ms and local.retention.bytes say")
	case t.LocalRetentionBytes >= 0 && f.Bytes-f.Oldest.Bytes >= t.LocalRetentionBytes:
		x.add("local-retention", f.NextCheck, "the oldest local segment is uploaded and exceeds local.retention.bytes (%s). The next retention check deletes its local copy at %s",
			size(t.LocalRetentionBytes), when(f.NextCheck))
	case expires:
		gone := x.check(due + 1)
		x.add("local-retention", gone, "the oldest local segment is uploaded. With local.retention.ms=%d (%s), its local copy is deleted at the retention check at %s",
			t.LocalRetentionMs, span(t.LocalRetentionMs), when(gone))
	default:
		x.add("local-retention", 0, "the oldest local segment is uploaded, but local.retention.ms=%d and local.retention.bytes=%d keep its local copy", t.LocalRetentionMs, t.LocalRetentionBytes)
	}
}

// totalRetention names the limits of the local and the remote segments together.
func (x *explanation) totalRetention() {
	f := x.f
	if !f.Delete {
		x.add("cleanup-policy", 0, "cleanup.policy is empty: only segments below the log start offset are deleted from remote storage")
		return
	}
	if f.RetentionMs < 0 {
		x.add("retention-ms", 0, "retention.ms is -1: there is no time limit")
	} else {
		x.add("retention-ms", 0, "the leader deletes a segment everywhere once its newest record is older than retention.ms=%d (%s)", f.RetentionMs, span(f.RetentionMs))
	}
	if f.RetentionBytes < 0 {
		x.add("retention-bytes", 0, "retention.bytes is -1: there is no size limit")
	} else {
		x.add("retention-bytes", 0, "retention.bytes is %s, and the remote segments with those that are only local have %s", size(f.RetentionBytes), size(f.Remote.Bytes+f.Remote.LagBytes+f.Active.Bytes))
	}
}
