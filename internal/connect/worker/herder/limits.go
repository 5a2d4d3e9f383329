package herder

import (
	"net/http"
	"strconv"
	"strings"

	"barnabas/internal/connect/worker/store"
	"barnabas/internal/httpd"
)

// The worker's keys that limit one owner.
const (
	MaxConnectorsKey = "barnabas.owners.max.connectors"
	MaxTasksKey      = "barnabas.owners.max.tasks"
)

// maxOwnedConfigBytes bounds the keys and values of an owned connector. Every worker keeps a copy for each task.
const maxOwnedConfigBytes = 256 << 10

// tasksMaxOf returns the tasks.max of a configuration, and false unless it is written as a positive number.
func tasksMaxOf(config map[string]string) (int, bool) {
	text, isSet := config["tasks.max"]
	if !isSet {
		return 1, true
	}
	count, err := strconv.ParseInt(strings.TrimSpace(text), 10, 32)
	return max(int(count), 1), err == nil && count > 0
}

// taskLimit returns how many tasks a connector may plan. An owner's limit counts tasks.max, so tasks.max.enforce cannot lift that.
func taskLimit(c *store.Connector) int {
	if c.Owner() == "" {
		return store.MaxTasks
	}
	count, _ := tasksMaxOf(c.Config)
	return min(count, store.MaxTasks)
}

// usage is what one owner has.
type usage struct{ connectors, tasks int }

func (u *usage) add(c *store.Connector) {
	u.connectors++
	u.tasks += taskLimit(c)
}

// checkLimits refuses a configuration that takes its owner beyond a limit. An owner that is beyond a lowered limit
// can still make changes that add nothing.
func (w *worker) checkLimits(s *store.Snapshot, next *store.Connector) error {
	owner := next.Owner()
	if owner == "" {
		return nil
	}
	if err := checkOwnedSize(next.Config); err != nil {
		return err
	}
	var before, after usage
	after.add(next)
	for name, c := range s.Connectors {
		if c.Owner() != owner {
			continue
		}
		before.add(c)
		if name != next.Name {
			after.add(c)
		}
	}
	switch {
	case after.connectors > max(w.Owners.MaxConnectors, before.connectors):
		return httpd.Errorf(http.StatusForbidden, "User:%s may have at most %d connectors. Delete one, or ask an administrator to raise %s on the workers.",
			owner, w.Owners.MaxConnectors, MaxConnectorsKey)
	case after.tasks > max(w.Owners.MaxTasks, before.tasks):
		return httpd.Errorf(http.StatusForbidden, "The tasks.max of the connectors of User:%s would add up to %d, and the limit is %d. Lower one, or ask an administrator to raise %s on the workers.",
			owner, after.tasks, w.Owners.MaxTasks, MaxTasksKey)
	}
	return nil
}

func checkOwnedSize(config map[string]string) error {
	if _, isNumber := tasksMaxOf(config); !isNumber {
		return badRequest("The tasks.max of a connector with an owner must be a positive number, not a reference to a config provider")
	}
	size := 0
	for key, value := range config {
		size += len(key) + len(value)
	}
	if size > maxOwnedConfigBytes {
		return badRequest("The configuration of a connector with an owner may have at most %d bytes, and this one has %d", maxOwnedConfigBytes, size)
	}
	return nil
}
