package why

import "barnabas/internal/cli/tool"

// Topics and Groups are the tools that have a why command. They import this package, so
// tools_test.go sets them from outside.
var Topics, Groups func([]string, tool.IO) int
