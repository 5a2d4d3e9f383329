package config

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"barnabas/internal/base/vfs"
	"barnabas/internal/storage/logdir"
)

const firstSegment = "00000000000000000000.log"

// store makes dir look like the metadata directory of a node that has run.
func store(t *testing.T, dir, node, cluster string) {
	t.Helper()
	if err := os.MkdirAll(filepath.Join(dir, "__cluster_metadata-0"), 0o755); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "__cluster_metadata-0", firstSegment), nil, 0o644); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "meta.properties"), []byte("version=1\nnode.id="+node+"\ncluster.id="+cluster+"\n"), 0o644); err != nil {
		t.Fatal(err)
	}
}

// storeWith stores node 1 of the cluster "old" for each item DIR or DIR:SIGN,SIGN of a list.
func (b box) storeWith(list string) {
	b.t.Helper()
	for item := range strings.FieldsSeq(list) {
		dir, signs, _ := strings.Cut(item, ":")
		store(b.t, b.path(dir), "1", "old")
		for sign := range strings.FieldsFuncSeq(signs, func(c rune) bool { return c == ',' }) {
			if err := b.addSign(dir, sign); err != nil {
				b.t.Fatal(err)
			}
		}
	}
}

func (b box) addSign(dir, sign string) error {
	log := dir + "/__cluster_metadata-0/"
	switch sign {
	case "rules":
		b.write(dir+"/"+RulesFile, "")
	case "adopted":
		b.write(dir+"/"+AdoptedFile, "")
	case "bootstrap":
		b.write(dir+"/bootstrap.checkpoint", "")
	case "node7":
		store(b.t, b.path(dir), "7", "old")
	case "unused":
		return os.Remove(b.path(log + firstSegment))
	case "preallocated": // as Apache Kafka 4.4 leaves it
		b.write(log+"00000000000000000000.index", "")
		return os.Truncate(b.path(log+"00000000000000000000.index"), 10485760)
	case "sealed":
		err := logdir.WriteSealed(vfs.NewOS(nil), b.path(log+"quorum-state"), []byte("{}"))
		if n, _ := unix.Listxattr(b.path(log+"quorum-state"), nil); err == nil && n <= 0 {
			b.t.Skip("the temporary directory has no extended attributes")
		}
		return err
	default:
		return fmt.Errorf("unknown sign %s", sign)
	}
	return nil
}

// The outcomes of a start.
const (
	starts   = ""
	abandons = "They describe another node or other directories"
	confirms = "BARNABAS_ADOPT_SETTINGS=true"
)

// checkOutcome compares the result of Load. part is in the error, or in the summary of a node that starts.
func checkOutcome(t *testing.T, o Options, want, part string) {
	t.Helper()
	b, _, err := Load(o)
	got := fmt.Sprint(err)
	if err == nil {
		got = summary(b)
	}
	if o.Root != "" {
		got = strings.ReplaceAll(got, o.Root, "")
	}
	if (err == nil) != (want == starts) || !strings.Contains(got, want) || !strings.Contains(got, part) || strings.Contains(got, "hunter2") {
		t.Errorf("got %s\nwant %q and %q", got, want, part)
	}
}

