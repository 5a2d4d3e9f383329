package mongosource

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/internal/security/credentials/ca/catest"
	"barnabas/test/connect/replicaset"
	"barnabas/test/kit"
)

const documentsOnly = "publish.full.document.only=true"

func wantFatal(t *testing.T, err error, text string) {
	t.Helper()
	if !connect.IsFatal(err) || !strings.Contains(err.Error(), text) {
		t.Errorf("got %v, want a fatal error with %q", err, text)
	}
}

func TestChangeStreams(t *testing.T) {
	set := replicaset.Start(t, 1)
	for name, pipeline := range map[string]string{"all": "[]", "inserts": `[{$match: {operationType: "insert"}}]`, "projected": `[{$project: {ns: 1, fullDocument: 1}}]`} {
		t.Run("continue after invalidate events with "+name, func(t *testing.T) {
			k := newTask(t, set.URI(), "database="+name, "collection=c", documentsOnly, "pipeline="+pipeline)
			check(t, k.open())
			run(t, set, name, `{insert: "c", documents: [{_id: 1}]}`, `{drop: "c"}`, `{insert: "c", documents: [{_id: 2}]}`, `{dropDatabase: 1}`, `{insert: "c", documents: [{_id: 3}]}`)
			check(t, k.pollUntil("3"))
			all := []string{`{"_id": 1}`, `{"_id": 2}`, `{"_id": 3}`}
			k.want(all...)
			for _, mark := range k.Marks {
				if mark.Records < len(all) {
					again := newTask(t, set.URI(), "database="+name, "collection=c", documentsOnly, "pipeline="+pipeline)
					again.SetOffset(mark.Partition, mark.Offset)
					check(t, again.open())
					check(t, again.pollUntil("3"))
					again.want(all[mark.Records:]...)
				}
			}
		})
	}
	t.Run("join a large event", func(t *testing.T) {
		run(t, set, "large", `{create: "c", changeStreamPreAndPostImages: {enabled: true}}`, `{insert: "c", documents: [{_id: 1, a: "`+strings.Repeat("a", 9<<20)+`"}]}`)
		k := newTask(t, set.URI(), "database=large", "change.stream.full.document=required", "change.stream.full.document.before.change=required", "output.format.value=bson")
		check(t, k.open())
		run(t, set, "large", `{update: "c", updates: [{q: {}, u: {$set: {b: "changed"}}}]}`)
		wantFatal(t, k.pollUntil("changed"), "$changeStreamSplitLargeEvent")
		check(t, k.open(`pipeline=[{$changeStreamSplitLargeEvent: {}}]`))
		check(t, k.pollUntil("changed"))
		event := bson.Raw(k.Records[0].Value.Bytes())
		check(t, event.Validate())
		if len(k.Records) != 1 || len(event.Lookup("fullDocument", "a").Value) < 9<<20 || len(event.Lookup("fullDocumentBeforeChange", "a").Value) < 9<<20 {
			t.Errorf("%d records, the first of %d bytes", len(k.Records), len(event))
		}
		check(t, k.open())
		run(t, set, "large", `{insert: "c", documents: [{_id: "next"}]}`)
		check(t, k.pollUntil("next"))
		if len(k.Records) != 2 {
			t.Errorf("%d records after a restart, want 2", len(k.Records))
		}
	})
	t.Run("outlive the time limit of one operation", func(t *testing.T) {
		k := newTask(t, set.URI()+"&socketTimeoutMS=1500", "database=idle", documentsOnly, "heartbeat.interval.ms=1")
		check(t, k.open())
		began := time.Now()
		check(t, k.PollUntil(t.Context(), k.source, func() bool { return time.Since(began) > 2*time.Second }))
		beats := len(k.Records)
		run(t, set, "elsewhere", `{insert: "c", documents: [{}]}`)
		check(t, k.PollUntil(t.Context(), k.source, func() bool { return len(k.Records) > beats }))
		if r := k.Records[beats]; r.Topic != "__mongodb_heartbeats" || r.Key.Text() != k.Marks[len(k.Marks)-1].Offset["_id"] {
			t.Errorf("got %+v", r)
		}
	})
	t.Run("copy names that look like expressions or system databases", func(t *testing.T) {
		run(t, set, "localization", `{insert: "it's", documents: [{_id: 1}]}`, `{insert: "z", documents: [{_id: 2}]}`)
		k := newTask(t, set.URI(), "startup.mode=copy_existing", "copy.existing.namespace.regex=^loc", documentsOnly, `pipeline=[{$match: {"ns.db": "localization"}}]`)
		check(t, k.open())
		check(t, k.pollUntil("2"))
		k.want(`{"_id": 1}`, `{"_id": 2}`)
	})
	for want, setting := range map[string]string{
		"$nonsense": `pipeline=[{$nonsense: 1}]`, "$group": `pipeline=[{$group: {_id: 1}}]`, "_id": `pipeline=[{$project: {_id: 0}}]`,
		"must keep the field ns": `pipeline=[{$project: {ns: 0}}]`, "pre-image": "change.stream.full.document.before.change=required",
	} {
		t.Run("fail on "+setting, func(t *testing.T) {
			k := newTask(t, set.URI(), "database=wrong", "errors.tolerance=all", setting)
			err := k.open()
			if err == nil {
				run(t, set, "wrong", `{insert: "c", documents: [{}]}`, `{delete: "c", deletes: [{q: {}, limit: 0}]}`)
				err = k.pollUntil("never")
			}
			wantFatal(t, err, want)
		})
	}
	t.Run("notice a frozen server", func(t *testing.T) {
		k := newTask(t, set.URI()+"&connectTimeoutMS=1000&heartbeatFrequencyMS=500&serverSelectionTimeoutMS=1000", "database=frozen", documentsOnly)
		check(t, k.open())
		run(t, set, "frozen", `{insert: "c", documents: [{_id: 1}]}`)
		check(t, k.pollUntil("1"))
		check(t, set.Members[0].Freeze())
		began := time.Now()
		err := k.pollUntil("never")
		took := time.Since(began)
		check(t, set.Members[0].Thaw())
		if err == nil || connect.IsFatal(err) || took > 30*time.Second {
			t.Fatalf("got %v after %v, want a transient error", err, took)
		}
		t.Log(took, err)
		run(t, set, "frozen", `{insert: "c", documents: [{_id: 2}]}`)
		check(t, k.open())
		check(t, k.pollUntil("2"))
		k.want(`{"_id": 1}`, `{"_id": 2}`)
	})
}

