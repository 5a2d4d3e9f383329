package doctor

import (
	"maps"
	"slices"

	"barnabas/internal/base/sorting"
)

// Severity is how urgent a finding is.
type Severity string

// The severities. Only Warning and Critical make a cluster unhealthy.
const (
	OK       Severity = "ok"       // of a report: no warning and nothing critical
	Note     Severity = "note"     // may be intended, or could not be checked
	Warning  Severity = "warning"  // the cluster works, with less redundancy or speed
	Critical Severity = "critical" // clients fail, or data is at risk
)

func (s Severity) rank() int { return slices.Index([]Severity{OK, Note, Warning, Critical}, s) }

// Finding is one problem.
type Finding struct {
	Subjects
	Severity Severity `json:"severity"`
	Check    string   `json:"check"` // one of Report.Checks
	Problem  string   `json:"problem"`
	Examples []string `json:"examples,omitempty"` // at most maxExamples of the affected resources
	Action   string   `json:"action"`
	// Unchecked is set if the problem is that something could not be checked.
	Unchecked bool `json:"unchecked,omitempty"`
}

const maxExamples = 10

// Subjects are the topics and brokers that a finding is about, at most maxExamples of each.
type Subjects struct {
	Topics  []string `json:"topics,omitempty"`
	Brokers []int32  `json:"brokers,omitempty"`
}

func ofBroker(id int32) Subjects { return Subjects{Brokers: []int32{id}} }

func addSubject[T comparable](list []T, subject T) []T {
	if len(list) == maxExamples || slices.Contains(list, subject) {
		return list
	}
	return append(list, subject)
}

// affected collects the resources of one finding.
type affected struct {
	Subjects
	texts []string
}

// add adds a resource of a topic, with the brokers that cause its problem.
func (a *affected) add(text, topic string, brokers ...int32) {
	a.texts = append(a.texts, text)
	a.Topics = addSubject(a.Topics, topic)
	for _, id := range brokers {
		a.Brokers = addSubject(a.Brokers, id)
	}
}

func (a *affected) addBroker(text string, id int32) {
	a.texts = append(a.texts, text)
	a.Brokers = addSubject(a.Brokers, id)
}

func (a *affected) sorted() affected {
	sorting.Sort(a.texts)
	sorting.Sort(a.Topics)
	return *a
}

func topicsNamed(names []string) affected {
	return affected{Topics: slices.Clone(names[:min(len(names), maxExamples)]), texts: names}
}

// Presence is whether a broker runs.
type Presence string

// The presences. Only the controller changes the metadata, so without one a dead broker stays Silent.
const (
	Responds Presence = "responds" // it is live, and has responded at its advertised address
	Silent   Presence = "silent"   // the metadata lists it as live, but it has not responded there
	Down     Presence = "down"     // it is fenced or unregistered
)

// Verdict is a report in one word.
type Verdict string

// The verdicts, from the best to the worst.
const (
	Healthy       Verdict = "healthy"
	PartlyChecked Verdict = "partlyChecked" // nothing was found, but not everything has been checked
	HasWarnings   Verdict = "warning"
	IsCritical    Verdict = "critical"
	Unreachable   Verdict = "unreachable" // no broker has returned the metadata
)

// Report is the result of Run.
type Report struct {
	Status     Severity  `json:"status"` // OK, Warning or Critical
	Verdict    Verdict   `json:"verdict"`
	ClusterID  string    `json:"clusterId"`
	Brokers    int       `json:"brokers"`
	Partitions int       `json:"partitions"`
	Addresses  int       `json:"addresses"` // how many advertised addresses were dialed
	Checks     []string  `json:"checks"`    // the checks that were attempted
	Findings   []Finding `json:"findings"`  // the most urgent first
	// Presences are by broker id. They are nil without the listeners check.
	Presences map[int32]Presence `json:"presences,omitempty"`
	// Conditions counts the partitions. It is nil without the partitions check, and if the metadata may be outdated.
	Conditions map[Condition]int `json:"conditions,omitempty"`

	pending     []string // the checks that are still to run, or that Options.Brief has left out
	unreachable bool
	leaderless  bool // no active controller responds
}

// HasSilentBroker reports whether the metadata lists a broker as live that has not responded.
func (r *Report) HasSilentBroker() bool {
	return slices.Contains(slices.Collect(maps.Values(r.Presences)), Silent)
}

// conclude sorts the findings, and derives the status and the verdict.
func (r *Report) conclude() {
	sorting.SortStableFunc(r.Findings, func(a, b Finding) int { return b.Severity.rank() - a.Severity.rank() })
	r.Status = OK
	if len(r.Findings) > 0 && r.Findings[0].Severity.rank() > Note.rank() {
		r.Status = r.Findings[0].Severity
	}
	switch {
	case r.unreachable:
		r.Verdict = Unreachable
	case r.Status == Critical:
		r.Verdict = IsCritical
	case r.Status == Warning:
		r.Verdict = HasWarnings
	case len(r.pending) > 0 || slices.ContainsFunc(r.Findings, func(f Finding) bool { return f.Unchecked }):
		r.Verdict = PartlyChecked
	default:
		r.Verdict = Healthy
	}
}

// Finished reports whether no check is still to run.
func (r *Report) Finished() bool { return len(r.pending) == 0 }

// FilledFrom returns r with the results of an earlier report for the checks that r has not run yet.
// The counts of partitions do not outlast the quorum or a change of the brokers. Neither report is changed.
func (r *Report) FilledFrom(earlier *Report) *Report {
	isFilled := func(check string) bool {
		return slices.Contains(r.pending, check) && slices.Contains(earlier.Checks, check)
	}
	filled := *r
	filled.Checks = slices.Concat(r.Checks, slices.DeleteFunc(slices.Clone(r.pending), func(check string) bool { return !isFilled(check) }))
	filled.pending = slices.DeleteFunc(slices.Clone(r.pending), isFilled)
	filled.Findings = slices.Clone(r.Findings)
	for _, f := range earlier.Findings {
		if isFilled(f.Check) {
			filled.Findings = append(filled.Findings, f)
		}
	}
	if isFilled(listenersCheck) {
		filled.Presences = earlier.Presences
	}
	if isFilled(partitionsCheck) && !r.leaderless && maps.Equal(filled.Presences, earlier.Presences) {
		filled.Conditions = earlier.Conditions
	}
	filled.conclude()
	return &filled
}

// Confirms reports whether the checks of r have found what they found for an earlier report. It does not
// compare texts, which contain ages and lags.
func (r *Report) Confirms(earlier *Report) bool {
	before := slices.DeleteFunc(slices.Clone(earlier.Findings), func(f Finding) bool { return !slices.Contains(r.Checks, f.Check) })
	return maps.Equal(r.Presences, earlier.Presences) && slices.EqualFunc(r.Findings, before, func(a, b Finding) bool {
		return a.Check == b.Check && a.Severity == b.Severity && slices.Equal(a.Brokers, b.Brokers)
	})
}
