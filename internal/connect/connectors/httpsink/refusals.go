package httpsink

import (
	"fmt"

	"barnabas/client"
	"barnabas/connect"
)

// refusals is what has not been delivered since the last 2xx response. A wrong address, template or
// proxy makes every record look bad, so only a later success shows that the records were at fault (invariant 8).
type refusals struct {
	// limit is max.consecutive.bad.records. With zero nothing is noted.
	limit int
	count int
	// first holds the lowest offset of such a record in each partition.
	first client.Offsets
}

// hold keeps a record's offset from being committed until reset.
func (u *refusals) hold(r *connect.Record) {
	if u.limit == 0 {
		return
	}
	partition := partitionOf(r.Origin)
	if held, found := u.first[partition]; !found || r.Origin.Offset < held.Offset {
		u.first[partition] = client.At(r.Origin.Offset)
	}
}

// add holds a bad record. It returns a fatal error if there are too many.
func (u *refusals) add(r *connect.Record, cause error) error {
	u.hold(r)
	u.count++
	if u.limit == 0 || u.count <= u.limit {
		return nil
	}
	return connect.Fatal(fmt.Errorf("%d records in a row were not delivered, so the API or the configuration may be at fault; "+
		"a restart sends them again, and max.consecutive.bad.records=0 would skip them: %w", u.count, cause))
}

func (u *refusals) reset() {
	u.count = 0
	clear(u.first)
}
