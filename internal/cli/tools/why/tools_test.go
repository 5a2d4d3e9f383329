package why_test

import (
	"barnabas/internal/cli/tools/groups"
	"barnabas/internal/cli/tools/topics"
	"barnabas/internal/cli/tools/why"
)

func init() { why.Topics, why.Groups = topics.Topics, groups.Groups }
