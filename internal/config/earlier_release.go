package config

import (
	"cmp"
	"fmt"
	"maps"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/properties"
	"barnabas/internal/config/images"
	"barnabas/internal/config/source"
)

// Releases 0.1 and 0.2 ignored some sources of settings, and 0.3 to 0.5 went on ignoring them for
// the data of those two. Applying such a source could start the node empty, shorten its retention or
// lock its clients out. So the node stops until the operator has removed or confirmed the settings.

// The server creates these empty files in the metadata log directory before a node first writes there.
const (
	// RulesFile records that a node has run there with the sources that release 0.2 ignored.
	RulesFile = source.RulesFile
	// AdoptedFile records the same for those that release 0.1 ignored.
	AdoptedFile = ".settings-adopted"
)

// proxyKey stands for the variable that starts a REST proxy beside the node.
const proxyKey = "rest.bootstrap.servers"

// checkEarlierReleases fails if the settings would abandon the data of release 0.1 or 0.2, or change
// how the node treats it without a confirmation. fromFile and file are the file in the command.
func (r *reading) checkEarlierReleases(o Options, fromFile settings, file []byte) error {
	now := r.set.Placement()
	hasRules := source.Exists(filepath.Join(now.MetadataDir, RulesFile))
	// With a mounted file, 0.3 to 0.5 created only RulesFile.
	adopted := source.Exists(filepath.Join(now.MetadataDir, AdoptedFile)) || (hasRules && r.mounted != "")
	var first, second settings
	if !adopted {
		first = firstReleaseSettings(o, file)
	}
	if !hasRules {
		second = secondReleaseSettings(o, fromFile)
	}
	for _, former := range []settings{second, first} {
		if former != nil && r.abandons(former) {
			then := former.Placement()
			return stopFor(then, r.listChanges(former), fmt.Sprintf("They describe another node or other directories: remove or correct them, "+
				"or move the data to %s. To start without that data, move it away.", strings.Join(now.LogDirs, ",")))
		}
	}
	if !ranEarlierRelease(now.MetadataDir) || images.AsksToAdopt(o.Environ) {
		return nil
	}
	if isSealed(now.MetadataDir) {
		first = nil // a later release has applied what 0.1 ignored
	}
	changes := r.listChanges(second, first)
	if len(changes) == 0 {
		return nil
	}
	return stopFor(now, changes, "Check them on all nodes, above all retention and security. Remove those that must not apply, "+
		"and confirm the others by starting once with "+images.AdoptVariable+"=true.")
}

func stopFor(data source.Placement, changes []string, remedy string) error {
	meta := source.ReadMeta(data.MetadataDir)
	return fmt.Errorf("%s holds the data of node %s of cluster %s, and release 0.1 or 0.2 may have run on it. "+
		"These settings can differ from what that release applied:\n  %s\n%s See barnabas manual operate/containers#nodes-with-data-of-an-earlier-release",
		data.MetadataDir, meta["node.id"], meta["cluster.id"], strings.Join(changes, "\n  "), remedy)
}

// firstReleaseSettings leaves out what release 0.1 ignored. It read the file as ISO-8859-1, and
// the command of its image overrode log.dirs.
func firstReleaseSettings(o Options, file []byte) settings {
	list, err := properties.ParseLatin1(file)
	if err != nil {
		return nil
	}
	fromFile := settings{}
	fromFile.AddFile(o.File, list)
	if o.DefaultLogDir != "" {
		o.Overrides = append([]string{"log.dirs=" + o.DefaultLogDir}, o.Overrides...)
	}
	o.Environ = slices.DeleteFunc(slices.Clone(o.Environ), images.IgnoredByFirstRelease)
	o.Controllers = nil
	return secondReleaseSettings(o, fromFile)
}

// secondReleaseSettings leaves out what release 0.2 ignored: everything but the file, the overrides
// and the literal values of variables that name a key. It returns nil if no node starts with those.
func secondReleaseSettings(o Options, fromFile settings) settings {
	r := newReading(o, maps.Clone(fromFile))
	r.container.TakeLiterally()
	if r.addGivenSources() != nil {
		return nil
	}
	delete(r.set, proxyKey)
	r.container.AddDefaultLogDir()
	if o.File == "" && r.addProductDefaults() != nil {
		return nil
	}
	return r.set
}

// abandons reports whether a node has stored data under the former settings, and the present ones
// describe another node.
func (r *reading) abandons(former settings) bool {
	then := former.Placement()
	clusterID, stored := then.ReadStored()
	// A metadata.log.dir can be the same in both, so it alone does not show that a node ran with former.
	if !stored || !slices.ContainsFunc(then.LogDirs, source.HoldsData) || hasPreallocatedIndex(then.MetadataDir) {
		return false
	}
	identityKeys := []string{"log.dirs", "log.dir", "metadata.log.dir", "node.id", "broker.id", "process.roles",
		"controller.quorum.voters", "controller.quorum.bootstrap.servers"}
	if !slices.ContainsFunc(identityKeys, func(key string) bool { return differs(key, r.set, former) }) {
		return false
	}
	now := r.set.Placement()
	otherCluster := r.options.ClusterID != "" && r.options.ClusterID != clusterID
	return now.NodeID != then.NodeID || !now.Continues(then, clusterID) || otherCluster
}

// listChanges names the keys that have another value than in one of the former settings, with their
// origins. It quotes no value, because that may be a secret.
func (r *reading) listChanges(formers ...settings) []string {
	changes := map[string]string{}
	for _, former := range formers {
		if former == nil {
			continue
		}
		for _, key := range append(r.set.Names(), former.Names()...) {
			// A default follows from a setting that is listed, unless it is the directory of another image.
			given := isGiven(r.set, key) || isGiven(former, key) || key == "log.dirs"
			if (isKnown(key) || key == proxyKey) && given && differs(key, r.set, former) {
				origin := cmp.Or(r.set[key].Origin.String(), former[key].Origin.String()+", which is not read")
				changes[key] = key + " (" + origin + ")"
			}
		}
	}
	return slices.Sorted(maps.Values(changes))
}

func isGiven(s settings, key string) bool {
	return s.Has(key) && s[key].Origin.Name != source.ProductDefault
}

func differs(key string, a, b settings) bool {
	if key == "process.roles" {
		return !lookupNode(key).Equal(a.Text(key), b.Text(key)) // in any order
	}
	return a.Has(key) != b.Has(key) || a.Text(key) != b.Text(key)
}
