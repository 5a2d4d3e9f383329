package catalog

import (
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/protobuf"
)

// origin says who stored a Protobuf text in which a message has two indexes. Release 0.2 and
// Confluent's registry print the same text, but their readers count differently. Of the two, only
// that release wrote in transactions. Later releases do too, so their records name the origin.
type origin string

// These values are stored in _schemas. The first is the commit of release 0.2.
const (
	earlierRelease origin = "e911f70"
	otherOrigin    origin = "other"
)

func (d *Definition) needsOrigin() bool {
	return d.Type == schemas.Protobuf && protobuf.HasTwoNumberings(d.Schema)
}

// originOf returns the origin that the id of v has already, or else own.
func (s *Snapshot) originOf(v *Version, own origin) origin {
	if holder := s.ByID(ContextOf(v.Subject), v.ID, ""); holder != nil && holder.Origin != "" {
		return holder.Origin
	}
	return own
}

// settleOrigin gives a replayed version its origin. inherited is true if that is known only
// from an earlier record, which compaction can remove.
func (s *Snapshot) settleOrigin(v *Version, transactional bool) (inherited bool) {
	if v.Origin != "" || !v.needsOrigin() {
		return false
	}
	own := otherOrigin
	if transactional {
		own = earlierRelease
	}
	v.Origin = s.originOf(v, own)
	return v.Origin != own
}

// newOrigin returns the origin of a version that is being registered.
func (s *Snapshot) newOrigin(v *Version, c *candidate) origin {
	switch {
	case !v.needsOrigin():
		return ""
	case c.marked:
		return s.originOf(v, earlierRelease)
	}
	return s.originOf(v, otherOrigin)
}
