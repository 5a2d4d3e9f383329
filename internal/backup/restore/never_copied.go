package restore

import (
	"barnabas/internal/backup/restore/archive"
	"barnabas/internal/backup/state"
)

// describeLostRanges warns of the offsets of the restored topics that the backup never copied.
//
// They are no loss of this restore. A point names such a range only after the cluster has deleted its records, so
// the topic did not have them at the time of the point either. If the user asks for a time at which the topic
// still had them, that time is within an outage, and the cut by time reports them as a loss.
func (r *review) describeLostRanges() {
	for _, t := range r.Topics {
		var ranges []state.LostRange
		for number := range int32(t.Partitions) {
			ranges = append(ranges, r.point.Lost[t.partitionID(number)]...)
		}
		if offsets, noticed := state.SumLost(ranges); offsets > 0 {
			r.Warn("Topic %s had %d older offsets that no restore point has, because the cluster deleted them before they were copied, the last by %s. "+
				"They were gone at the time of this point too. barnabas cluster restore-points lists them.", t.Source, offsets, archive.FormatTime(noticed))
		}
	}
}
