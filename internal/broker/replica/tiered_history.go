package replica

import (
	"barnabas/internal/remotelog"
	"barnabas/internal/storage/commitlog"
)

// isTiered reports whether the partition has tiered storage. Then env.remote is not nil. It takes no lock.
func (p *Partition) isTiered() bool { return p.env.remote != nil && p.role.Load().settings.log.Tiered }

// history describes a snapshot of the partition's log to the catalog. It copies nothing.
func (p *Partition) history(snap *commitlog.Snapshot) remotelog.History {
	return remotelog.History{
		Partition:  p.id,
		Epochs:     snap.Epochs(),
		LogStart:   snap.LogStart(),
		LocalStart: snap.LocalStart(),
		LogEnd:     snap.LogEnd(),
	}
}
