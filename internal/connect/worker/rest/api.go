package rest

import (
	"errors"
	"net/http"
	"runtime/debug"

	"barnabas/internal/base/chans"
	"barnabas/internal/connect/worker/connectorconfig"
	"barnabas/internal/connect/worker/herder"
	"barnabas/internal/connect/worker/plugins"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/access"
)

// ContentType is that of all requests and responses.
const ContentType = "application/json"

// Config is what the API needs of its worker.
type Config struct {
	Plugins *plugins.Registry
	// Validate checks a connector's configuration. Its report contains no value from a config provider.
	Validate func(config map[string]string) (plugins.Report, error)
	// Client forwards requests.
	Client  *http.Client
	Loggers *Loggers
	// Gate is nil without authentication.method=KAFKA. Whoever reaches a route is then an administrator.
	Gate *access.Gate
}

// API serves the requests of one worker.
type API struct {
	Config
	// attached is closed when herder is set.
	attached chan struct{}
	herder   herder.Herder
}

// New returns an API. Its requests wait for Attach.
func New(c Config) *API { return &API{Config: c, attached: make(chan struct{})} }

// Attach gives the API its herder. It is a step of its own because the herder needs the port that
// the listener was given.
func (a *API) Attach(h herder.Herder) {
	a.herder = h
	close(a.attached)
}

// Ready returns why the worker cannot do its work now, or nil.
func (a *API) Ready() error {
	if !chans.IsClosed(a.attached) {
		return herder.ErrStarting
	}
	if err := a.herder.Health(); err != nil || a.Gate == nil {
		return err
	}
	return a.Gate.Ready()
}

// route returns a Route for "METHOD", a path and a handler. A nil body or response means none.
func (a *API) route(method, path, summary string, status int, body, response any, h handler, params ...httpd.Param) httpd.Route {
	r := httpd.Route{Method: method, Path: path, Summary: summary, Status: status, Body: body, Response: response, Params: params, Handle: a.serve(h)}
	if body != nil {
		r.Consumes = []string{ContentType}
	}
	return r
}

// signed marks a route between workers. Its requests carry a signature in place of a password.
func signed(r httpd.Route) httpd.Route {
	r.Open = true
	return r
}

// Routes returns the routes of the main listeners, without those of AdminRoutes.
func (a *API) Routes() []httpd.Route {
	const c = "/connectors/{connector}"
	config := map[string]string{}
	info := herder.ConnectorInfo{}
	task := httpd.Param{Name: "task", Type: "integer"}
	flag := func(name, description string) httpd.Param {
		return httpd.Param{Name: name, Type: "boolean", Description: description}
	}
	return []httpd.Route{
		a.route("GET", "/", "Show the version and the Kafka cluster id", 200, nil, serverInfo{}, a.serverInfo),
		{Method: "GET", Path: "/health", Summary: "Report whether the worker is healthy (200), starting (503) or unhealthy (500)", Response: health{}, Handle: a.health},
		a.route("GET", "/connectors", "List the names of the connectors, or with expand an object by name", 200, nil, anyJSON{}, a.list,
			httpd.Param{Name: "expand", Type: "string", Description: "status or info; may be repeated"}),
		a.route("POST", "/connectors", "Create a connector", 201, connectorconfig.Connector{}, info, a.create),
		a.route("GET", c, "Describe a connector", 200, nil, info, a.describe),
		a.route("DELETE", c, "Delete a connector; its offsets are kept", 204, nil, nil, a.delete),
		a.route("GET", c+"/config", "Show the configuration", 200, nil, config, a.config),
		a.route("PUT", c+"/config", "Replace the configuration, or create the connector (201)", 200, config, info, a.put),
		a.route("PATCH", c+"/config", "Change some keys; null removes a key", 200, map[string]*string{}, info, a.patch),
		a.route("GET", c+"/status", "Show the states of a connector and its tasks", 200, nil, herder.ConnectorStatus{}, a.status),
		a.route("PUT", c+"/pause", "Pause a connector; its tasks stay assigned", 202, nil, nil, a.setState(herder.Paused)),
		a.route("PUT", c+"/resume", "Resume a paused or stopped connector", 202, nil, nil, a.setState(herder.Running)),
		a.route("PUT", c+"/stop", "Stop a connector and remove its tasks", 204, nil, nil, a.setState(herder.Stopped)),
		a.route("POST", c+"/restart", "Restart a connector; without a parameter the response is 204", 202, nil, herder.ConnectorStatus{}, a.restart,
			flag("includeTasks", "Restart the tasks too"), flag("onlyFailed", "Restart only what has failed")),
		a.route("GET", c+"/tasks", "List the tasks with their configurations", 200, nil, []herder.TaskInfo{}, a.tasks),
		a.route("GET", c+"/tasks/{task}/status", "Show the state of a task", 200, nil, herder.TaskStatus{}, a.taskStatus, task),
		a.route("POST", c+"/tasks/{task}/restart", "Restart a task", 204, nil, nil, a.restartTask, task),
		a.route("GET", c+"/topics", "List the topics that a connector has used", 200, nil, map[string]activeTopics{}, a.topics),
		a.route("PUT", c+"/topics/reset", "Empty that list", 202, nil, nil, a.resetTopics),
		a.route("GET", c+"/offsets", "Show the committed offsets", 200, nil, offsetList{}, a.offsets),
		a.route("PATCH", c+"/offsets", "Change offsets of a stopped connector; a null offset is deleted", 200, offsetList{}, message{}, a.alterOffsets),
		a.route("DELETE", c+"/offsets", "Delete all offsets of a stopped connector", 200, nil, message{}, a.resetOffsets),
		a.route("GET", "/connector-plugins", "List the plugins", 200, nil, []pluginInfo{}, a.listPlugins,
			flag("connectorsOnly", "false adds converters, transforms and predicates")),
		a.route("GET", "/connector-plugins/{plugin}/config", "List the keys of a plugin", 200, nil, []keyDefinition{}, a.pluginKeys,
			httpd.Param{Name: "version", Type: "string", Description: "latest, or the plugin's version"}),
		a.route("PUT", "/connector-plugins/{plugin}/config/validate", "Validate a connector's configuration", 200, config, validation{}, a.validate,
			flag("warnings", "Add the keys that are unknown or have no effect")),
		signed(a.route("POST", c+"/tasks", "Between workers: store task configurations", 204, []map[string]string{}, nil, a.internal(herder.Herder.PutTaskConfigs))),
		signed(a.route("PUT", c+"/fence", "Between workers: fence the producers of earlier tasks", 204, nil, nil, a.internal(herder.Herder.FenceZombies))),
	}
}

