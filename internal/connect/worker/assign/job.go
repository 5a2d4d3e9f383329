package assign

import (
	"cmp"
	"math"
	"strconv"
)

// MaxNameBytes is the longest connector name that an assignment can hold.
const MaxNameBytes = math.MaxInt16

// Job is what a worker runs: a connector, or one of its tasks.
type Job struct {
	Connector string
	// Task is -1 for the connector itself.
	Task int
}

// Connector returns the job of a connector itself.
func Connector(name string) Job { return Job{Connector: name, Task: -1} }

// IsTask reports whether the job is a task.
func (j Job) IsTask() bool { return j.Task >= 0 }

// String returns the name of a connector, or Kafka's id of a task, such as "orders-0".
func (j Job) String() string {
	if j.IsTask() {
		return j.Connector + "-" + strconv.Itoa(j.Task)
	}
	return j.Connector
}

// Compare orders jobs by connector. A connector precedes its tasks.
func Compare(a, b Job) int {
	return cmp.Or(cmp.Compare(a.Connector, b.Connector), cmp.Compare(a.Task, b.Task))
}

// Member is a worker that has joined.
type Member struct {
	ID string
	// URL identifies the worker across restarts.
	URL string
	// Jobs are those that the worker still runs.
	Jobs []Job
	// RunsOwned is true if the worker confines connectors that have an owner.
	RunsOwned bool
}

// Change is what a round means for one member.
type Change struct {
	// Jobs are the jobs to start. Under the eager protocol they are all jobs of the member.
	Jobs    []Job
	Revoked []Job
}