func TestAPositionThatHasLeftTheOplogIsNeverSkipped(t *testing.T) {
	set := replicaset.Start(t, 1, "--oplogSize", "1", "--syncdelay", "1")
	k := newTask(t, set.URI(), "database=d", documentsOnly, "errors.tolerance=all")
	k.Tolerate = true
	check(t, k.open())
	run(t, set, "d", `{insert: "c", documents: [{_id: 1}]}`)
	check(t, k.pollUntil("1"))
	k.close()
	run(t, set, "d", `{insert: "c", documents: [{_id: 2}]}`)
	oplog := set.Client.Database("local").Collection("oplog.rs")
	testwait.NoError(t, "the truncation of the oplog", func() error {
		run(t, set, "filler", `{insert: "c", documents: [{a: "`+strings.Repeat("a", 200_000)+`"}]}`)
		left, err := oplog.CountDocuments(t.Context(), bson.M{"ns": "d.c"})
		if err == nil && left > 0 {
			err = fmt.Errorf("%d entries are left", left)
		}
		return err
	})
	check(t, k.open())
	wantFatal(t, k.pollUntil("never"), "the oplog no longer has the connector's position")

	early := newTask(t, set.URI(), "startup.mode=timestamp", "startup.mode.timestamp.start.at.operation.time=30")
	err := early.open()
	if err == nil {
		err = early.pollUntil("never")
	}
	wantFatal(t, err, "the oplog no longer has the connector's position")

	check(t, k.open("change.stream.on.history.lost=copy_existing"))
	check(t, k.pollUntil("2"))
	run(t, set, "d", `{insert: "c", documents: [{_id: 3}]}`)
	check(t, k.pollUntil("3"))
	k.want(`{"_id": 1}`, `{"_id": 1}`, `{"_id": 2}`, `{"_id": 3}`)
}

func TestACopyFromALaggingSecondaryHasEarlierWrites(t *testing.T) {
	set := replicaset.Start(t, 3)
	primary := set.Primary()
	lagging := set.Members[0]
	if lagging == primary {
		lagging = set.Members[1]
	}
	direct, err := mongo.Connect(options.Client().SetHosts([]string{lagging.Addr}).SetDirect(true))
	check(t, err)
	defer func() { check(t, direct.Disconnect(t.Context())) }()
	replicate := func(mode string) error {
		return direct.Database("admin").RunCommand(t.Context(), bson.D{{Key: "configureFailPoint", Value: "rsSyncApplyStop"}, {Key: "mode", Value: mode}}).Err()
	}
	run(t, set, "d", `{insert: "c", documents: [{_id: 0}], writeConcern: {w: 3}}`)
	check(t, replicate("alwaysOn"))
	stopped := bson.D{{Key: "waitForFailPoint", Value: "rsSyncApplyStop"}, {Key: "timesEntered", Value: 1}, {Key: "maxTimeMS", Value: testwait.Limit.Milliseconds()}}
	check(t, direct.Database("admin").RunCommand(t.Context(), stopped).Err())
	run(t, set, "d", `{insert: "c", documents: [{_id: 1}], writeConcern: {w: "majority"}}`)
	// Each task starts from the primary's token, and copies from a random secondary.
	first := newTask(t, set.URI(), "database=d", "collection=c", documentsOnly, "startup.mode=copy_existing")
	check(t, first.open())
	check(t, first.Poll(t.Context(), first.source))
	waited := 0
	for try := 0; try < 40 && waited == 0; try++ {
		k := newTask(t, set.URI()+"&readPreference=secondary&localThresholdMS=1000&socketTimeoutMS=2000", "database=d", "collection=c", documentsOnly, "startup.mode=copy_existing")
		k.SetOffset(first.Marks[0].Partition, first.Marks[0].Offset)
		check(t, k.open())
		if err := k.PollUntil(t.Context(), k.source, func() bool { return len(k.Marks) > 0 }); err != nil {
			waited++
		} else {
			k.want(`{"_id": 0}`, `{"_id": 1}`)
		}
		k.close()
	}
	check(t, replicate("off"))
	if waited == 0 {
		t.Error("no copy has waited for the lagging secondary")
	}
}

