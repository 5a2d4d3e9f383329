package rest

import (
	"context"
	"log/slog"
	"maps"
	"net/http"
	"strings"
	"sync"
	"time"

	"barnabas/internal/base/loglevel"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
)

const (
	// maxForeignLoggers and maxLoggerName bound the names that are remembered without having an effect.
	maxForeignLoggers = 1000
	maxLoggerName     = 500
	levelOff          = loglevel.Fatal + 4
	// nodeLogger is the default part of package loglevel, which no worker writes to.
	nodeLogger = "barnabas.node"
)

// Loggers holds the log levels of a worker's parts, which form a hierarchy by their dotted names, as
// log4j's do. A level for a name that no part has, such as a Java package, is remembered and has no
// effect: operators' tools set such names and read them back. It is safe for concurrent use.
type Loggers struct {
	parts *loglevel.Loggers
	log   *slog.Logger

	mu    sync.Mutex
	given map[string]loggerLevel // guarded by mu; what was set, by logger
}

type loggerLevel struct {
	Level string `json:"level"`
	// LastModified is in milliseconds since 1970, or null if the level was never changed.
	LastModified *int64 `json:"last_modified"`
}

type levelChange struct {
	Level string `json:"level" openapi:"required"`
}

// NewLoggers returns loggers that write to log, at first with its level.
func NewLoggers(log *slog.Logger) *Loggers {
	root := new(slog.LevelVar)
	root.Set(slog.LevelDebug)
	for root.Level() < levelOff && !log.Enabled(context.Background(), root.Level()) {
		root.Set(root.Level() + 4)
	}
	l := &Loggers{parts: loglevel.New(root), given: map[string]loggerLevel{}}
	l.log = slog.New(l.parts.Handler(log.Handler()))
	return l
}

// Part returns the logger that is called barnabas.connect.PART.
func (l *Loggers) Part(part string) *slog.Logger { return l.log.With("part", "connect."+part) }

func parseLevel(name string) (slog.Level, bool) {
	switch name {
	case "OFF":
		return levelOff, true
	case "ALL":
		return loglevel.Trace, true
	}
	return loglevel.Parse(name)
}

func (l *Loggers) levelsLocked() map[string]loggerLevel {
	levels := map[string]loggerLevel{}
	for name, level := range l.parts.Levels() {
		levels[name] = loggerLevel{Level: level}
	}
	delete(levels, nodeLogger)
	maps.Copy(levels, l.given)
	return levels
}

func (l *Loggers) levels() map[string]loggerLevel {
	l.mu.Lock()
	defer l.mu.Unlock()
	return l.levelsLocked()
}

// Set gives a level to a logger and to those below it, and returns the names of those that changed,
// sorted. It ignores an unknown level.
func (l *Loggers) Set(logger, levelName string) []string {
	changed := []string{}
	levelName = strings.ToUpper(levelName)
	level, ok := parseLevel(levelName)
	if !ok {
		return changed
	}
	now := time.Now().UnixMilli()
	effective := false
	l.mu.Lock()
	levels := l.levelsLocked()
	if _, known := levels[logger]; !known && len(l.given) < maxForeignLoggers && len(logger) <= maxLoggerName {
		levels[logger] = loggerLevel{}
	}
	for name, old := range levels {
		if logger != loglevel.Root && name != logger && !strings.HasPrefix(name, logger+".") {
			continue
		}
		effective = l.parts.Set(name, level) || effective
		if old.Level != levelName {
			l.given[name] = loggerLevel{Level: levelName, LastModified: &now}
			changed = append(changed, name)
		}
	}
	l.mu.Unlock()
	if !effective {
		l.Part("rest").Warn("the log level has no effect: the worker's loggers are root and those below barnabas.connect", "logger", logger)
	}
	sorting.Sort(changed)
	return changed
}

func (a *API) listLoggers(*request) (any, error) { return a.Loggers.levels(), nil }

// loggerName returns the logger of a request. The root may be written in any case.
func (r *request) loggerName() string {
	if name := r.PathValue("logger"); !strings.EqualFold(name, loglevel.Root) {
		return name
	}
	return loglevel.Root
}

func (a *API) logger(r *request) (any, error) {
	level, ok := a.Loggers.levels()[r.loggerName()]
	if !ok {
		return nil, httpd.Errorf(404, "Logger %s not found.", r.loggerName())
	}
	return level, nil
}

func (a *API) setLogger(r *request) (any, error) {
	r.Resource = "LOGGER:" + r.loggerName()
	var change levelChange
	if err := r.decode(&change); err != nil {
		return nil, err
	}
	level := strings.ToUpper(change.Level)
	switch _, known := parseLevel(level); {
	case level == "":
		return nil, httpd.Errorf(400, "The request has no level.")
	case len(r.loggerName()) > maxLoggerName:
		return nil, httpd.Errorf(400, "The name of a logger has at most %d bytes.", maxLoggerName)
	case !known: // 404 is Apache Kafka's status
		return nil, httpd.Errorf(404, "The level %q is not one of %s, OFF.", change.Level, strings.Join(loglevel.Names(), ", "))
	case strings.EqualFold(r.Query("scope"), "cluster"):
		r.Status = http.StatusNoContent
		return nil, r.herder.SetClusterLogLevel(r.ctx, r.loggerName(), level)
	}
	return a.Loggers.Set(r.loggerName(), level), nil
}
