package cli

import (
	"context"
	"fmt"
	"runtime"

	"barnabas/internal/base/version"
	"barnabas/internal/protocol/kafka"
)

// versionCommand prints what a bug report needs. The --version option of a tool prints
// only the Kafka release, as scripts written for Apache Kafka expect.
func versionCommand(_ context.Context, args []string, s Streams) int {
	const usage = "Usage: barnabas version\n\nPrints the Barnabas version, the Apache Kafka release that it matches, and the Go version.\n"
	switch {
	case len(args) == 1 && isHelp(args[0]):
		return write(s.Stdout, usage, 0)
	case len(args) > 0:
		return write(s.Stderr, usage, 1)
	}
	return write(s.Stdout, fmt.Sprintf("Barnabas %s\nCompatible with Apache Kafka %s\nBuilt with %s for %s/%s\n",
		version.OfBuild(), kafka.Release, runtime.Version(), runtime.GOOS, runtime.GOARCH), 0)
}
