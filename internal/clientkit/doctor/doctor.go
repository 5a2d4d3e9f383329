package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/clientkit/balance"
	"barnabas/internal/protocol/adminconn"
)

// Options adjust Run. All are optional.
type Options struct {
	// SecurityProtocol is the client's security.protocol, for explaining a mismatch. The
	// default is PLAINTEXT.
	SecurityProtocol string
	// Timeout bounds each connection and request. The default is 10 s.
	Timeout time.Duration
	// Observe is how long a reassignment or a broker's replication must make no progress to count as
	// stuck. The default of 15 s is longer than the pauses of a throttle. Run waits only if one makes none.
	Observe time.Duration
	// AdminTLS and AdminLogin (USER:PASSWORD) are for the admin listeners of the nodes.
	AdminTLS   func(host string) *tls.Config
	AdminLogin string
	// BackupURL and StandbyURL are the addresses of "barnabas backup" and "barnabas standby", which are
	// reached like an admin listener.
	BackupURL, StandbyURL *url.URL
	// Backup and Standby read those services in another way than through the URLs.
	Backup, Standby StatusReader
	// AdminAuthorization is that header for the admin listeners, instead of AdminLogin.
	AdminAuthorization string
	// AdminSetting says where the user sets a key for the admin listeners, with %s for the key.
	AdminSetting string
	// KnownBrokers are addresses that are tried if no bootstrap address works.
	KnownBrokers []string
	// AsUser is for a service that examines again and again for a user. The report then has only what the
	// user's ACLs allow, and the listeners that the user's client does not use are not dialed.
	AsUser bool
	// Brief runs only the checks whose cost depends little on the number of partitions.
	Brief bool
	// Progress receives the report so far after each check but the last, on the goroutine of Run.
	Progress func(*Report)
}

// exam is one run. The checks run one after the other; a check may use several goroutines.
type exam struct {
	Options
	engine     *kgo.Client
	bootstrap  kmsg.Requestor
	seed       string                    // the address of bootstrap
	seeds      map[string]kmsg.Requestor // the working bootstrap addresses of this cluster id
	state      *balance.State
	topics     map[string]balance.Settings
	scrapes    map[int32]scraped    // of the Barnabas nodes; nil until a check needs them
	disks      map[int32]diskFaults // of the brokers that responded; read before the quorum is judged
	cutOff     []int32              // the brokers that have been reported as cut off from the others
	dialed     map[string]bool      // endpoints, by node and address
	leaderless bool                 // no active controller responds
	split      bool                 // there are several quorums, so state is only one side's
	knowsMoves bool                 // state has the running reassignments
	check      string               // the running check
	// recovering has the partitions that have been reported because their leader does not serve them.
	recovering map[client.TopicPartition]bool

	mu      sync.Mutex
	report  Report          // guarded by mu
	clients []*kgo.Client   // guarded by mu
	nodes   map[int32]*node // guarded by mu during the listener checks, and read-only afterwards
	// speeches are those of the endpoints that were dialed, by address. They are guarded like nodes.
	speeches map[string]speech
}

// node is a node that responded under its own id.
type node struct {
	kmsg.Requestor
	host     string
	settings balance.Settings // empty if they may not be read
}

// Run examines the cluster of a connection to brokers. It takes the bootstrap addresses and the
// credentials from conn, and opens connections of its own.
func Run(ctx context.Context, conn *adminconn.Conn, o Options) *Report {
	o.SecurityProtocol = cmp.Or(strings.ToUpper(o.SecurityProtocol), plaintext)
	o.Timeout = cmp.Or(o.Timeout, 10*time.Second)
	o.Observe = cmp.Or(o.Observe, 15*time.Second)
	o.AdminSetting = cmp.Or(o.AdminSetting, "%s in the file of --admin-config")
	e := &exam{Options: o, engine: adminconn.ClientOf(conn.Engine), dialed: map[string]bool{}, speeches: map[string]speech{}, nodes: map[int32]*node{}, report: Report{Findings: []Finding{}}}
	checks := e.checks()
	for _, c := range checks {
		e.report.pending = append(e.report.pending, c.name)
	}
	for _, c := range checks {
		if ctx.Err() != nil {
			break
		}
		if slices.Contains(e.report.pending, c.name) && (c.brief || !o.Brief) {
			e.run(ctx, c)
		}
	}
	for _, client := range e.clients {
		client.Close()
	}
	return e.snapshot()
}

// The checks that other code refers to.
const (
	listenersCheck  = "listeners"
	partitionsCheck = "partitions"
	backupCheck     = "backup"
	standbyCheck    = "standby"
)

type check struct {
	name  string
	run   func(context.Context)
	brief bool // Options.Brief includes it
}

