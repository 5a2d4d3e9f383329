// Package connectors serves the console's pages about a Kafka Connect cluster. All requests go to
// the worker as the signed-in user.
//
// Apache Kafka's worker returns secrets in the clear, so this package masks them itself, by the
// rules of Barnabas's worker, and puts them back when a configuration is saved.
package connectors

import (
	"cmp"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

const (
	// maxTraceBytes bounds the cause of a failure.
	maxTraceBytes = 16 << 10
	// stalledPrefix begins the trace of a task that makes no progress on Barnabas's worker.
	stalledPrefix = "stalled: "
	// rebalancePause is the time between attempts while the workers rebalance.
	rebalancePause = 250 * time.Millisecond
)

// Routes returns the routes below /api/connectors. The query parameter name names a connector.
func Routes() []backend.Route {
	name := httpd.Param{Name: "name", Type: "string", Required: true}
	return []backend.Route{
		{Method: "GET", Path: "/api/connectors", Summary: "List connectors", Response: List{}, Handle: list,
			Params: backend.PageParams(httpd.Param{Name: "q", Type: "string"}, httpd.Param{Name: "troubled", Type: "boolean"},
				httpd.Param{Name: "owner", Type: "string", Description: "The exact name of a user."})},
		{Method: "POST", Path: "/api/connectors", Summary: "Create a connector", Change: "CreateConnector", Body: Config{}, Handle: create},
		{Method: "PUT", Path: "/api/connectors", Summary: "Replace a connector's configuration", Change: "UpdateConnector", Body: Config{}, Handle: named(update),
			Params: []httpd.Param{name}},
		{Method: "DELETE", Path: "/api/connectors", Summary: "Delete a connector", Change: "DeleteConnector", Handle: named(remove),
			Params: []httpd.Param{name}},
		{Method: "GET", Path: "/api/connectors/describe", Summary: "Describe a connector", Response: Connector{}, Handle: named(describe),
			Params: []httpd.Param{name}},
		{Method: "POST", Path: "/api/connectors/action", Summary: "Pause, resume, stop or restart a connector", Change: "ControlConnector", Body: Action{}, Handle: named(act),
			Params: []httpd.Param{name}},
		{Method: "GET", Path: "/api/connectors/plugins", Summary: "List connector classes", Response: []Plugin{}, Handle: listPlugins},
		// Validation is not Safe: a connector may validate by connecting to the systems that its
		// configuration names.
		{Method: "POST", Path: "/api/connectors/validate", Summary: "Describe the keys of a configuration, with their errors", Change: "ValidateConnector", Body: Config{}, Response: Form{}, Handle: validate,
			Params: []httpd.Param{{Name: "name", Type: "string", Description: "The existing connector that has the configuration."}}},
	}
}

func connectorPath(name string) string { return "/connectors/" + backend.Segment(name) }

func named(handle func(r *backend.Request, path string) (any, error)) func(*backend.Request) (any, error) {
	return func(r *backend.Request) (any, error) {
		if r.Query("name") == "" {
			return nil, httpd.Errorf(400, "The query parameter name is missing.")
		}
		r.Resource = "CONNECTOR:" + r.Query("name")
		return handle(r, connectorPath(r.Query("name")))
	}
}

// call repeats a request that the worker refuses during a rebalance.
func call(r *backend.Request, method, path string, body, response any) error {
	for {
		err := r.Connect.Do(r.Context(), method, path, body, response)
		if !httpd.HasStatus(err, 409) || strings.Contains(err.Error(), "already exists") {
			return err
		}
		if !retry.Sleep(r.Context(), rebalancePause) {
			return err
		}
	}
}

// Instance is the state of a connector or of one of its tasks.
type Instance struct {
	ID     int    `json:"id"`
	State  string `json:"state"`
	Worker string `json:"worker_id"`
	Trace  string `json:"trace"`
}

type status struct {
	Type      string     `json:"type"`
	Connector Instance   `json:"connector"`
	Tasks     []Instance `json:"tasks"`
}

type info struct {
	Type   string `json:"type"`
	Config Config `json:"config"`
}

// Row is a connector in the list.
type Row struct {
	Name       string `json:"name"`
	Type       string `json:"type"`
	Class      string `json:"class"`
	Owner      string `json:"owner"` // empty if the connector belongs to the administrators
	State      string `json:"state"`
	Tasks      int    `json:"tasks"`
	Running    int    `json:"running"`
	Restarting int    `json:"restarting"`
	Failed     int    `json:"failed"`
	Stalled    int    `json:"stalled"` // also counted as running or restarting
	// Skipping counts the tasks that have skipped or dropped records, and Altering those that have altered some.
	Skipping int `json:"skipping"`
	Altering int `json:"altering"`

	Condition Condition `json:"condition"`
}

// List is a page of connectors, with figures of all.
type List struct {
	Rows         []Row `json:"rows"`
	Total        int   `json:"total"` // of those that match
	Connectors   int   `json:"connectors"`
	Failing      int   `json:"failing"` // connectors that have failed or have a failed task
	Tasks        int   `json:"tasks"`
	FailedTasks  int   `json:"failedTasks"`
	StalledTasks int   `json:"stalledTasks"`
}

// hasLine reports whether a line of a trace begins with a prefix, as the counts of Barnabas's worker do.
func hasLine(trace, prefix string) bool { return strings.Contains("\n"+trace, "\n"+prefix) }

// isSelected applies the parameters q (part of a name, a class or an owner), owner and troubled.
func (row Row) isSelected(r *backend.Request) bool {
	troubled := row.Failed > 0 || row.Stalled > 0 || row.State == "FAILED"
	found := strings.Contains(strings.ToLower(row.Name+"\n"+row.Class+"\n"+row.Owner), strings.ToLower(r.Query("q")))
	owned := cmp.Or(r.Query("owner"), row.Owner) == row.Owner
	return found && owned && (troubled || !r.Flag("troubled"))
}

// list takes the parameters of Row.isSelected, offset and limit.
func list(r *backend.Request) (any, error) {
	var all map[string]struct {
		Status status `json:"status"`
		Info   info   `json:"info"`
	}
	if err := call(r, "GET", "/connectors?expand=status&expand=info", nil, &all); err != nil {
		return nil, err
	}
	out := List{Connectors: len(all)}
	rows := []Row{}
	for _, name := range sorting.Keys(all) {
		c := all[name]
		row := Row{Name: name, Type: cmp.Or(c.Status.Type, c.Info.Type), Class: c.Info.Config[classKey], State: cmp.Or(c.Status.Connector.State, "UNASSIGNED"), Tasks: len(c.Status.Tasks)}
		row.Owner = c.Info.Config[ownerKey]
		row.Condition = c.Status.condition()
		for _, task := range c.Status.Tasks {
			switch task.State {
			case "RUNNING":
				row.Running++
			case "RESTARTING":
				row.Restarting++
			case "FAILED":
				row.Failed++
			}
			if task.isStalled() {
				row.Stalled++
			}
			if hasLine(task.Trace, "skipped: ") || hasLine(task.Trace, "dropped: ") || hasLine(task.Trace, "gap: ") {
				row.Skipping++
			}
			if hasLine(task.Trace, "altered: ") {
				row.Altering++
			}
		}
		out.Tasks = out.Tasks + row.Tasks
		out.FailedTasks = out.FailedTasks + row.Failed
		out.StalledTasks += row.Stalled
		if row.Failed > 0 || row.State == "FAILED" {
			out.Failing++
		}
		if row.isSelected(r) {
			rows = append(rows, row)
		}
	}
	page, err := backend.Page(r, rows)
	out.Rows = page.Rows
	out.Total = page.Total
	return out, err
}

// Connector describes a connector. Its configuration and its traces contain no secrets.
type Connector struct {
	Type      string     `json:"type"`
	Connector Instance   `json:"connector"`
	Tasks     []Instance `json:"tasks"`
	Config    Config     `json:"config"`
	Topics    []string   `json:"topics"`
	Condition Condition  `json:"condition"`
	// Basis is that of Config. It leaves out the secrets, which could be guessed from their digest.
	Basis backend.Basis `json:"basis"`
}

// requireConfig refuses a change unless the connector has the configuration that the user saw.
func requireConfig(r *backend.Request, path string) error {
	return r.RequireRead("The configuration of "+r.Query("name"), func() (backend.Basis, error) {
		var stored info
		if err := call(r, "GET", path, nil, &stored); err != nil {
			return "", err
		}
		secrets, err := secretsOf(r, stored.Config)
		return backend.BasisOf(secrets.mask(stored.Config)), err
	})
}

func describe(r *backend.Request, path string) (any, error) {
	var stored info
	if err := call(r, "GET", path, nil, &stored); err != nil {
		return nil, err
	}
	s := status{Connector: Instance{State: "UNASSIGNED"}} // A new connector has no status yet.
	if err := call(r, "GET", path+"/status", nil, &s); err != nil && !httpd.HasStatus(err, 404) {
		return nil, err
	}
	var used map[string]struct {
		Topics []string `json:"topics"`
	}
	if err := call(r, "GET", path+"/topics", nil, &used); err != nil && !httpd.HasStatus(err, 403, 404) { // 403: tracking is off
		return nil, err
	}
	secrets, err := secretsOf(r, stored.Config)
	if err != nil {
		return nil, err
	}
	c := Connector{Type: stored.Type, Connector: s.Connector, Tasks: append([]Instance{}, s.Tasks...), Config: secrets.mask(stored.Config),
		Topics: append([]string{}, used[r.Query("name")].Topics...)}
	c.Condition = s.condition()
	c.Basis = backend.BasisOf(c.Config)
	sorting.Sort(c.Topics)
	clean := func(i *Instance) {
		i.Trace = secrets.scrub(stored.Config, i.Trace)
		i.Trace = strings.ToValidUTF8(i.Trace[:min(len(i.Trace), maxTraceBytes)], "")
	}
	clean(&c.Connector)
	for i := range c.Tasks {
		clean(&c.Tasks[i])
	}
	return c, nil
}

// Action is "pause", "resume", "stop", "restart", "restart-failed", or "restart-task" with a task.
type Action struct {
	Action string `json:"action" openapi:"required"`
	Task   uint16 `json:"task"`
}

func act(r *backend.Request, path string) (any, error) {
	var a Action
	if err := r.ReadJSON(&a); err != nil {
		return nil, err
	}
	r.SetDetail("action", a.Action)
	if err := requireConfig(r, path); err != nil {
		return nil, err
	}
	switch a.Action {
	case "pause", "resume", "stop":
		return nil, call(r, "PUT", path+"/"+a.Action, nil, nil)
	case "restart":
		return nil, call(r, "POST", path+"/restart?includeTasks=true", nil, nil)
	case "restart-failed":
		return nil, call(r, "POST", path+"/restart?includeTasks=true&onlyFailed=true", nil, nil)
	case "restart-task":
		return nil, call(r, "POST", path+"/tasks/"+strconv.Itoa(int(a.Task))+"/restart", nil, nil)
	}
	return nil, httpd.Errorf(400, "action must be pause, resume, stop, restart, restart-failed or restart-task.")
}

func remove(r *backend.Request, path string) (any, error) {
	if err := requireConfig(r, path); err != nil {
		return nil, err
	}
	return nil, call(r, "DELETE", path, nil, nil)
}

func create(r *backend.Request) (any, error) {
	e, err := readEdit(r, "")
	if err != nil {
		return nil, err
	}
	config := e.restored
	r.Resource = "CONNECTOR:" + config["name"]
	return nil, e.secrets.scrubError(config, call(r, "POST", "/connectors", map[string]any{"name": config["name"], "config": config}, nil))
}

func update(r *backend.Request, path string) (any, error) {
	if err := requireConfig(r, path); err != nil {
		return nil, err
	}
	e, err := readEdit(r, r.Query("name"))
	if err != nil {
		return nil, err
	}
	return nil, e.secrets.scrubError(e.restored, call(r, "PUT", path+"/config", e.restored, nil))
}
