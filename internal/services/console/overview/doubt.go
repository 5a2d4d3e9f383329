package overview

import "barnabas/internal/clientkit/doctor"

// doubt marks the counts of a report that were read before a check hung, and so may no longer be true.
type doubt struct{ brokers, partitions bool }

func doubtAll() doubt { return doubt{brokers: true, partitions: true} }

// withhold returns report, which may be nil, without the doubted counts. The presences stay if they already
// have a broker that does not respond, since that explains the wait.
func (d doubt) withhold(report *doctor.Report) *doctor.Report {
	if report == nil {
		return nil
	}
	rest := *report
	if d.brokers && !report.HasSilentBroker() {
		rest.Presences = nil
	}
	if d.partitions {
		rest.Conditions = nil
	}
	return &rest
}
