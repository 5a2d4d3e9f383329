// Package testrun has the defaults of the project's unit tests: those of a test binary that takes long,
// and those of a node inside a test.
package testrun

import (
	"flag"
	"os"
	"runtime"
	"runtime/debug"
	"strconv"
)

// minParallel is how many parallel tests may run at once on any machine. Go's default is one for each
// core, but a test with a node mostly waits for heartbeats, elections and timeouts.
const minParallel = 6

// Tune lets more parallel tests run at once, and collects garbage less often, which saves about a
// quarter of the CPU time of a model or a simulation. It parses the flags. The flag -parallel and
// the variable GOGC still decide if they are given, and benchmarks keep Go's default collection.
func Tune() {
	parallel := max(minParallel, runtime.GOMAXPROCS(0))
	if err := flag.Set("test.parallel", strconv.Itoa(parallel)); err != nil {
		panic("BUG: testrun.Tune was called outside TestMain: " + err.Error())
	}
	flag.Parse()
	if os.Getenv("GOGC") == "" && flag.Lookup("test.bench").Value.String() == "" {
		debug.SetGCPercent(400)
	}
}
