package config

import (
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// store makes dir look like the metadata directory of a node.
func store(t *testing.T, dir, node, cluster string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, "__cluster_metadata-0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("version=1\nnode.id="+node+"\ncluster.id="+cluster+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

func TestDataOfTheFirstReleaseIsKept(t *testing.T) {
	for _, c := range []struct{ environ, file, stored string }{
		{environ: "KAFKA_LOG_DIRS=volume", stored: "data"},
		{environ: "KAFKA_CFG_LOG_DIRS=volume", stored: "data"},
		{environ: "KAFKA_CFG_LOG_DIRS=data,more", stored: "data"},
		{environ: "KAFKA_CFG_METADATA_LOG_DIR=meta", stored: "data"},
		{environ: "KAFKA_CFG_BROKER_ID=0", stored: "data"},
		{environ: "KAFKA_CFG_NODE_ID=0 KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=0@kafka:9093", stored: "data"},
		{environ: "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=1@a:9093,2@b:9093 KAFKA_KRAFT_CLUSTER_ID=new", stored: "data"},
		{environ: "KAFKA_CFG_NODE_ID=7 KAFKA_CFG_PROCESS_ROLES=broker KAFKA_CFG_LISTENERS=PLAINTEXT://:9092 KAFKA_CFG_CONTROLLER_LISTENER_NAMES=C", stored: "data"},
		{file: "\uFEFFlog.dirs=volume\nlog.dir=data\n", stored: "data"},
		{file: "log.dirs=é\n", stored: "Ã©"},
	} {
		t.Run(c.environ+c.file, func(t *testing.T) {
			t.Chdir(t.TempDir())
			o := Options{Environ: strings.Fields(c.environ), DefaultLogDir: "data"}
			if strings.Contains(c.environ, "CLUSTER_ID") {
				o.ClusterID = "new"
			}
			if c.file != "" {
				o = Options{File: writeFile(t, "server.properties", c.file+strings.Replace(shipped, "log.dirs", "#", 1))}
			}
			store(t, c.stored, "1", "old")
			b, warnings := mustLoad(t, o)
			n := b.Node
			if n.ID != 1 || strings.Join(n.LogDirs, ",") != c.stored || n.MetadataLogDir != c.stored || !n.IsController || len(b.Quorum.Voters) > 0 || n.Adopted {
				t.Errorf("node %+v, voters %v", n, b.Quorum.Voters)
			}
			if len(warnings) == 0 || !strings.Contains(warnings[0].Text, "(node 1, cluster old)") {
				t.Errorf("warnings %v", warnings)
			}
		})
	}
}

func TestSettingsApplyWhereNoDataConflicts(t *testing.T) {
	t.Chdir(t.TempDir())
	expect := func(why, environ, dirs string) {
		t.Helper()
		b, warnings := mustLoad(t, Options{Environ: strings.Fields(environ), DefaultLogDir: "data"})
		if got := strings.Join(b.Node.LogDirs, ","); got != dirs || len(warnings) > 0 || !b.Node.Adopted {
			t.Errorf("%s: %s, adopted %t, %v", why, got, b.Node.Adopted, warnings)
		}
	}
	expect("no data", "KAFKA_LOG_DIRS=volume", "volume")
	store(t, "data", "5", "other")
	expect("data of another node", "KAFKA_LOG_DIRS=volume", "volume")
	store(t, "data", "1", "old")
	store(t, "more", "1", "old")
	expect("a further directory of the same cluster", "KAFKA_LOG_DIRS=data,more", "data,more")
	store(t, "volume", "1", "new")
	if err := os.WriteFile(filepath.Join("volume", AdoptedFile), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	expect("the node has run there", "KAFKA_LOG_DIRS=volume", "volume")
}
