package runner

import (
	"context"
	"errors"
	"slices"
	"strings"
	"time"

	"barnabas/test/chaos/workload"
)

// slowPowerCut is the kind of fault that Options.PowerCuts repeats.
const slowPowerCut = "power-cut-all-slow-disks"

// powerCutSpeedup divides the pauses of the pipelines in a run with Options.PowerCuts.
const powerCutSpeedup = 10

func powerCutScript(cuts int) string {
	return strings.Join(slices.Repeat([]string{slowPowerCut}, cuts), ",")
}

// cutAllPowerOnSlowDisks slows all disks, and cuts the power once every kind of client has been
// served on them. At full speed a sync of a disk in memory ends before a response arrives, so
// even a node that responds without waiting for its sync would lose nothing.
func cutAllPowerOnSlowDisks(in *injection) error {
	writes := 50 + in.rng.IntN(150)
	in.logf("%d writes a second", writes)
	for _, n := range in.nodes {
		for _, disk := range n.disks {
			// The limit ends with the process.
			if _, err := disk.Throttle(n.pid(), writes); err != nil {
				return err
			}
		}
	}
	err := in.require(context.WithoutCancel(in.ctx), "the clients make no progress", wholeLimit, in.load.progress())
	workload.Sleep(in.ctx, between(in.rng, 0, time.Second))
	return errors.Join(err, cutAllPower(in))
}
