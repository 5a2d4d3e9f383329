package kit

import (
	"context"
	"encoding/json"
	"fmt"
	"net/url"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/testwait"
)

// ConnectClient calls the REST API of a Connect worker of either kind.
type ConnectClient struct{ URL string }

// ConnectorStatus is the response to GET /connectors/NAME/status.
type ConnectorStatus struct {
	Connector ConnectState
	Tasks     []ConnectState
}

// ConnectState is the state of a connector or a task.
type ConnectState struct {
	ID           int
	State, Trace string
	WorkerID     string `json:"worker_id"`
}

// Call makes one request, given as "METHOD PATH", with a JSON body or "".
func (c ConnectClient) Call(request, body string) (status int, response string, err error) {
	return (&Service{URL: c.URL}).Call(request, "", body)
}

// Do makes a request with body as JSON, unless it is nil, and decodes the response into result, unless
// that is nil. It repeats the request while the group is rebalancing. A status above 299 is an error.
// The pause is fixed because it is part of the time that a benchmark measures for a connector's start.
func (c ConnectClient) Do(request string, body, result any) (err error) {
	var text []byte
	if body != nil {
		text, err = json.Marshal(body)
		if err != nil {
			return err
		}
	}
	for deadline := time.Now().Add(Patience); ; time.Sleep(100 * time.Millisecond) {
		status, response, err := c.Call(request, string(text))
		switch {
		case err != nil:
			return err
		case ((status == 409 && !strings.Contains(response, "already exists")) || status == 503) && time.Now().Before(deadline):
			continue
		case status > 299:
			return fmt.Errorf("%s: %d %s", request, status, response)
		case result == nil:
			return nil
		}
		return json.Unmarshal([]byte(response), result)
	}
}

func connectorPath(name string) string { return "/connectors/" + url.PathEscape(name) }

// Put creates a connector or replaces its configuration.
func (c ConnectClient) Put(name string, config map[string]string) error {
	return c.Do("PUT "+connectorPath(name)+"/config", config, nil)
}

// Delete deletes a connector.
func (c ConnectClient) Delete(name string) error {
	return c.Do("DELETE "+connectorPath(name), nil, nil)
}

// Set changes a connector's target state. The action is "pause", "resume" or "stop".
func (c ConnectClient) Set(name, action string) error {
	return c.Do("PUT "+connectorPath(name)+"/"+action, nil, nil)
}

// Status returns the states of a connector and its tasks.
func (c ConnectClient) Status(name string) (s ConnectorStatus, err error) {
	err = c.Do("GET "+connectorPath(name)+"/status", nil, &s)
	return s, err
}

// WaitStatus polls a connector's status until done returns true. Failed requests are repeated.
func (c ConnectClient) WaitStatus(name string, done func(ConnectorStatus) bool) (s ConnectorStatus, err error) {
	err = testwait.Poll(context.Background(), func() (err error) {
		s, err = c.Status(name)
		if err == nil && !done(s) {
			return fmt.Errorf("the status is %+v", s)
		}
		return err
	})
	if err != nil {
		return s, fmt.Errorf("connector %s: %w", name, err)
	}
	return s, nil
}

// WaitState waits until a connector has that many tasks, and it and they are in the state. It returns
// the trace as an error as soon as one of them has failed.
func (c ConnectClient) WaitState(name, state string, tasks int) error {
	var failure error
	_, err := c.WaitStatus(name, func(s ConnectorStatus) bool {
		all := append(s.Tasks, s.Connector)
		if i := slices.IndexFunc(all, func(one ConnectState) bool { return one.State == "FAILED" }); i >= 0 {
			failure = fmt.Errorf("connector %s has failed: %s", name, all[i].Trace)
			return true
		}
		return len(s.Tasks) == tasks && !slices.ContainsFunc(all, func(one ConnectState) bool { return one.State != state })
	})
	if err != nil {
		return err
	}
	return failure
}
