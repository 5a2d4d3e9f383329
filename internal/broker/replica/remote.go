package replica

import "barnabas/internal/remotelog"

// Remote connects the replicas of tiered topics with the store that holds their older segments.
type Remote struct {
	Catalog     remotelog.Catalog
	Checkpoints remotelog.Checkpoints
	Observer    remotelog.Observer
	// Uploads may be nil.
	Uploads remotelog.Uploads
	Reads   remotelog.Reads
}
