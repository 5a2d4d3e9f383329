package run

import (
	"context"
	"fmt"
	"io"
	"log/slog"
	"strings"

	"barnabas/internal/security/auditline"
)

// levelVariable is the environment variable with the level of the log at the
// start: debug, info, warn or error. On a running node the admin listener changes
// it.
const levelVariable = "BARNABAS_LOG_LEVEL"

// newLog makes the one log of the process: a line of key=value pairs per event.
func newLog(w io.Writer, environ []string) (*slog.Logger, *slog.LevelVar, error) {
	level := new(slog.LevelVar)
	log := slog.New(auditline.NewTextHandler(w, &slog.HandlerOptions{Level: level}))
	word := strings.TrimSpace(lookup(environ, levelVariable))
	if word == "" {
		level.Set(log4jLevel(environ, log))
		return log, level, nil
	}
	if err := level.UnmarshalText([]byte(word)); err != nil {
		return nil, nil, fmt.Errorf("%s: %q must be debug, info, warn or error", levelVariable, word)
	}
	return log, level, nil
}

// log4jVariable is the level's variable in the images of Apache and Confluent.
const log4jVariable = "KAFKA_LOG4J_ROOT_LOGLEVEL"

// log4jLevel returns the level nearest to that of log4jVariable. A wrong value never stops
// a start.
func log4jLevel(environ []string, log *slog.Logger) slog.Level {
	word, _, _ := strings.Cut(lookup(environ, log4jVariable), ",") // appenders may follow
	switch strings.ToUpper(strings.TrimSpace(word)) {
	case "ALL", "TRACE", "DEBUG":
		return slog.LevelDebug
	case "WARN":
		return slog.LevelWarn
	case "ERROR", "FATAL", "OFF":
		return slog.LevelError
	case "", "INFO":
	default:
		log.Warn("the setting has no effect: it is not a log4j level", "key", log4jVariable, "value", word)
	}
	return slog.LevelInfo
}

// noticeLog returns the log for warnings about settings. Only levelVariable can silence
// them: a level that was chosen for Apache Kafka must not hide what works differently here.
func noticeLog(log *slog.Logger, environ []string) *slog.Logger {
	if lookup(environ, levelVariable) != "" {
		return log
	}
	return slog.New(withWarnings{log.Handler()})
}

// withWarnings is a handler that is enabled for warnings at any level.
type withWarnings struct{ slog.Handler }

func (h withWarnings) Enabled(ctx context.Context, level slog.Level) bool {
	return level >= slog.LevelWarn || h.Handler.Enabled(ctx, level)
}

// lookup gives the value of an environment variable, or "".
func lookup(environ []string, name string) (value string) {
	for _, pair := range environ {
		if rest, ok := strings.CutPrefix(pair, name+"="); ok {
			value = rest
		}
	}
	return value
}