func (e *exam) checks() []check {
	checks := []check{
		{name: "bootstrap", run: e.checkBootstrap, brief: true},
		{name: listenersCheck, run: e.checkListeners, brief: true},
		{name: "quorum", run: e.checkQuorum, brief: true},
		{name: "brokers", run: e.checkBrokers},
		{name: partitionsCheck, run: e.checkPartitions},
		{name: "disks", run: e.checkDisks},
		{name: "reassignments", run: e.checkReassignments},
		{name: "throttles", run: e.checkThrottles},
		{name: "settings", run: e.checkSettings},
		{name: "balance", run: e.checkBalance},
		{name: "transactions", run: e.checkTransactions},
		{name: "damage", run: e.checkMetrics},
		{name: "checklist", run: e.checkChecklist},
	}
	if e.BackupURL != nil {
		e.Backup = e.readerOf(e.BackupURL)
	}
	if e.StandbyURL != nil {
		e.Standby = e.readerOf(e.StandbyURL)
	}
	if e.Backup != nil {
		checks = append(checks, check{name: backupCheck, run: e.checkBackup, brief: true})
	}
	if e.Standby != nil {
		checks = append(checks, check{name: standbyCheck, run: e.checkStandby, brief: true})
	}
	return checks
}

// run runs one check. Without one usable view of the cluster, only those of the services remain after it.
func (e *exam) run(ctx context.Context, c check) {
	e.check = c.name
	e.report.Checks = append(e.report.Checks, c.name)
	first := len(e.report.Findings)
	c.run(ctx)
	sorting.SortStableFunc(e.report.Findings[first:], func(a, b Finding) int { return cmp.Compare(a.Problem, b.Problem) })
	if ctx.Err() != nil {
		return // it may not have finished
	}
	e.report.unreachable = e.state == nil
	e.report.pending = slices.DeleteFunc(e.report.pending, func(name string) bool {
		needsCluster := name != backupCheck && name != standbyCheck
		return name == c.name || (needsCluster && (e.state == nil || e.split))
	})
	if e.Progress != nil && !e.report.Finished() {
		e.Progress(e.snapshot())
	}
}

// snapshot returns a copy of the report that later checks do not change. Its maps are written only once.
func (e *exam) snapshot() *Report {
	r := e.report
	r.leaderless = e.leaderless
	r.Checks = slices.Clone(r.Checks)
	r.Findings = slices.Clone(r.Findings)
	r.pending = slices.Clone(r.pending)
	r.conclude()
	return &r
}

func (e *exam) record(f Finding) {
	f.Check = e.check
	f.Problem = phrase.PlainTimeout(f.Problem)
	f.Examples = slices.Clone(f.Examples[:min(len(f.Examples), maxExamples)])
	for i, example := range f.Examples {
		f.Examples[i] = phrase.PlainTimeout(example)
	}
	e.mu.Lock()
	defer e.mu.Unlock()
	e.report.Findings = append(e.report.Findings, f)
}

func (e *exam) add(severity Severity, problem, action string, examples ...string) {
	e.addAbout(Subjects{}, severity, problem, action, examples...)
}

func (e *exam) addAbout(subjects Subjects, severity Severity, problem, action string, examples ...string) {
	e.record(Finding{Subjects: subjects, Severity: severity, Problem: problem, Examples: examples, Action: action})
}

// addList adds a finding about some resources, if there are any. The problem ends with their number.
func (e *exam) addList(severity Severity, resources []string, problem, action string) {
	e.addAffected(severity, affected{texts: resources}, problem, action)
}

// addAffected is addList for resources of topics and brokers.
func (e *exam) addAffected(severity Severity, resources affected, problem, action string) {
	if len(resources.texts) > 0 {
		e.addAbout(resources.Subjects, severity, fmt.Sprintf("%s: %d.", problem, len(resources.texts)), action, resources.texts...)
	}
}

// addUnchecked reports that something could not be checked.
func (e *exam) addUnchecked(severity Severity, problem, action string, examples ...string) {
	e.record(Finding{Severity: severity, Problem: problem, Examples: examples, Action: action, Unchecked: true})
}

func isDenied(err error) bool {
	return errors.Is(err, kerr.ClusterAuthorizationFailed) || errors.Is(err, kerr.TopicAuthorizationFailed)
}

// skipped reports that something could not be checked. It is a warning, since the cluster may
// be the cause, unless the user lacks a permission or the broker a request.
func (e *exam) skipped(what string, err error) {
	if isDenied(err) {
		e.addUnchecked(Note, fmt.Sprintf("Not checked, for lack of a permission: %s.", what),
			"Use a principal with Describe and DescribeConfigs on the cluster and on all topics; hanging transactions also need Read on the topics.")
	} else if errors.Is(err, kerr.UnsupportedVersion) {
		e.addUnchecked(Note, fmt.Sprintf("Not checked, because the broker is too old: %s.", what), "Upgrade the broker to have it checked.")
	} else {
		e.addUnchecked(Warning, fmt.Sprintf("Not checked: %s (%v).", what, err), "Solve the other problems first, or allow more time with barnabas doctor --timeout.")
	}
}

// brokers returns the routes to the brokers that responded.
func (e *exam) brokers() balance.Nodes {
	return func(id int32) kmsg.Requestor {
		if n := e.nodes[id]; n != nil {
			return n
		}
		return nil
	}
}

// maxParallel bounds the addresses that are dialed at once.
const maxParallel = 64

func inParallel[T any](items []T, f func(i int, item T)) {
	workers.Each(len(items), maxParallel, func(i int) { f(i, items[i]) })
}
