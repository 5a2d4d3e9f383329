package doctor

import (
	"fmt"

	"barnabas/internal/base/sorting"
)

const (
	hungMetric = "barnabas_log_directory_hung"
	hungAction = "Check the disk or volume, and dmesg. The node returns by itself when writes work again. Its metadata may be stale meanwhile, " +
		"so give doctor another node's address. See barnabas manual operate/hung-disk."
)

// judgeHungDisks reports the directories whose writes hang.
func (e *exam) judgeHungDisks() {
	for _, id := range sorting.Keys(e.disks) {
		e.addAffected(Critical, affected{Subjects: ofBroker(id), texts: e.disks[id].hung}, fmt.Sprintf("Broker %d has log directories whose writes hang", id), hungAction)
	}
}
