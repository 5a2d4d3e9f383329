package images

import (
	"cmp"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/config/source"
)

// The default log directories of the other images.
const (
	confluentLogDir = "/var/lib/kafka/data"
	bitnamiLogDir   = "/bitnami/kafka/data"
	apacheLogDir    = "/tmp/kafka-logs"
	// apacheSampleLogDir is that of apache/kafka without variables, and of confluent-local.
	apacheSampleLogDir = "/tmp/kraft-combined-logs"
)

// logDirs returns the default log directories of the other images, the likeliest first.
func (c *Container) logDirs() []string {
	return append(c.image.logDirs(), apacheLogDir, apacheSampleLogDir, debezium{c}.logDir())
}

// chooseLogDir sets log.dirs if no source names a log directory: to the default directory that
// holds data, else to the one on a volume, else to that of the command. It fails if several hold data.
func (c *Container) chooseLogDir() error {
	if c.root == "" {
		c.AddDefaultLogDir()
		return nil
	}
	if c.set.Has("log.dirs") || c.set.Has("log.dir") {
		return c.checkNamedLogDir()
	}
	own := c.in.DefaultLogDir
	holding := c.holdingData()
	volume := c.mountedLogDir()
	if source.HoldsData(own) {
		holding = append(slices.DeleteFunc(holding, func(dir string) bool { return source.SameDir(dir, own) }), own)
		if len(holding) == 1 && volume != "" && !source.SameDir(volume, own) {
			c.notes.Unapplied = append(c.notes.Unapplied, source.Warning{Origin: "volume for " + volume, Key: "log.dirs",
				Text: fmt.Sprintf("is not applied: the node keeps its data in %s; to use the volume, stop the node and move the data to %s", own, volume)})
		}
	}
	if metadata := c.set.Text("metadata.log.dir"); len(holding) > 1 && metadata != "" && source.HoldsOnlyMetadata(metadata) {
		holding = slices.DeleteFunc(holding, func(dir string) bool { return source.SameDir(dir, metadata) })
	}
	switch len(holding) {
	case 0:
		c.set.SetDefault("log.dirs", cmp.Or(volume, own))
	case 1:
		c.set.SetDefault("log.dirs", holding[0])
		c.refuseDormantRetention(holding[0])
	default:
		return fmt.Errorf("log.dirs is not set, and several default directories hold data or cannot be read (%s): set KAFKA_LOG_DIRS to the one to use", strings.Join(holding, ", "))
	}
	return c.checkOtherData()
}

// holdingData returns the default directories of the other images that hold data, each once.
func (c *Container) holdingData() (dirs []string) {
	for _, fixed := range c.logDirs() {
		dir := c.path(fixed)
		if source.HoldsData(dir) && !slices.ContainsFunc(dirs, func(other string) bool { return source.SameDir(dir, other) }) {
			dirs = append(dirs, dir)
		}
	}
	return dirs
}

// mountedLogDir returns the default directory of another image that is on a volume, or "".
func (c *Container) mountedLogDir() string {
	for _, dir := range c.logDirs() {
		if m, ok := c.volumeOf(dir); ok && m.point != "/tmp" {
			return c.path(dir)
		}
	}
	// A volume at /tmp is often scratch space, so it counts only if there is no other.
	_, own := c.volumeOf(imageLogDir)
	if m, ok := c.volumeOf(apacheLogDir); ok && !m.memory && !own {
		return c.path(apacheLogDir)
	}
	return ""
}

// checkNamedLogDir covers the variables that only some images read. Confluent's and Bitnami's
// ignore KAFKA_LOG_DIR, and only Bitnami's reads KAFKA_CFG_LOG_DIRS, so the data may be elsewhere.
func (c *Container) checkNamedLogDir() error {
	set := c.set.Named("log.dirs", "log.dir")["log.dirs"]
	dirs := c.set.Placement().LogDirs
	if i := slices.IndexFunc(dirs, source.HoldsData); i >= 0 {
		c.refuseDormantRetention(dirs[i])
		return nil
	}
	if !slices.Contains([]string{"KAFKA_LOG_DIR", "KAFKA_CFG_LOG_DIR", "KAFKA_CFG_LOG_DIRS"}, set.Origin.Variable) {
		return c.checkOtherData()
	}
	if holding := c.holdingData(); len(holding) > 0 {
		return fmt.Errorf("%s names a directory without data, but %s holds data, and not every image reads that variable: set KAFKA_LOG_DIRS to the directory to use", set.Origin, holding[0])
	}
	_, onVolume := c.volumeOf(dirs[0])
	if volume := c.mountedLogDir(); volume != "" && !onVolume && !source.SameDir(volume, dirs[0]) {
		return fmt.Errorf("%s names a directory on no volume, but %s is on one, and not every image reads that variable: set KAFKA_LOG_DIRS to the directory to use", set.Origin, volume)
	}
	return c.checkOtherData()
}

// refuseDormantRetention refuses, at the first start on another image's data, the variables that
// this image ignored and that can delete records.
func (c *Container) refuseDormantRetention(dir string) {
	if source.Exists(filepath.Join(dir, source.RulesFile)) || source.Exists(filepath.Join(c.set.Placement().MetadataDir, source.RulesFile)) {
		return
	}
	// The directory shows the image, and so does the prefix of the variable that every image needs.
	roles := c.set["process.roles"].Origin.Variable
	byBitnami := source.SameDir(dir, c.path(bitnamiLogDir)) || roles == "KAFKA_CFG_PROCESS_ROLES"
	byOther := source.SameDir(dir, c.path(confluentLogDir)) && roles != "KAFKA_CFG_PROCESS_ROLES"
	byOther = byOther || (roles == "KAFKA_PROCESS_ROLES" && !byBitnami)
	keys := source.RetentionKeys()
	if unclean := "unclean.leader.election.enable"; isYes(c.set.Text(unclean)) {
		keys = append(keys, unclean)
	}
	for _, key := range keys {
		prefix, rest := cutPrefix(c.set[key].Origin.Variable)
		aliased := key == "log.retention.hours" || key == "log.retention.bytes"
		if (byBitnami && prefix == kafkaPrefix && !aliased) || (byOther && prefix == bitnamiPrefix) {
			c.notes.Refuse(fmt.Errorf("%s had no effect in the image that wrote %s, and here it can delete records: remove it, or rename it to %s to apply it",
				c.set[key].Origin, dir, ownPrefix+rest))
		}
	}
}
