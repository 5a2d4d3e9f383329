package rest

import (
	"errors"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strconv"

	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/secrets"
	"barnabas/internal/connect/worker/connectorconfig"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/httpd"
)

// anyJSON is the type of a response that has several forms.
type anyJSON struct{}

func (anyJSON) MarshalJSON() ([]byte, error) { return []byte("null"), nil }

type expansion struct {
	Status *herder.ConnectorStatus `json:"status,omitempty"`
	Info   *herder.ConnectorInfo   `json:"info,omitempty"`
}

func isNotFound(err error) bool {
	failure, ok := errors.AsType[*httpd.Error](err)
	return ok && failure.Code == http.StatusNotFound
}

// orEmpty makes a nil slice encode as [].
func orEmpty[T any](list []T) []T {
	if list == nil {
		return []T{}
	}
	return list
}

func (a *API) list(r *request) (any, error) {
	names, err := r.herder.Connectors(r.ctx)
	expand := r.Queries("expand")
	if err != nil || len(expand) == 0 {
		return orEmpty(names), err
	}
	all := map[string]expansion{}
	for _, name := range names {
		// A connector that was just deleted, or has no status yet, is left out.
		if one, err := a.expand(r, name, expand); err == nil {
			all[name] = one
		} else if !isNotFound(err) {
			return nil, err
		}
	}
	return all, nil
}

func (a *API) expand(r *request, name string, parts []string) (e expansion, err error) {
	if slices.Contains(parts, "status") {
		status, err := r.herder.Status(r.ctx, name)
		if err != nil {
			return e, err
		}
		status.Tasks = orEmpty(status.Tasks)
		e.Status = &status
	}
	if slices.Contains(parts, "info") {
		info, err := a.shown(r.herder.Connector(r.ctx, name))
		if err != nil {
			return e, err
		}
		e.Info = &info
	}
	return e, nil
}

// shown turns the herder's description of a connector into a response.
func (a *API) shown(info herder.ConnectorInfo, err error) (herder.ConnectorInfo, error) {
	if err == nil {
		info.Config = secrets.Mask(info.Config, a.Plugins.Secret(info.Config))
		info.Tasks = orEmpty(info.Tasks)
	}
	return info, err
}

// stored is shown for a change of the configuration. The audit log gets the owner, since the change may have replaced it.
func (a *API) stored(r *request, info herder.ConnectorInfo, err error) (herder.ConnectorInfo, error) {
	if err == nil {
		r.SetDetail("owner", confine.OwnerOf(info.Config))
	}
	return a.shown(info, err)
}

func (r *request) created(name string) {
	r.Status = http.StatusCreated
	r.SetHeader("Location", r.BaseURL()+"/connectors/"+url.PathEscape(name))
}

func (a *API) create(r *request) (any, error) {
	var body connectorconfig.Object
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	c, err := body.Connector()
	if err != nil {
		return nil, badRequest(err)
	}
	r.Resource = connectorResource(c.Name)
	// If the connector exists, the client must get the 409 and not a complaint about a masked value.
	if err := a.restoreSecrets(r, c.Name, c.Config); err != nil {
		return nil, err
	}
	info, err := r.herder.Create(r.ctx, c.Name, c.Config, herder.State(c.InitialState))
	if err == nil {
		r.created(c.Name)
	}
	return a.stored(r, info, err)
}

func (r *request) config() (map[string]string, error) {
	var body connectorconfig.Object
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	config, err := body.Config()
	return config, badRequest(err)
}

func (a *API) put(r *request) (any, error) {
	config, err := r.config()
	if err == nil {
		err = badRequest(connectorconfig.SetName(config, r.connector()))
	}
	if err == nil {
		err = a.restoreSecrets(r, r.connector(), config)
	}
	if err != nil {
		return nil, err
	}
	info, created, err := r.herder.Put(r.ctx, r.connector(), config)
	if created && err == nil {
		r.created(r.connector())
	}
	return a.stored(r, info, err)
}

