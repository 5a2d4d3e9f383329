package connectors

import (
	"errors"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/cli/profile"
	"barnabas/internal/cli/tool"
	"barnabas/internal/cli/tooltest/requestfault"
)

// faultRow is a command line whose requests are failed. NAME stands for a connector that only one run
// uses, and DIR for the directory of its files.
type faultRow struct {
	name, line string
	// before has the command lines that prepare a run, and beginning the state that they lead to.
	before          []string
	beginning, want string
	fails           []string
}

const (
	applyFirst    = "apply DIR/first.json"
	runningSource = "RUNNING [RUNNING] to first at []"
	stoppedSource = "STOPPED [] to first at []"
	alteredSource = "STOPPED [] to first at [4]"
	applySink     = "apply DIR/sink.json"
	sinkWithFile  = "the sink has its file"
)

var faultRows = []faultRow{
	{"apply of a new connector", applyFirst, nil, "absent", runningSource, []string{"PUT 1", "GET 1", "POST 1"}},
	{"apply of a change", "apply DIR/second.json", []string{applyFirst}, runningSource, "RUNNING [RUNNING] to second at []", []string{"GET 1", "PUT 2"}},
	{"pause", "pause NAME", []string{applyFirst}, runningSource, "PAUSED [PAUSED] to first at []", []string{"PUT 1"}},
	{"stop", "stop NAME", []string{applyFirst}, runningSource, stoppedSource, []string{"PUT 1"}},
	{"resume", "resume NAME", []string{applyFirst, "stop NAME"}, stoppedSource, runningSource, []string{"PUT 1"}},
	{"restart", "restart NAME", []string{applySink}, sinkWithFile, sinkWithFile, []string{"POST 1"}},
	{"restart of a task", "restart NAME --task 0", []string{applySink}, sinkWithFile, sinkWithFile, []string{"POST 1"}},
	{"delete", "delete NAME --yes", []string{applyFirst}, runningSource, "absent", []string{"DELETE 1"}},
	{"offsets --alter", "offsets NAME --alter DIR/offsets.json", []string{applyFirst, "stop NAME"}, stoppedSource, alteredSource, []string{"PATCH 1"}},
	{"offsets --reset", "offsets NAME --reset", []string{applyFirst, "stop NAME", "offsets NAME --alter DIR/offsets.json"}, alteredSource, stoppedSource, []string{"DELETE 1"}},
}

func TestAFailedRequestIsReportedOrRepeated(t *testing.T) {
	t.Parallel()
	s := startWorker(t)
	// This source creates the topic of the sinks.
	s.write("lines", "one\n")
	s.write("lines.json", `{"name":"lines","connector.class":"FileStreamSource","topic":"lines","file":"DIR/lines",
		"topic.creation.default.partitions":1,"topic.creation.default.replication.factor":1}`)
	s.expect("apply DIR/lines.json", "exit 0")
	testwait.Contains(t, func() string { return s.run("offsets lines") }, `"position":4}`)
	var runs atomic.Int32
	var rows []requestfault.Row
	for _, r := range faultRows {
		rows = append(rows, requestfault.Row{Name: r.name, Fails: r.fails, Prepare: func(t *testing.T) requestfault.Run {
			return r.prepare(shell{T: t, url: s.url, dir: t.TempDir()}, fmt.Sprint("run", runs.Add(1)))
		}})
	}
	requestfault.RequireRows(t, rows, Commands(), "list", "describe", "plugins")
	requestfault.Check(t, rows)
}

func (r faultRow) prepare(s shell, name string) requestfault.Run {
	for _, topic := range []string{"first", "second"} {
		s.write(topic+".json", fmt.Sprintf(`{"name":%q,"connector.class":"FileStreamSource","topic":%q,"file":"DIR/in"}`, name, topic))
	}
	s.write("offsets.json", `{"offsets":[{"partition":{"filename":"DIR/in"},"offset":{"position":4}}]}`)
	s.write("sink.json", fmt.Sprintf(`{"name":%q,"connector.class":"FileStreamSink","topics":"lines","file":"DIR/out"}`, name))
	for _, line := range r.before {
		testwait.Contains(s, func() string { return s.run(strings.ReplaceAll(line, "NAME", name)) }, "exit 0")
	}
	state := func() (string, error) { return s.describeSource(name) }
	output := filepath.Join(s.dir, "out")
	if r.want == sinkWithFile {
		state = func() (string, error) {
			_, err := os.Stat(output)
			return sinkWithFile, err
		}
	}
	requestfault.AwaitState(s.T, "the state before the command", r.beginning, state)
	// A sink opens its file when its task gets partitions, so a new file shows a restart.
	if err := os.RemoveAll(output); err != nil {
		s.Fatal(err)
	}
	s.Cleanup(func() { s.run("delete --yes " + name) }) // it may be gone
	args := strings.Fields(strings.NewReplacer("NAME", name, "DIR", s.dir).Replace(r.line))
	return requestfault.Run{
		Command: func(via *requestfault.Proxy, o tool.IO) int {
			return Connect(append(args, "--url", via.HTTP(s.url)), o)
		},
		State: state,
		Want:  r.want,
	}
}

// describeSource returns the states of a file source and its tasks, its topic and its positions.
func (s shell) describeSource(name string) (string, error) {
	c, err := clientOfCluster(s.Context(), &profile.Cluster{Properties: map[string]string{profile.ConnectKey: s.url}})
	if err != nil {
		return "", err
	}
	defer c.http.CloseIdleConnections()
	var status struct {
		Connector struct{ State string }
		Tasks     []struct{ State string }
	}
	var config struct{ Topic string }
	var stored struct {
		Offsets []struct{ Offset struct{ Position int } }
	}
	path := connectorPath(name)
	err = c.do("GET", path+"/config", nil, &config)
	if hasStatus(err, http.StatusNotFound) {
		return "absent", nil
	}
	err = errors.Join(err, c.do("GET", path+"/status", nil, &status), c.do("GET", path+"/offsets", nil, &stored))
	var tasks []string
	for _, task := range status.Tasks {
		tasks = append(tasks, task.State)
	}
	var positions []int
	for _, o := range stored.Offsets {
		positions = append(positions, o.Offset.Position)
	}
	return fmt.Sprintf("%s %v to %s at %v", status.Connector.State, tasks, config.Topic, positions), err
}