func TestContainerWithDataOfAnEarlierRelease(t *testing.T) {
	const (
		volume    = "KAFKA_LOG_DIRS=ROOT/volume"
		retention = "KAFKA_CFG_LOG_RETENTION_MS=1"
		adopt     = " BARNABAS_ADOPT_SETTINGS=true"
		voters    = "KAFKA_CFG_CONTROLLER_QUORUM_VOTERS=1@127.0.0.1:9093"
		inData    = "/data holds the data of node 1 of cluster old"
		node      = "process.roles=broker,controller\nnode.id=1\ncontroller.listener.names=CONTROLLER\nlisteners=PLAINTEXT://:9092,CONTROLLER://:9093\n" +
			"controller.quorum.bootstrap.servers=127.0.0.1:9093\n"
		elsewhere = node + "log.dirs=ROOT/volume\n"
		shorter   = node + "log.retention.ms=1\n"
	)
	ssl := bitnamiClients("SSL") + "KAFKA_CFG_SSL_KEYSTORE_LOCATION=/k KAFKA_CFG_SSL_TRUSTSTORE_LOCATION=/t"
	sasl := bitnamiClients("SASL_PLAINTEXT") + "KAFKA_CLIENT_USERS=a KAFKA_CLIENT_PASSWORDS=hunter2"
	for _, c := range []struct{ name, data, environ, apacheFile, bitnamiFile, cluster, want, part string }{
		{name: "a new node", environ: volume + " " + retention, part: "[/volume]"},
		{name: "nothing is set", data: "/data", part: "[/data]"},
		{name: "plain variables", data: "/data", environ: "KAFKA_LOG_RETENTION_MS=1 BARNABAS_NUM_PARTITIONS=2 KAFKA_OPTS=-Djava.security.auth.login.config=/j"},
		{name: "an unknown key", data: "/data", environ: "KAFKA_CFG_COLOR=red"},
		{name: "the defaults of a cluster", data: "/data", environ: "KAFKA_CONTROLLER_QUORUM_VOTERS=1@127.0.0.1:9093,2@127.0.0.1:9094"},

		{name: "0.1 ignored the directory", data: "/data", environ: volume, want: abandons, part: inData},
		{name: "and the stop names the variable", data: "/data", environ: volume, want: abandons, part: "log.dirs (environment variable KAFKA_LOG_DIRS)"},
		{name: "a confirmation abandons nothing", data: "/data", environ: volume + adopt, want: abandons, part: inData},
		{name: "0.5 kept the directory of 0.1", data: "/data:rules,sealed", environ: volume, want: abandons, part: inData},
		{name: "the other directory has older data", data: "/data:rules /volume:rules", environ: volume, want: abandons, part: inData},
		{name: "the node has run in the other directory", data: "/data /volume:adopted", environ: volume, part: "[/volume]"},
		{name: "the data of another node", data: "/data:node7", environ: volume, part: "[/volume]"},
		{name: "the data of Apache Kafka", data: "/data:preallocated", environ: volume, part: "[/volume]"},
		{name: "0.1 took over from Apache Kafka", data: "/data:bootstrap", environ: volume, want: abandons},
		{name: "only the metadata directory is the same", data: "/data:unused /meta:rules", environ: volume + " KAFKA_METADATA_LOG_DIR=ROOT/meta", want: abandons},
		{name: "and the default directory is empty", data: "/meta:rules", environ: volume + " KAFKA_METADATA_LOG_DIR=ROOT/meta", part: "[/volume]"},
		{name: "another metadata directory", data: "/data:rules", environ: "KAFKA_CFG_METADATA_LOG_DIR=ROOT/meta", want: abandons, part: "metadata.log.dir ("},
		{name: "a further directory", data: "/data:rules", environ: "KAFKA_LOG_DIRS=ROOT/data,ROOT/more", want: abandons},
		{name: "a further directory of the cluster", data: "/data:rules /more", environ: "KAFKA_LOG_DIRS=ROOT/data,ROOT/more", part: "[/data /more]"},
		{name: "another node id", data: "/data:rules", environ: "KAFKA_CFG_NODE_ID=0", want: abandons, part: "node.id ("},
		{name: "a variable after a byte-order mark", data: "/data:rules", environ: "\uFEFFKAFKA_NODE_ID=0", want: abandons, part: "node.id ("},
		{name: "the quorum of another cluster", data: "/data:rules", environ: voters, cluster: "new", want: abandons, part: "controller.quorum.voters ("},
		{name: "the quorum of the same cluster", data: "/data:rules", environ: voters, cluster: "old"},
		{name: "a quorum and no cluster id", data: "/data:rules", environ: voters},
		{name: "only another cluster id", data: "/data:rules", cluster: "new"},
		{name: "roles in another order", data: "/data:rules", environ: "KAFKA_CFG_PROCESS_ROLES=controller,broker", cluster: "new"},

		{name: "0.2 ignored the file's directory", data: "/data:sealed", apacheFile: elsewhere, want: abandons, part: "log.dirs (" + apacheMountedFile + ":6)"},
		{name: "0.2 read the variable", data: "/old:adopted", environ: "KAFKA_LOG_DIRS=ROOT/old", bitnamiFile: elsewhere, want: abandons, part: "/old holds"},
		{name: "0.2 ignored an alias", data: "/old:adopted", environ: "KAFKA_CFG_LOG_DIRS=ROOT/old KAFKA_LOGS_DIRS=ROOT/volume", want: abandons, part: "/old holds"},
		{name: "0.5 has run in the file's directory", data: "/data /volume:rules", apacheFile: elsewhere, part: "[/volume]"},
		{name: "0.5 has not", data: "/data /volume:bootstrap", environ: volume, apacheFile: elsewhere, want: abandons, part: inData},

		{name: "0.1 ignored the retention", data: "/data", environ: retention, want: confirms, part: "log.retention.ms (environment variable KAFKA_CFG_LOG_RETENTION_MS)"},
		{name: "the data was moved", data: "/volume", environ: volume + " " + retention, want: confirms, part: "/volume holds"},
		{name: "an empty value", data: "/data", environ: "KAFKA_CFG_LOG_CLEANUP_POLICY=", want: confirms, part: "log.cleanup.policy ("},
		{name: "it is confirmed", data: "/data", environ: retention + adopt},
		{name: "0.2 has sealed the data", data: "/data:sealed", environ: retention},
		{name: "0.2 has adopted the data", data: "/data:adopted", environ: retention},
		{name: "0.5 has applied it", data: "/data:rules", environ: retention},
		{name: "both releases ignored something", data: "/data", environ: retention, apacheFile: node, want: confirms, part: "log.retention.ms ("},

		{name: "0.2 ignored the file", data: "/data:sealed,adopted", apacheFile: shorter, want: confirms, part: "log.retention.ms (" + apacheMountedFile + ":6)"},
		{name: "0.2 took over from Apache Kafka", data: "/data:sealed,bootstrap", apacheFile: shorter, want: confirms},
		{name: "Apache Kafka 4.0 ran last", data: "/data:bootstrap", apacheFile: shorter},
		{name: "Apache Kafka 4.4 ran last", data: "/data:preallocated", apacheFile: shorter},
		{name: "the directory is only formatted", data: "/data:unused", apacheFile: shorter},
		{name: "0.5 has read the file", data: "/data:rules", apacheFile: shorter},
		{name: "the file hides a variable", data: "/data:adopted", environ: "KAFKA_LOG_RETENTION_HOURS=-1", bitnamiFile: node,
			want: confirms, part: "log.retention.hours (environment variable KAFKA_LOG_RETENTION_HOURS, which is not read)"},
		{name: "an escape", data: "/data:adopted", environ: `KAFKA_BROKER_RACK=hunter2\\b`, want: confirms, part: "broker.rack ("},
		{name: "a REST proxy", data: "/data:adopted", environ: "KAFKA_REST_BOOTSTRAP_SERVERS=localhost:9092", want: confirms, part: "KAFKA_REST_BOOTSTRAP_SERVERS"},
		{name: "client authentication", data: "/data:adopted", environ: ssl, want: confirms, part: "listener.name.out.ssl.client.auth ("},
		{name: "confirmed client authentication", data: "/data:adopted", environ: ssl + adopt},
		{name: "further mechanisms", data: "/data:adopted", environ: sasl, want: confirms, part: "sasl.enabled.mechanisms ("},
		{name: "the directory of another image", data: confluentLogDir + ":adopted", want: confirms, part: "log.dirs (product default)"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBox(t)
			b.storeWith(c.data)
			if c.apacheFile != "" {
				b.write(apacheMountedFile, c.apacheFile)
			}
			if c.bitnamiFile != "" {
				b.write(bitnamiOwnFile, c.bitnamiFile)
			}
			environ := strings.Fields(strings.ReplaceAll(c.environ, "ROOT", b.root))
			checkOutcome(t, Options{Environ: environ, DefaultLogDir: b.path("/data"), Root: b.root, ClusterID: c.cluster}, c.want, c.part)
		})
	}
}

