package images

import (
	"cmp"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/config/source"
)

// The limits of the search for data in one mount.
const (
	maxSearchDepth = 4
	maxSearchDirs  = 1000
)

// checkOtherData looks for a node's data in all mounts if the log directories are empty. The old
// image may have been one whose default directory is not known here, or the mount point may be wrong.
func (c *Container) checkOtherData() error {
	own := c.set.Placement()
	if source.HoldsData(own.MetadataDir) || slices.ContainsFunc(own.LogDirs, source.HoldsData) {
		return nil
	}
	from := c.set.Named("log.dirs", "log.dir")["log.dirs"].Origin
	for _, dir := range c.formattedDirs() {
		meta := source.ReadMeta(dir)
		id := cmp.Or(meta["node.id"], meta["broker.id"])
		if own.NodeID != "" && own.NodeID != "-1" && own.NodeID != id {
			continue // nodes can share a volume
		}
		text := fmt.Sprintf("%s has no data, but %s holds the data of node %s", own.LogDirs[0], dir, id)
		switch {
		case from.Name == source.ProductDefault:
			return fmt.Errorf("log.dirs is not set, and %s: set KAFKA_LOG_DIRS to the directory to use", text)
		case source.SameDir(dir, c.path(debezium{c}.logDir())) && from.Variable == "KAFKA_LOG_DIRS":
			return fmt.Errorf("%s, and Debezium's image ignores KAFKA_LOG_DIRS: set BARNABAS_LOG_DIRS to the directory to use", text)
		}
		c.notes.Warn(from, "log.dirs", "starts a new node: "+text)
	}
	return nil
}

// formattedDirs returns the directories with a meta.properties near the top of the container's mounts.
func (c *Container) formattedDirs() (dirs []string) {
	for _, m := range c.mounts {
		top, _, _ := strings.Cut(strings.TrimPrefix(m.point, "/"), "/")
		if !slices.Contains([]string{"", "proc", "sys", "dev"}, top) {
			dirs = append(dirs, findFormatted(c.path(m.point))...)
		}
	}
	sorting.Sort(dirs)
	return slices.Compact(dirs)
}

// findFormatted searches breadth first, and skips what it cannot read.
func findFormatted(top string) (found []string) {
	level := []string{top}
	budget := maxSearchDirs
	for range maxSearchDepth + 1 {
		var next []string
		for _, dir := range level {
			if source.Exists(filepath.Join(dir, "meta.properties")) {
				found = append(found, dir)
				continue
			}
			entries, _ := os.ReadDir(dir)
			for _, e := range entries {
				if e.IsDir() && budget > 0 {
					budget--
					next = append(next, filepath.Join(dir, e.Name()))
				}
			}
		}
		level = next
	}
	return found
}
