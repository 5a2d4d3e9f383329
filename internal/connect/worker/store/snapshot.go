package store

import (
	"maps"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/connect/worker/assign"
)

// Target is the state that a user has asked for.
type Target string

// The target states.
const (
	Started Target = "STARTED"
	Paused  Target = "PAUSED"
	Stopped Target = "STOPPED"
)

// Snapshot holds the configurations at one offset. It is immutable.
//
// A version is the offset that follows a record, so zero means that there is no such record.
type Snapshot struct {
	// Offset is the version of the last record.
	Offset int64
	// JobsVersion is that of the last record that requires a rebalance: one that adds or removes
	// a connector, or replaces its tasks.
	JobsVersion int64
	// DeletionVersion is that of the last record that removes a connector.
	DeletionVersion int64
	Connectors      map[string]*Connector
	SessionKey      SessionKey
	// Decision is nil if the group was created without one.
	Decision *Decision
}

// Connector is what the config topic says about one connector.
type Connector struct {
	Name    string
	Config  map[string]string
	Version int64
	Target  Target

	Tasks        []map[string]string
	TasksVersion int64
	// Current reports that a Barnabas worker planned Tasks from Config. Other tasks are not started.
	Current bool
	// Unfinished reports task records without a commit record. Compaction will remove the committed
	// records with the same keys, so the tasks have to be written again.
	Unfinished bool

	// FencedCount is the number of tasks that may have producers, as of FencedVersion.
	FencedCount   int
	FencedVersion int64
}

// Fenced reports whether the producers of all earlier generations of tasks are fenced.
func (c *Connector) Fenced() bool { return c.FencedVersion >= c.TasksVersion }

// Names returns the names of the connectors, sorted.
func (s *Snapshot) Names() []string {
	names := slices.AppendSeq([]string{}, maps.Keys(s.Connectors))
	sorting.Sort(names)
	return names
}

// Has reports whether a connector or task exists.
func (s *Snapshot) Has(job assign.Job) bool {
	c := s.Connectors[job.Connector]
	return c != nil && job.Task < len(c.Tasks)
}

// Jobs returns all connectors and tasks.
func (s *Snapshot) Jobs() (jobs []assign.Job) {
	for _, name := range s.Names() {
		for task := -1; task < len(s.Connectors[name].Tasks); task++ {
			jobs = append(jobs, assign.Job{Connector: name, Task: task})
		}
	}
	return jobs
}
