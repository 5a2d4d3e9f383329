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
	// attached is closed when worker is set.
	attached chan struct{}
	// worker is the administrators' view. Handlers use that of their request.
	worker herder.Herder
}

// New returns an API. Its requests wait for Attach.
func New(c Config) *API { return &API{Config: c, attached: make(chan struct{})} }

// Attach gives the API its herder. It is a step of its own because the herder needs the port that
// the listener was given.
func (a *API) Attach(h herder.Herder) {
	a.worker = h
	close(a.attached)
}

// Ready returns why the worker cannot do its work now, or nil.
func (a *API) Ready() error {
	if !chans.IsClosed(a.attached) {
		return herder.ErrStarting
	}
	if err := a.worker.Health(); err != nil || a.Gate == nil {
		return err
	}
	return a.Gate.Ready()
}

// route returns a Route for a handler. A nil body or response means none.
func (a *API) route(who audience, method, path, summary string, status int, body, response any, h handler, params ...httpd.Param) httpd.Route {
	r := httpd.Route{Method: method, Path: path, Summary: summary, Status: status, Body: body, Response: response, Params: params,
		Open: who == workers, Handle: a.serve(who, h)}
	if body != nil {
		r.Consumes = []string{ContentType}
	}
	return r
}

// changing gives a route the name of its operation in the audit log.
func changing(operation string, r httpd.Route) httpd.Route {
	r.Change = operation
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
		a.route(anyLogin, "GET", "/", "Show the version and the Kafka cluster id", 200, nil, serverInfo{}, a.serverInfo),
		{Method: "GET", Path: "/health", Summary: "Report whether the worker is healthy (200), starting (503) or unhealthy (500)", Response: health{}, Handle: a.health},
		a.route(owners, "GET", "/connectors", "List the names of the connectors, or with expand an object by name", 200, nil, anyJSON{}, a.list,
			httpd.Param{Name: "expand", Type: "string", Description: "status or info; may be repeated"}),
		changing("CreateConnector", a.route(owners, "POST", "/connectors", "Create a connector", 201, connectorconfig.Connector{}, info, a.create)),
		a.route(owners, "GET", c, "Describe a connector", 200, nil, info, a.describe),
		changing("DeleteConnector", a.route(owners, "DELETE", c, "Delete a connector; its offsets are kept", 204, nil, nil, a.delete)),
		a.route(owners, "GET", c+"/config", "Show the configuration", 200, nil, config, a.config),
		changing("PutConnectorConfig", a.route(owners, "PUT", c+"/config", "Replace the configuration, or create the connector (201)", 200, config, info, a.put)),
		changing("PatchConnectorConfig", a.route(owners, "PATCH", c+"/config", "Change some keys; null removes a key", 200, map[string]*string{}, info, a.patch)),
		a.route(owners, "GET", c+"/status", "Show the states of a connector and its tasks", 200, nil, herder.ConnectorStatus{}, a.status),
		changing("PauseConnector", a.route(owners, "PUT", c+"/pause", "Pause a connector; its tasks stay assigned", 202, nil, nil, a.setState(herder.Paused))),
		changing("ResumeConnector", a.route(owners, "PUT", c+"/resume", "Resume a paused or stopped connector", 202, nil, nil, a.setState(herder.Running))),
		changing("StopConnector", a.route(owners, "PUT", c+"/stop", "Stop a connector and remove its tasks", 204, nil, nil, a.setState(herder.Stopped))),
		changing("RestartConnector", a.route(owners, "POST", c+"/restart", "Restart a connector; without a parameter the response is 204", 202, nil, herder.ConnectorStatus{}, a.restart,
			flag("includeTasks", "Restart the tasks too"), flag("onlyFailed", "Restart only what has failed"))),
		a.route(owners, "GET", c+"/tasks", "List the tasks with their configurations", 200, nil, []herder.TaskInfo{}, a.tasks),
		a.route(owners, "GET", c+"/tasks/{task}/status", "Show the state of a task", 200, nil, herder.TaskStatus{}, a.taskStatus, task),
		changing("RestartTask", a.route(owners, "POST", c+"/tasks/{task}/restart", "Restart a task", 204, nil, nil, a.restartTask, task)),
		a.route(owners, "GET", c+"/topics", "List the topics that a connector has used", 200, nil, map[string]activeTopics{}, a.topics),
		changing("ResetConnectorTopics", a.route(owners, "PUT", c+"/topics/reset", "Empty that list", 202, nil, nil, a.resetTopics)),
		a.route(owners, "GET", c+"/offsets", "Show the committed offsets", 200, nil, offsetList{}, a.offsets),
		changing("AlterConnectorOffsets", a.route(owners, "PATCH", c+"/offsets", "Change offsets of a stopped connector; a null offset is deleted", 200, offsetList{}, message{}, a.alterOffsets)),
		changing("ResetConnectorOffsets", a.route(owners, "DELETE", c+"/offsets", "Delete all offsets of a stopped connector", 200, nil, message{}, a.resetOffsets)),
		a.route(anyLogin, "GET", "/connector-plugins", "List the plugins", 200, nil, []pluginInfo{}, a.listPlugins,
			flag("connectorsOnly", "false adds converters, transforms and predicates")),
		a.route(anyLogin, "GET", "/connector-plugins/{plugin}/config", "List the keys of a plugin", 200, nil, []keyDefinition{}, a.pluginKeys,
			httpd.Param{Name: "version", Type: "string", Description: "latest, or the plugin's version"}),
		a.route(owners, "PUT", "/connector-plugins/{plugin}/config/validate", "Validate a connector's configuration", 200, config, validation{}, a.validate,
			flag("warnings", "Add the keys that are unknown or have no effect")),
		a.route(workers, "POST", c+"/tasks", "Between workers: store task configurations", 204, []map[string]string{}, nil, a.internal(herder.Herder.PutTaskConfigs)),
		a.route(workers, "PUT", c+"/fence", "Between workers: fence the producers of earlier tasks", 204, nil, nil, a.internal(herder.Herder.FenceZombies)),
	}
}

// AdminRoutes returns the routes that admin.listeners moves or turns off.
func (a *API) AdminRoutes() []httpd.Route {
	return []httpd.Route{
		a.route(administrators, "GET", "/admin/loggers", "List the loggers", 200, nil, map[string]loggerLevel{}, a.listLoggers),
		a.route(administrators, "GET", "/admin/loggers/{logger}", "Show the level of a logger", 200, nil, loggerLevel{}, a.logger),
		changing("SetLogLevel", a.route(administrators, "PUT", "/admin/loggers/{logger}", "Set the level of a logger and those below it", 200, levelChange{}, []string{}, a.setLogger,
			httpd.Param{Name: "scope", Type: "string", Description: "worker (the default), or cluster, for which the response is 204"})),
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
	if r.herder.ClusterID() == "" {
		select {
		case <-r.herder.Ready():
		case <-r.ctx.Done():
			return nil, httpd.Errorf(503, "The worker has not reached its Kafka cluster yet.")
		}
	}
	info.KafkaClusterID = r.herder.ClusterID()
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
