package config

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/properties"
)

// Release 0.1 ignored some settings that count now: KAFKA_CFG_* variables, a key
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
	s.addFile(o.File, list)
	environ := slices.DeleteFunc(slices.Clone(o.Environ), func(pair string) bool {
		return strings.HasPrefix(pair, bitnamiPrefix) || strings.HasPrefix(pair, "\uFEFF")
	})
	if o.DefaultLogDir != "" {
		o.Overrides = append([]string{"log.dirs=" + o.DefaultLogDir}, o.Overrides...)
	}
	o.Environ = environ
	o.Controllers = nil
	return s, s.readRest(o, &notes{released: true})
}

// keepStored replaces the identity keys in s by the values that release 0.1 used, if
// that release has stored data which conflicts with s. It reports whether s differs from
// those values and stays as it is.
func (s settings) keepStored(o Options, file []byte, n *notes) (adopted bool) {
	old, err := readFirstRelease(o, file)
	if err != nil {
		return false
	}
	changed := s.differences(old, identityKeys())
	if len(changed) == 0 {
		return false
	}
	then := old.placement()
	now := s.placement()
	stored, ok := then.readStored()
	if !ok || exists(filepath.Join(now.metadataDir, AdoptedFile)) {
		return true
	}
	// A metadata.log.dir is the same in both readings, so it does not show that the release ran here.
	if !slices.ContainsFunc(then.logDirs, holdsData) || hasPreallocatedIndex(then.metadataDir) {
		return true
	}
	if _, err := maps.Clone(old).buildFor(o); err != nil {
		return true // release 0.1 did not start with these settings
	}
	if now.nodeID == then.nodeID && now.continues(then, stored) && (o.ClusterID == "" || o.ClusterID == stored) {
		return true
	}
	text := fmt.Sprintf("is not applied: release 0.1 did not read this value, and the node keeps the data that %s holds (node %s, cluster %s); "+
		"to apply it, move that data away or give the setting with --override", then.metadataDir, then.nodeID, stored)
	s.restore(old, changed, text, n)
	if _, err := maps.Clone(s).buildFor(o); err != nil && slices.Contains(changed, "process.roles") {
		s.restore(old, s.differences(old, listenerKeys()), text, n) // they were written for other roles
	}
	return false
}

func listenerKeys() []string {
	return []string{"listeners", "advertised.listeners", "controller.listener.names", "listener.security.protocol.map", "inter.broker.listener.name"}
}

// differences returns those of keys that have another value in other.
func (s settings) differences(other settings, keys []string) []string {
	return slices.DeleteFunc(keys, func(key string) bool {
		a := s.list(key)
		b := other.list(key)
		if key == "process.roles" {
			slices.Sort(a)
			slices.Sort(b)
		}
		return slices.Equal(a, b)
	})
}

// restore gives keys their values from old, with a warning for each setting that is replaced.
func (s settings) restore(old settings, keys []string, text string, n *notes) {
	for _, key := range keys {
		if set, ok := s[key]; ok && set.origin.name != productDefault {
			n.warn(set.origin, key, text)
		}
		delete(s, key)
		if old.has(key) {
			s[key] = old[key]
		}
	}
}

// placement is where settings put a node's data.
type placement struct {
	logDirs     []string // absolute
	metadataDir string   // absolute
	nodeID      string
}

func (s settings) placement() placement {
	p := placement{logDirs: s.named("log.dirs", "log.dir").list("log.dirs")}
	if len(p.logDirs) == 0 {
		p.logDirs = []string{lookupNode("log.dir").Default}
	}
	absolute := func(dir string) string {
		if abs, err := filepath.Abs(dir); err == nil {
			return abs
		}
		return dir
	}
	for i, dir := range p.logDirs {
		p.logDirs[i] = absolute(dir)
	}
	p.metadataDir = p.logDirs[0]
	if dir := strings.TrimSpace(s["metadata.log.dir"].value); dir != "" {
		p.metadataDir = absolute(dir)
	}
	p.nodeID = strings.TrimSpace(s.named("node.id", "broker.id")["node.id"].value)
	if id, err := strconv.Atoi(p.nodeID); err == nil {
		p.nodeID = strconv.Itoa(id)
	}
	return p
}

// readStored returns the cluster id, if the metadata log of this node is at p.
func (p placement) readStored() (clusterID string, ok bool) {
	meta := readMeta(p.metadataDir)
	return meta["cluster.id"], meta["node.id"] == p.nodeID && exists(filepath.Join(p.metadataDir, "__cluster_metadata-0"))
}

// continues reports whether p has all directories of earlier, and besides them only
// directories that are formatted for the same cluster.
func (p placement) continues(earlier placement, clusterID string) bool {
	missing := func(dir string) bool {
		return !slices.ContainsFunc(p.logDirs, func(own string) bool { return sameDir(own, dir) })
	}
	foreign := func(dir string) bool { return readMeta(dir)["cluster.id"] != clusterID }
	return sameDir(p.metadataDir, earlier.metadataDir) && !slices.ContainsFunc(earlier.logDirs, missing) && !slices.ContainsFunc(p.logDirs, foreign)
}

// readMeta returns the content of meta.properties. A file that cannot be read counts as
// empty here; the node reports it if it uses the directory.
func readMeta(dir string) map[string]string {
	list, _ := properties.Read(filepath.Join(dir, "meta.properties"))
	return properties.Map(list)
}

func exists(path string) bool {
	_, err := os.Stat(path)
	return err == nil
}

func sameDir(a, b string) bool {
	infoA, errA := os.Stat(a)
	infoB, errB := os.Stat(b)
	return a == b || (errA == nil && errB == nil && os.SameFile(infoA, infoB))
}
