package whyclient

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
)

// StuckPartition is a partition in which a coordinator has seen a group commit nothing for a minute.
type StuckPartition struct {
	Group        string  `json:"group"`
	Topic        string  `json:"topic"`
	Partition    int32   `json:"partition"`
	Committed    int64   `json:"committed"`
	StillSeconds float64 `json:"stillSeconds"`
}

// Stuck asks all running brokers. An error says why the result may lack some partitions.
func (c *Cluster) Stuck() ([]StuckPartition, error) {
	if _, err := c.metadata(); err != nil {
		return nil, err
	}
	nodes := sorting.Keys(c.hosts)
	found := make([][]StuckPartition, len(nodes))
	failures := make([]error, len(nodes))
	workers.Each(len(nodes), len(nodes), func(i int) { found[i], failures[i] = c.stuckAt(nodes[i]) })
	return slices.Concat(found...), cmp.Or(failures...)
}

func (c *Cluster) stuckAt(node int32) ([]StuckPartition, error) {
	body, err := c.ask(node, stuckQuery)
	if err != nil {
		return nil, err
	}
	var page struct {
		Partitions []StuckPartition `json:"partitions"`
		Unwatched  int              `json:"unwatched"`
	}
	if err := json.Unmarshal(body, &page); err != nil {
		return nil, fmt.Errorf("node %d: %w", node, err)
	}
	if page.Unwatched > 0 {
		return page.Partitions, fmt.Errorf("node %d has no capacity to watch %d committed offsets", node, page.Unwatched)
	}
	return page.Partitions, nil
}
