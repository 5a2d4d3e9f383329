package config

import (
	"fmt"
	"maps"
	"path/filepath"
	"slices"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config/images"
	"barnabas/internal/config/source"
)

// Release 0.1 ignored some settings that count now: the variables with one prefix, a key
// after a byte-order mark, UTF-16 files, and KAFKA_LOG_DIRS under the image's command. It
// also read UTF-8 paths as ISO-8859-1. A node that ran with such a setting has its data
// where the setting does not point, and must not start empty after an upgrade.

// AdoptedFile is the name of an empty file in the metadata log directory. It records that
// a node has run there with the settings that release 0.1 ignored, so that data which
// appears in another directory later does not displace it.
const AdoptedFile = ".settings-adopted"

// identityKeys determine where a node's data is and which quorum it belongs to.
func identityKeys() []string {
	return []string{"log.dirs", "log.dir", "metadata.log.dir", "node.id", "broker.id", "process.roles",
		"controller.quorum.voters", "controller.quorum.bootstrap.servers"}
}

// readFirstRelease returns the settings that release 0.1 took from the same sources.
func readFirstRelease(o Options, file []byte) (settings, error) {
	s := settings{}
	list, err := properties.ParseLatin1(file)
	if err != nil {
		return nil, err
	}
	s.AddFile(o.File, list)
	if o.DefaultLogDir != "" {
		o.Overrides = append([]string{"log.dirs=" + o.DefaultLogDir}, o.Overrides...)
	}
	o.Environ = images.FirstReleaseEnviron(o.Environ)
	o.Controllers = nil
	return s, newReleasedReading(o, s).addSources()
}

// keepStored replaces the identity keys in s by the values that release 0.1 used, if
// that release has stored data which conflicts with s. It reports whether s differs from
// those values and stays as it is.
func keepStored(s settings, o Options, file []byte, n *source.Notes) (adopted bool) {
	old, err := readFirstRelease(o, file)
	if err != nil {
		return false
	}
	changed := differences(s, old, identityKeys())
	if len(changed) == 0 {
		return false
	}
	then := old.Placement()
	now := s.Placement()
	stored, ok := then.ReadStored()
	if !ok || source.Exists(filepath.Join(now.MetadataDir, AdoptedFile)) {
		return true
	}
	// A metadata.log.dir is the same in both readings, so it does not show that the release ran here.
	if !slices.ContainsFunc(then.LogDirs, source.HoldsData) || hasPreallocatedIndex(then.MetadataDir) {
		return true
	}
	if _, err := buildFor(maps.Clone(old), o); err != nil {
		return true // release 0.1 did not start with these settings
	}
	if now.NodeID == then.NodeID && now.Continues(then, stored) && (o.ClusterID == "" || o.ClusterID == stored) {
		return true
	}
	text := fmt.Sprintf("is not applied: release 0.1 did not read this value, and the node keeps the data that %s holds (node %s, cluster %s); "+
		"to apply it, move that data away or give the setting with --override", then.MetadataDir, then.NodeID, stored)
	restore(s, old, changed, text, n)
	if _, err := buildFor(maps.Clone(s), o); err != nil && slices.Contains(changed, "process.roles") {
		restore(s, old, differences(s, old, listenerKeys()), text, n) // they were written for other roles
	}
	return false
}

func listenerKeys() []string {
	return []string{"listeners", "advertised.listeners", "controller.listener.names", "listener.security.protocol.map", "inter.broker.listener.name"}
}

// differences returns those of keys that have another value in other.
func differences(s, other settings, keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool {
		a := s.List(key)
		b := other.List(key)
		if key == "process.roles" {
			sorting.Sort(a)
			sorting.Sort(b)
		}
		return slices.Equal(a, b)
	})
}

// restore gives keys their values from old, with a warning for each setting that is replaced.
func restore(s, old settings, keys []string, text string, n *source.Notes) {
	for _, key := range keys {
		if set, ok := s[key]; ok && set.Origin.Name != source.ProductDefault {
			n.Warn(set.Origin, key, text)
		}
		delete(s, key)
		if old.Has(key) {
			s[key] = old[key]
		}
	}
}
