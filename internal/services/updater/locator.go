package updater

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/vfs"
	"barnabas/internal/httpd"
	"barnabas/internal/services/kubeapi"
)

const (
	// lookupTimeout bounds one attempt of a pod that can start without a response.
	lookupTimeout = 5 * time.Second
	maxPort       = 65535
)

// storedLocation is the content of the file on a broker's volume.
type storedLocation struct {
	Query    locationQuery    `json:"query"`
	Location kubeapi.Location `json:"location"`
}

type locator struct {
	api *apiClient // nil if the query needs no request
	log *slog.Logger
	// out receives the outside address, which the chart's notes read from the container's log.
	out   io.Writer
	query locationQuery
	// stateFile keeps a broker's location between starts. It is "" for a service, which uses its
	// rack only to choose replicas and therefore also starts without one.
	stateFile string
	// variablesFile is read by the pod's other containers, and reportFile is the termination message.
	variablesFile, reportFile string
	retryInterval             time.Duration
}

// Locate finds the rack and the outside address of this process's pod, and writes them to a file of
// variables. It waits for a load balancer and for the API server, unless an earlier start on the
// same machine has stored the result.
func Locate(ctx context.Context, properties map[string]string, log *slog.Logger, out io.Writer) error {
	s := httpd.NewSettings(properties)
	l := &locator{log: log, out: out, query: readLocationQuery(s), retryInterval: pollInterval,
		stateFile: s.Text("state.file", ""), variablesFile: s.Text("variables.file", ""), reportFile: s.Text("report.file", "")}
	if l.variablesFile == "" || l.reportFile == "" {
		s.Fail(errors.New("variables.file and report.file are required"))
	}
	err := s.Finish(log)
	if err != nil {
		return err
	}
	if l.query.needsAPIServer() {
		l.api, err = newAPIClient()
		if err != nil {
			return err
		}
	}
	return l.run(ctx)
}

func (l *locator) run(ctx context.Context) error {
	previous := l.readState()
	found, err := l.await(ctx, previous)
	if err != nil {
		return err
	}
	found.MovedFrom = ""
	if old := previous.Location.Rack; old != "" && found.Rack != "" && old != found.Rack {
		found.MovedFrom = old
		l.log.Warn(movedWarning, "from", old, "to", found.Rack)
	}
	if err := os.WriteFile(l.variablesFile, []byte(variablesOf(found)), 0o644); err != nil {
		return err
	}
	report, err := json.Marshal(found)
	if err != nil {
		return err
	}
	if err := os.WriteFile(l.reportFile, report, 0o644); err != nil {
		return err
	}
	// A full volume must not keep the broker from starting and deleting old segments.
	if err := l.writeState(found); err != nil {
		l.log.Warn("cannot store the location, so the next start needs the API server", "error", err)
	}
	l.log.Info("located the pod", "machine", l.query.Machine, "rack", found.Rack)
	if found.Host != "" {
		_, err = fmt.Fprintln(l.out, "outside address:", found.Address())
	}
	return err
}

// await repeats the lookup until it succeeds or the pod can start without it.
func (l *locator) await(ctx context.Context, previous storedLocation) (kubeapi.Location, error) {
	isService := l.stateFile == ""
	isStored := previous.Query == l.query
	timeout := kubeapi.RequestTimeout
	if isService || isStored {
		timeout = lookupTimeout
	}
	for logged := ""; ; {
		attempt, cancel := context.WithTimeout(ctx, timeout)
		found, err := l.query.lookUp(attempt, l.api)
		cancel()
		switch {
		case err == nil:
			return found, nil
		case ctx.Err() != nil:
			return kubeapi.Location{}, fmt.Errorf("stopped while waiting: %w", err)
		case isService:
			l.log.Warn("the service starts without client.rack, and fetches from leaders", "error", err)
			return kubeapi.Location{}, nil
		case errors.Is(err, errUnsuitableMachine):
			return kubeapi.Location{}, err
		case isStored:
			l.log.Warn("the broker starts with the location of its last start on this machine", "error", err)
			return previous.Location, nil
		case err.Error() != logged:
			logged = err.Error()
			l.log.Warn("the broker waits for its location", "error", err)
		}
		retry.Sleep(ctx, l.retryInterval)
	}
}

// readState returns the zero value if nothing usable is stored.
func (l *locator) readState() (stored storedLocation) {
	if l.stateFile == "" {
		return stored
	}
	content, err := os.ReadFile(l.stateFile)
	if err == nil {
		err = json.Unmarshal(content, &stored)
	}
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		l.log.Warn("cannot read the location of the last start", "file", l.stateFile, "error", err)
		return storedLocation{}
	}
	return stored
}

func (l *locator) writeState(found kubeapi.Location) error {
	if l.stateFile == "" {
		return nil
	}
	content, err := json.Marshal(storedLocation{Query: l.query, Location: found})
	if err != nil {
		return err
	}
	return vfs.WriteFileAtomic(vfs.NewOS(nil), l.stateFile, content)
}

// variablesOf returns the lines that package podvars reads.
func variablesOf(l kubeapi.Location) string {
	return fmt.Sprintf("POD_RACK=%s\nPOD_EXTERNAL_HOST=%s\nPOD_EXTERNAL_ADDRESS=%s\nPOD_BOOTSTRAP_HOST=%s\n",
		l.Rack, l.Host, l.Address(), cmp.Or(l.BootstrapHost, l.Host))
}
