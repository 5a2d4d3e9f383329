package restore

import "barnabas/internal/backup/ends"

// EndsOf returns where the partitions of a plan end. After its execution, they also have the gaps that it has found.
func EndsOf(p *Plan) (all []ends.Partition) {
	for _, t := range p.Topics {
		for number := range t.extents {
			end := ends.Of(p.point.Point, t.partitionID(int32(number)))
			end.Next = t.nextOffset(int32(number))
			for _, lost := range t.skipped.lost[int32(number)] {
				end.Gaps = append(end.Gaps, ends.Range{From: lost.From, To: lost.To})
			}
			all = append(all, end)
		}
	}
	return all
}