func TestNodeWithAFileAndDataOfAnEarlierRelease(t *testing.T) {
	for _, c := range []struct{ name, data, environ, file, want, part string }{
		{name: "a plain file", data: "data", file: "# Café\nlog.dirs=data\nlog.retention.ms=1\n", part: "[data]"},
		{name: "a new disk", data: "data", file: "log.dirs=data,more\n", part: "[data more]"},
		{name: "a mark before a comment", data: "data", file: "\uFEFF# Node 1\nlog.dirs=data\n", part: "[data]"},
		{name: "a mark hid the directory", data: "data", file: "\uFEFFlog.dirs=volume\nlog.dir=data\n", want: abandons, part: "data holds"},
		{name: "a mark hid the retention", data: "data", file: "\uFEFFlog.retention.ms=1\nlog.dirs=data\n", want: confirms, part: "log.retention.ms ("},
		{name: "0.2 read past the mark", data: "data:sealed", file: "\uFEFFlog.retention.ms=1\nlog.dirs=data\n", part: "[data]"},
		{name: "a path in UTF-8", data: "Ã©", file: "log.dirs=é\n", want: abandons, part: "Ã© holds"},
		{name: "a variable of Bitnami", data: "data", environ: "KAFKA_CFG_LOG_DIRS=volume", file: "log.dirs=data\n", want: abandons, part: "data holds"},
	} {
		t.Run(c.name, func(t *testing.T) {
			b := newBox(t)
			t.Chdir(b.root)
			b.storeWith(c.data)
			file := writeFile(t, "server.properties", c.file+strings.Replace(shipped, "log.dirs", "#", 1))
			checkOutcome(t, Options{File: file, Environ: strings.Fields(c.environ)}, c.want, c.part)
		})
	}
}
