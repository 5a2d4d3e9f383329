package client

import (
	"log/slog"
	"runtime/debug"
	"sync"
)

// The producer learns of some events only from franz-go's log messages, which
// are no part of its API. A user's module may select a later version than the one that is tested.
const (
	engineModule        = "github.com/twmb/franz-go"
	testedEngineVersion = "v1.22.6"
)

// engineVersionChecked is shared by all clients, since a program has one version of franz-go.
var engineVersionChecked sync.Once

func checkEngineVersion(log *slog.Logger) {
	engineVersionChecked.Do(func() {
		if build, ok := debug.ReadBuildInfo(); ok {
			warnOfUntestedEngine(log, build.Deps)
		}
	})
}

func warnOfUntestedEngine(log *slog.Logger, modules []*debug.Module) {
	for _, m := range modules {
		if m.Path != engineModule {
			continue
		}
		if m.Replace != nil {
			m = m.Replace
		}
		if m.Version != testedEngineVersion {
			log.Warn("package client was not tested with this version of franz-go; if its log messages differ, the producer can fail records "+
				"that it would retry", "version", m.Version, "tested", testedEngineVersion)
		}
	}
}