func TestTheDefaultTimeLimitsLeaveAFrozenPrimary(t *testing.T) {
	set := replicaset.Start(t, 3)
	k := newTask(t, set.URI(), "database=d", documentsOnly)
	check(t, k.open())
	run(t, set, "d", `{insert: "c", documents: [{_id: 1}], writeConcern: {w: 3}}`)
	check(t, k.pollUntil("1"))
	frozen := set.Primary()
	check(t, frozen.Freeze())
	began := time.Now()
	application, err := mongo.Connect(options.Client().ApplyURI(set.URI() + "&w=majority"))
	check(t, err)
	_, err = application.Database("d").Collection("c").InsertOne(t.Context(), bson.M{"_id": 2})
	check(t, err)
	if err := k.pollUntil("2"); err != nil && !connect.IsFatal(err) {
		check(t, k.open())
		check(t, k.pollUntil("2"))
	}
	took := time.Since(began)
	check(t, frozen.Thaw())
	check(t, application.Disconnect(t.Context()))
	k.want(`{"_id": 1}`, `{"_id": 2}`)
	if took > time.Minute {
		t.Errorf("it took %v", took)
	}
	t.Log(took)
}

func TestTLSAndLogins(t *testing.T) {
	authority := catest.New(t)
	identity := func(name string) string { return catest.File(t, authority.Loopback(name).KeyStore()) }
	set := replicaset.Start(t, 1, "--tlsMode", "allowTLS", "--tlsCertificateKeyFile", identity("server"), "--tlsCAFile", authority.TrustStore)
	run(t, set, "admin", `{createUser: "reader", pwd: "s3cret:/+x", roles: ["readAnyDatabase"]}`)
	run(t, set, "$external", `{createUser: "CN=client", roles: [{role: "readAnyDatabase", db: "admin"}]}`)
	address := set.Members[0].Addr
	stores := []string{"connection.ssl.truststore=" + authority.TrustStore, "connection.ssl.keystore=" + identity("client"), "server.api.version=1", "server.api.strict=true",
		"database=d", "startup.mode=copy_existing"}
	run(t, set, "d", `{insert: "c", documents: [{_id: "found"}]}`)
	for _, uri := range []string{"reader:s3cret%3A%2F+x@%s?ssl=TRUE;authSource=admin", "%s/?tls=true&authMechanism=MONGODB-X509"} {
		k := newTask(t, "mongodb://"+strings.Replace(uri, "%s", address, 1), stores...)
		check(t, k.open())
		check(t, k.pollUntil("found"))
	}
	err := newTask(t, "mongodb://reader:wrong-s3cret@"+address).open()
	wantFatal(t, err, "Authentication failed")
	if strings.Contains(fmt.Sprint(err), "s3cret") {
		t.Error(err)
	}
	// As with the Java driver, tlsInsecure does not accept an unknown issuer.
	err = newTask(t, "mongodb://"+address+"/?tls=true&tlsInsecure=true&serverSelectionTimeoutMS=1000").open()
	if !strings.Contains(fmt.Sprint(err), "unknown authority") {
		t.Errorf("got %v, want an unknown authority", err)
	}
}

func TestAServerWithoutAReplicaSetFailsTheTask(t *testing.T) {
	server, err := kit.StartMongoDB(t, t.TempDir())
	check(t, err)
	wantFatal(t, newTask(t, "mongodb://"+server.Addr).open(), "replica set")
}

func TestACopyUsesTheCollationOfThePipeline(t *testing.T) {
	set := replicaset.Start(t, 1)
	run(t, set, "d", `{insert: "c", documents: [{_id: "A"}, {_id: "b"}]}`)
	k := newTask(t, set.URI(), "database=d", "startup.mode=copy_existing", documentsOnly,
		`pipeline=[{$match: {"fullDocument._id": {$in: ["a", "b"]}}}]`, `collation={locale: "en", strength: 2}`)
	check(t, k.open())
	check(t, k.pollUntil("b"))
	k.want(`{"_id": "A"}`, `{"_id": "b"}`)
}

func TestAWrongReplicaSetIsNamed(t *testing.T) {
	set := replicaset.Start(t, 1)
	err := newTask(t, set.URI()+"x&serverSelectionTimeoutMS=2000").open()
	if !strings.Contains(fmt.Sprint(err), `no server is a member of the replica set "rs0x"`) {
		t.Errorf("got %v", err)
	}
}
