package run

import (
	"fmt"
	"path/filepath"

	"barnabas/internal/base/vfs"
	"barnabas/internal/config"
	"barnabas/internal/kraft/metalog"
	"barnabas/internal/node"
)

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
	err := metalog.MakeDir(fsys, dir)
	if err == nil {
		err = vfs.WriteFileAtomic(fsys, path, nil)
	}
	if err != nil {
		return fmt.Errorf("log directory %s, which holds the metadata log, cannot be used: %w", dir, err)
	}
	return nil
}
