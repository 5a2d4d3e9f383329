package run

import (
	"fmt"
	"path/filepath"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/node"
)

// startNode checks and marks the metadata log directory, and starts the node.
func startNode(o node.Options) (*node.Node, error) {
	c := &o.Config.Node
	dirs := append([]string{c.MetadataLogDir}, c.LogDirs...)
	if err := checkWritable(c.MetadataLogDir); err != nil {
		return nil, explainPermission(unusable(c.MetadataLogDir, err), dirs)
	}
	if err := markRules(o); err != nil {
		return nil, explainPermission(unusable(c.MetadataLogDir, err), dirs)
	}
	for _, dir := range c.LogDirs {
		if err := checkWritable(dir); err != nil {
			o.Log.Warn("a log directory cannot be written", "error", explainPermission(err, dirs))
		}
	}
	n, err := node.Start(o)
	return n, explainPermission(err, dirs)
}

func unusable(dir string, err error) error {
	return fmt.Errorf("log directory %s, which holds the metadata log, cannot be used: %w", dir, err)
}

// markRules creates config.RulesFile, unless the node keeps the settings of a release. It must
// precede the node's first write: the next start would take unmarked data for that of a release.
func markRules(o node.Options) error {
	fsys := vfs.NewOS(nil)
	dir := o.Config.Node.MetadataLogDir
	path := filepath.Join(dir, config.RulesFile)
	if there, _ := vfs.Exists(fsys, path); there || o.Config.Node.KeepsReleased {
		return nil
	}
	if formatted, _ := vfs.Exists(fsys, filepath.Join(dir, "meta.properties")); !formatted && !o.AutoFormat {
		return nil // the node reports it
	}
	if err := metalog.MakeDir(fsys, dir); err != nil {
		return err
	}
	return vfs.WriteFileAtomic(fsys, path, nil)
}
