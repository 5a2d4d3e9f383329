// Package status has the documents that "barnabas backup" and "barnabas standby" serve at /status, and that
// doctor and the console read. Each service judges its own state, so that all of them report the same problems.
//
// # Terms
//
//   - Protected: a record is protected if the newest restore point can restore it.
//   - Standby: a StandbyReport is about "barnabas standby", which keeps a second cluster up to date. Report.Standby
//     is unrelated: it marks an instance of "barnabas backup" that waits while another writes the backup.
//
// # Layout
//
// Files:
//
//	status.go   the backup's report, and the parts of both
//	standby.go  the standby's report
package status

import "time"

// Path is the route of a Report or a StandbyReport.
const Path = "/status"

// Report is the state of a backup service. Its times are by the service's clock.
type Report struct {
	Time time.Time `json:"time"`
	// ClusterID is empty before the first round.
	ClusterID string `json:"clusterId"`
	Store     string `json:"store"`
	// Standby is set while another instance writes the backup.
	Standby bool `json:"standby"`
	// ProtectedUntil is when the last complete round began. It is newer than Newest if nothing has changed.
	ProtectedUntil time.Time `json:"protectedUntil,omitzero"`
	Newest         Point     `json:"newestPoint,omitzero"`
	Oldest         Point     `json:"oldestPoint,omitzero"`
	// Topics counts those whose records are copied.
	Topics int `json:"topics"`
	// ClusterTopics counts those that the service can see, chosen or not, without the internal ones.
	ClusterTopics int `json:"clusterTopics"`
	// UnprotectedTopics counts the chosen topics with records that the newest point lacks. Unprotected
	// has those with the oldest records.
	UnprotectedTopics int       `json:"unprotectedTopics"`
	Unprotected       []Topic   `json:"unprotected"`
	Problems          []Problem `json:"problems"`
}

// Point is a restore point.
type Point struct {
	Number int64     `json:"number"`
	Time   time.Time `json:"time"`
}

// Topic is the unprotected records of a topic.
type Topic struct {
	Name    string `json:"name"`
	Offsets int64  `json:"offsets"`
	// Oldest is the time of the oldest of them in any partition, if that is known.
	Oldest time.Time `json:"oldest,omitzero"`
}

// Severity is how urgent a Problem is.
type Severity string

// The severities, which are those of doctor.
const (
	Note     Severity = "note"     // may be intended
	Warning  Severity = "warning"  // needs attention
	Critical Severity = "critical" // records are not protected
)

// Problem is something that an operator should know, in sentences.
type Problem struct {
	Severity Severity `json:"severity"`
	Text     string   `json:"text"`
	Details  []string `json:"details,omitempty"`
	Action   string   `json:"action"`
}
