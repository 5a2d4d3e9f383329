package run

import "barnabas/internal/cli/completion"

// Completion returns the server's flags for shell completion.
func Completion() completion.Command { return completion.OfSet(Options()) }