func (a *API) patch(r *request) (any, error) {
	var body connectorconfig.Object
	if err := r.decode(&body); err != nil {
		return nil, err
	}
	patch, err := body.Patch()
	if err != nil {
		return nil, badRequest(err)
	}
	if name, set := patch["name"]; set && (name == nil || *name != r.connector()) {
		return nil, httpd.Errorf(400, "The name of a connector cannot be changed.")
	}
	stored, err := r.herder.Connector(r.ctx, r.connector())
	if err != nil {
		return nil, err
	}
	secrets.RestoreKeys(patch, stored.Config)
	next := maps.Clone(stored.Config)
	for key, value := range patch {
		delete(next, key)
		if value != nil {
			next[key] = *value
		}
	}
	if err := secrets.Restore(next, stored.Config, a.Plugins.Secret); err != nil {
		return nil, err
	}
	for key, value := range patch {
		switch {
		case value == nil || next[key] == *value:
		case next[key] == stored.Config[key]:
			delete(patch, key)
		default: // a URL that was edited around its hidden parts
			patch[key] = new(next[key])
		}
	}
	info, err := r.herder.Patch(r.ctx, r.connector(), patch)
	return a.stored(r, info, err)
}

// restoreSecrets replaces the masked values in config by those that the connector has stored.
func (a *API) restoreSecrets(r *request, name string, config map[string]string) error {
	if !secrets.HasHidden(config) {
		return nil
	}
	stored, err := r.herder.Connector(r.ctx, name)
	if err != nil && !isNotFound(err) {
		return err
	}
	return secrets.Restore(config, stored.Config, a.Plugins.Secret)
}

func (a *API) describe(r *request) (any, error) {
	return a.shown(r.herder.Connector(r.ctx, r.connector()))
}

func (a *API) config(r *request) (any, error) {
	info, err := a.shown(r.herder.Connector(r.ctx, r.connector()))
	return info.Config, err
}

func (a *API) delete(r *request) (any, error) { return nil, r.herder.Delete(r.ctx, r.connector()) }

func (a *API) status(r *request) (any, error) {
	e, err := a.expand(r, r.connector(), []string{"status"})
	return e.Status, err
}

func (a *API) setState(target herder.State) handler {
	return func(r *request) (any, error) { return nil, r.herder.SetState(r.ctx, r.connector(), target) }
}

func (a *API) restart(r *request) (any, error) {
	options := herder.RestartOptions{IncludeTasks: r.Flag("includeTasks"), OnlyFailed: r.Flag("onlyFailed")}
	if options == (herder.RestartOptions{}) {
		r.Status = http.StatusNoContent
		return nil, r.herder.RestartConnector(r.ctx, r.connector())
	}
	status, err := r.herder.Restart(r.ctx, r.connector(), options)
	status.Tasks = orEmpty(status.Tasks)
	return status, err
}

func (a *API) tasks(r *request) (any, error) {
	info, err := r.herder.Connector(r.ctx, r.connector())
	if err != nil {
		return nil, err
	}
	tasks, err := r.herder.Tasks(r.ctx, r.connector())
	shown := make([]herder.TaskInfo, len(tasks))
	ofConnector := a.Plugins.Secret(info.Config)
	for i, task := range tasks {
		// A task's configuration may be older than the connector's.
		ofTask := a.Plugins.Secret(task.Config)
		shown[i] = herder.TaskInfo{ID: task.ID, Config: secrets.Mask(task.Config, func(key string) bool { return ofConnector(key) || ofTask(key) })}
	}
	return shown, err
}

func (r *request) task() (herder.TaskID, error) {
	n, err := strconv.ParseInt(r.PathValue("task"), 10, 32)
	if err != nil {
		return herder.TaskID{}, httpd.Errorf(404, "The task %q is not a number.", r.PathValue("task"))
	}
	return herder.TaskID{Connector: r.connector(), Task: int(n)}, nil
}

func (a *API) taskStatus(r *request) (any, error) {
	id, err := r.task()
	if err != nil {
		return nil, err
	}
	return r.herder.TaskStatus(r.ctx, id)
}

func (a *API) restartTask(r *request) (any, error) {
	id, err := r.task()
	if err != nil {
		return nil, err
	}
	return nil, r.herder.RestartTask(r.ctx, id)
}

type activeTopics struct {
	Topics []string `json:"topics"`
}

func (a *API) topics(r *request) (any, error) {
	topics, err := r.herder.ActiveTopics(r.ctx, r.connector())
	return map[string]activeTopics{r.connector(): {orEmpty(topics)}}, err
}

func (a *API) resetTopics(r *request) (any, error) {
	return nil, r.herder.ResetActiveTopics(r.ctx, r.connector())
}