// AdminRoutes returns the routes that admin.listeners moves or turns off.
func (a *API) AdminRoutes() []httpd.Route {
	return []httpd.Route{
		a.route("GET", "/admin/loggers", "List the loggers", 200, nil, map[string]loggerLevel{}, a.listLoggers),
		a.route("GET", "/admin/loggers/{logger}", "Show the level of a logger", 200, nil, loggerLevel{}, a.logger),
		a.route("PUT", "/admin/loggers/{logger}", "Set the level of a logger and those below it", 200, levelChange{}, []string{}, a.setLogger,
			httpd.Param{Name: "scope", Type: "string", Description: "worker (the default), or cluster, for which the response is 204"}),
	}
}

type serverInfo struct {
	// Version is the release of Apache Kafka, because clients infer the features of the API from it.
	Version        string `json:"version"`
	Commit         string `json:"commit"`
	KafkaClusterID string `json:"kafka_cluster_id"`
}

func (a *API) serverInfo(r *request) (any, error) {
	info := serverInfo{Version: kafka.Release, Commit: "unknown"}
	if build, ok := debug.ReadBuildInfo(); ok {
		for _, s := range build.Settings {
			if s.Key == "vcs.revision" {
				info.Commit = s.Value[:min(len(s.Value), 16)]
			}
		}
	}
	if a.herder.ClusterID() == "" {
		select {
		case <-a.herder.Ready():
		case <-r.ctx.Done():
			return nil, httpd.Errorf(503, "The worker has not reached its Kafka cluster yet.")
		}
	}
	info.KafkaClusterID = a.herder.ClusterID()
	return info, nil
}

type health struct {
	Status  string `json:"status"`
	Message string `json:"message"`
}

// health serves KIP-1017.
func (a *API) health(r *httpd.Request) (any, error) {
	switch err := a.Ready(); {
	case err == nil:
		return health{Status: "healthy", Message: "The worker is running and serves requests."}, nil
	case errors.Is(err, herder.ErrStarting):
		r.Status = http.StatusServiceUnavailable
		return health{Status: "starting", Message: err.Error()}, nil
	default:
		r.Status = http.StatusInternalServerError
		return health{Status: "unhealthy", Message: err.Error()}, nil
	}
}
