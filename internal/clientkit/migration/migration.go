package migration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/config"
	"barnabas/internal/protocol/adminconn"
)

// Severity is the kind of a finding.
type Severity string

// The severities, in the order of a report.
const (
	Blocker Severity = "blocker" // a node would not start, or clients would fail
	Change  Severity = "change"  // the cluster would behave differently
	Unknown Severity = "unknown" // could not be read in this run
	Manual  Severity = "manual"  // no request shows it, so the operator has to check
	Note    Severity = "note"    // needs no action
)

// Severities returns all severities in the order of a report.
func Severities() []Severity { return []Severity{Blocker, Change, Unknown, Manual, Note} }

// The statuses of a report. They are those of package doctor.
const (
	OK       = "ok"
	Warning  = "warning"  // there is a Change or an Unknown
	Critical = "critical" // there is a Blocker
)

// Finding is one problem, for all the nodes or topics that have it.
type Finding struct {
	Severity Severity  `json:"severity"`
	Check    string    `json:"check"`
	Problem  string    `json:"problem"`
	Affected []string  `json:"affected,omitempty"`
	Action   string    `json:"action,omitempty"`
	Edits    []Edit    `json:"edits,omitempty"`
	Commands []Command `json:"commands,omitempty"`
}

// Edit is a change of one setting in a file.
type Edit struct {
	File string `json:"file"`
	Line int    `json:"line,omitempty"` // where the setting begins; 0 adds one
	Key  string `json:"key"`
	Text string `json:"text,omitempty"` // the new line; "" removes the setting
}

// Report is the result of Run.
type Report struct {
	Status    string    `json:"status"`
	ClusterID string    `json:"clusterId"`
	Nodes     []Node    `json:"nodes"`
	Findings  []Finding `json:"findings"`
}

// Node is a member of the cluster.
type Node struct {
	ID      int32  `json:"id"`
	Release string `json:"release,omitempty"` // "Barnabas" or such as "Apache Kafka 3.9"
	File    string `json:"file,omitempty"`
}

// Server has the rules of a node that are not in package config. node.Rules implements it.
type Server interface {
	Refusals(c *config.Broker, log *slog.Logger) []config.Refusal
	IgnoresDynamic(k *config.Key) bool
}

// Options are the input of Run.
type Options struct {
	Server Server
	Files  []string
	// Environ is searched for KAFKA_OPTS and for the variables that a file refers to.
	Environ []string
	// Bootstrap and CommandConfig are repeated in commands.
	Bootstrap, CommandConfig string
	// Timeout bounds each request.
	Timeout time.Duration
}

// review is one run.
type review struct {
	Options
	conn     *adminconn.Conn
	files    map[int32]*file // by node id
	state    *balance.State
	nodes    []*node          // sorted by id
	levels   map[string]int16 // the finalized features
	findings []Finding
	listed   []map[any]bool // the items in the lists of each finding
}

// Run checks the cluster of conn. It fails only if a file cannot be read, or two are for one node.
func Run(ctx context.Context, conn *adminconn.Conn, o Options) (*Report, error) {
	r := &review{Options: o, conn: conn, files: map[int32]*file{}, levels: map[string]int16{}}
	for _, name := range o.Files {
		if err := r.checkFile(name); err != nil {
			return nil, err
		}
	}
	if r.readCluster(ctx) {
		r.checkReleases()
		r.checkFeatures()
		r.checkRunningSettings()
		r.checkDynamicSettings()
		r.checkTopics(ctx)
		r.checkGroups(ctx)
		r.checkACLs(ctx, r.anyBroker())
	}
	return r.report(), nil
}

func (r *review) report() *Report {
	report := &Report{Status: OK, Nodes: []Node{}, Findings: append([]Finding{}, r.findings...)}
	sorting.SortStableFunc(report.Findings, func(a, b Finding) int {
		return cmp.Compare(slices.Index(Severities(), a.Severity), slices.Index(Severities(), b.Severity))
	})
	if len(report.Findings) > 0 {
		statuses := map[Severity]string{Blocker: Critical, Change: Warning, Unknown: Warning}
		report.Status = cmp.Or(statuses[report.Findings[0].Severity], OK)
	}
	if r.state != nil {
		report.ClusterID = r.state.ClusterID
	}
	for _, n := range r.nodes {
		described := Node{ID: n.id, Release: n.release()}
		if f := r.files[n.id]; f != nil {
			described.File = f.name
		}
		report.Nodes = append(report.Nodes, described)
	}
	return report
}

// add merges a finding into an earlier one with the same texts, or appends it.
func (r *review) add(f Finding) {
	i := slices.IndexFunc(r.findings, func(old Finding) bool {
		return old.Severity == f.Severity && old.Check == f.Check && old.Problem == f.Problem && old.Action == f.Action
	})
	if i < 0 {
		i = len(r.findings)
		r.findings = append(r.findings, Finding{Severity: f.Severity, Check: f.Check, Problem: f.Problem, Action: f.Action})
		r.listed = append(r.listed, map[any]bool{})
	}
	merged := &r.findings[i]
	merged.Affected = appendNew(merged.Affected, f.Affected, r.listed[i])
	merged.Edits = appendNew(merged.Edits, f.Edits, r.listed[i])
	merged.Commands = appendNew(merged.Commands, f.Commands, r.listed[i])
}

func appendNew[T comparable](list, more []T, listed map[any]bool) []T {
	for _, item := range more {
		if !listed[item] {
			listed[item] = true
			list = append(list, item)
		}
	}
	return list
}

// unread reports something that a request did not return.
func (r *review) unread(check, what string, err error, affected ...string) {
	f := Finding{Severity: Unknown, Check: check, Affected: affected}
	switch {
	case errors.Is(err, kerr.ClusterAuthorizationFailed), errors.Is(err, kerr.TopicAuthorizationFailed):
		f.Problem = fmt.Sprintf("Not checked, for lack of a permission: %s.", what)
		f.Action = "Use a principal with Describe and DescribeConfigs on the cluster and on all topics."
	default:
		f.Problem = fmt.Sprintf("Not checked: %s (%v).", what, err)
		f.Action = "Check the cluster's health, or allow more time with --timeout."
		f.Commands = []Command{r.command("doctor")}
	}
	r.add(f)
}
