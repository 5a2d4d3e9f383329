package cdcmongodb

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/writeconcern"

	"barnabas/connect"
	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

func TestOneServer(t *testing.T) {
	d := start(t, 1, "--setParameter", "periodicNoopIntervalSecs=1")
	for name, test := range map[string]func(deployment){
		"snapshots resume at each _id": testResumedSnapshots, "signals": testSignals, "dropped collections": testDroppedCollections,
		"large events": testLargeEvents, "idle offset": testIdleOffset, "times as offsets": testTimeOffsets, "cost of chunks": testChunkCost,
	} {
		t.Run(name, func(t *testing.T) { test(d.in(t)) })
	}
}

func testResumedSnapshots(d deployment) {
	t := d.t
	d.run("order", `{"create": "collated", "collation": {"locale": "en", "strength": 2, "numericOrdering": true}}`)
	d.run("order", `{"create": "clustered", "clusteredIndex": {"key": {"_id": 1}, "unique": true}}`)
	d.run("order", `{"create": "both", "clusteredIndex": {"key": {"_id": 1}, "unique": true}, "collation": {"locale": "en", "strength": 2}}`)
	d.run("order", `{"create": "capped", "capped": true, "size": 100000}`)
	documents := append(withEveryID(), `{"_id": "a"}`, `{"_id": "B"}`, `{"_id": "c"}`, `{"_id": "10"}`, `{"_id": "9"}`, `{"_id": {"k": "a"}}`, `{"_id": {"k": "B"}}`)
	for _, name := range []string{"order.plain", "order.collated", "order.clustered", "order.both", "order.capped"} {
		d.insert(name, documents...)
		whole := startTask(t, d.config("collection.include.list="+name))
		whole.until(func() bool { return len(whole.Records) == len(documents) })
		for _, filter := range []string{"", "{missing: null}"} {
			config := d.config("collection.include.list="+name, "max.batch.size=2", "incremental.snapshot.chunk.size=1", "signal.data.collection=order.signals",
				"snapshot.include.collection.list="+name, "skipped.operations=c")
			if filter != "" {
				config["snapshot.collection.filter.overrides"] = name
				config["snapshot.collection.filter.overrides."+name] = filter
			}
			k := startTask(t, config)
			for range len(documents) - 1 {
				must(t, k.open())
				k.poll()
			}
			k.until(func() bool { return strings.Contains(k.log.String(), "the snapshot is complete") })
			k.expect(whole.summary())
			d.insert("order.signals", fmt.Sprintf(`{"type": "execute-snapshot", "data": {"data-collections": [%q], "additional-conditions": [{"data-collection": ".*", "filter": %q}]}}`, name, filter))
			k.until(func() bool { return strings.Contains(k.log.String(), "snapshot of a table") })
			k.expect(whole.summary() + " " + whole.summary())
			k.stop()
		}
	}
}

// testChunkCost would find a chunk's query that reads the collection from its start.
func testChunkCost(d deployment) {
	const count = 1000
	d.run("cost", `{"create": "clustered", "clusteredIndex": {"key": {"_id": 1}, "unique": true}}`)
	d.run("cost", `{"create": "collated", "collation": {"locale": "en"}}`)
	k := startTask(d.t, d.config("collection.include.list=cost.*", "snapshot.mode=no_data", "skipped.operations=c", "signal.data.collection=cost.signals", "incremental.snapshot.chunk.size=50"))
	for i, name := range []string{"plain", "clustered", "collated"} {
		var documents []string
		for id := range count {
			documents = append(documents, fmt.Sprintf(`{"_id": "%d"}`, id))
		}
		d.insert("cost."+name, documents...)
		d.run("cost", `{"profile": 2}`)
		d.insert("cost.signals", `{"type": "execute-snapshot", "data": {"data-collections": ["cost.`+name+`"]}}`)
		k.until(func() bool { return len(k.Records) == (i+1)*count })
		d.run("cost", `{"profile": 0}`)
		var queries []struct {
			Keys      int `bson:"keysExamined"`
			Documents int `bson:"docsExamined"`
		}
		cursor, err := d.collection("cost.system.profile").Find(d.t.Context(), bson.M{"command.find": name})
		must(d.t, err)
		must(d.t, cursor.All(d.t.Context(), &queries))
		examined := 0
		for _, q := range queries {
			examined += max(q.Keys, q.Documents)
		}
		if examined < count || examined > 2*count {
			d.t.Errorf("%s: the server has examined %d documents of %d", name, examined, count)
		}
	}
}

func testSignals(d deployment) {
	d.insert("sig.a", numbered(3)...)
	d.run("sig", `{"create": "view", "viewOn": "a", "pipeline": [{"$match": {"_id": 2}}, {"$project": {"_id": 0, "x": "y"}}]}`)
	k := startTask(d.t, d.config("database.include.list=sig", "signal.data.collection=sig.signals", "snapshot.mode=no_data", "skipped.operations=c"))
	signal := func(kind, name, filter string) {
		d.insert("sig.signals", fmt.Sprintf(`{"type": "execute-snapshot", "data": {"type": %q, "data-collections": [%q], "additional-conditions": [{"data-collection": ".*", "filter": %q}]}}`, kind, name, filter))
	}
	for _, kind := range []string{"blocking", "incremental"} {
		signal(kind, "sig.a", `{$expr: {$toInt: {$concat: ['x', {$toString: '$_id'}]}}}`)
		signal(kind, "sig.a", `{not JSON`)
	}
	k.until(func() bool { return strings.Count(k.log.String(), "has failed") == 4 })
	signal("blocking", "sig.(a|view)", "")
	signal("incremental", "sig.a", "{_id: 1}")
	k.await("rnull r1")
	k.expect("r0 r1 r2 rnull r1")
}

func testDroppedCollections(d deployment) {
	for _, scope := range [][]string{{"capture.scope=collection", "capture.target=%s.a.b"}, {"capture.scope=database", "capture.target=%s"}, {"capture.scope=deployment", "database.include.list=%s"}} {
		for i, pipeline := range []string{"", `[{$match: {operationType: 'insert'}}]`} {
			database := fmt.Sprint("drop_", strings.TrimPrefix(scope[0], "capture.scope="), i)
			d.insert(database+".a.b", `{"_id": 0}`)
			k := startTask(d.t, d.config(scope[0], fmt.Sprintf(scope[1], database), "collection.exclude.list=.*new", "cursor.pipeline="+pipeline, "max.batch.size=1"))
			k.await("r0")
			d.insert(database+".new", `{"_id": 1}`)
			d.run("admin", `{"renameCollection": "%s.new", "to": "%[1]s.a.b", "dropTarget": true}`, database)
			d.insert(database+".a.b", `{"_id": 2}`)
			d.run(database, `{"dropDatabase": 1}`)
			d.insert(database+".a.b", `{"_id": 3}`)
			for range 8 {
				k.poll()
				must(d.t, k.open())
			}
			k.await("c3")
			if pipeline == "" {
				k.expect("r0 c2 t c3")
			} else {
				k.expect("r0 c2 c3")
			}
			if log := k.log.String(); pipeline == "" && (!strings.Contains(log, "renamed to a captured name") || !strings.Contains(log, "has been dropped")) {
				d.t.Errorf("%v: the log lacks a warning:\n%s", scope, log)
			}
			k.stop()
		}
	}
}

func testLargeEvents(d deployment) {
	t := d.t
	d.insert("large.a", `{"_id": 1}`)
	k := startTask(t, d.config("database.include.list=large", "snapshot.mode=no_data"))
	d.update("large.a", 1, bson.M{"$set": bson.M{"text": strings.Repeat("x", 9<<20)}})
	d.insert("large.a", `{"_id": 2}`)
	err := k.PollUntil(t.Context(), k.running, func() bool { return len(k.Records) > 0 })
	if !connect.IsFatal(err) || !strings.Contains(err.Error(), "cursor.oversize.handling.mode") {
		t.Fatalf("an event of 18 MiB gives %v", err)
	}
	k.config["cursor.oversize.handling.mode"] = "split"
	must(t, k.open())
	k.await("c2")
	k.expect("u1 c2")
	after, _ := k.Records[0].Value.Get("after")
	description, _ := k.Records[0].Value.Get("updateDescription")
	if updated, _ := description.Get("updatedFields"); len(after.Bytes()) < 9<<20 || len(updated.Bytes()) < 9<<20 {
		t.Errorf("the joined event has %d and %d bytes", len(after.Bytes()), len(updated.Bytes()))
	}
	d.run("large", `{"dropDatabase": 1}`)
}

func testIdleOffset(d deployment) {
	k := startTask(d.t, d.config("collection.include.list=idle.a"))
	later := time.Now().Unix() + 2
	k.until(func() bool { return k.Marks[len(k.Marks)-1].Offset["sec"].(int64) >= later })
	k.expect("")
}

func testTimeOffsets(d deployment) {
	t := d.t
	first := startTask(t, d.config("database.include.list=times", "snapshot.mode=no_data", "max.batch.size=1"))
	d.insert("times.a", `{"_id": 0}`)
	d.insert("times.a", `{"_id": 1}`)
	first.await("c1")
	at := first.Marks[len(first.Marks)-1].Offset
	old := newTask(t, d.config("database.include.list=times"))
	old.SetOffset(connect.Position{"server_id": "p", "rs": "rs0"}, connect.Position{"sec": at["sec"], "ord": at["ord"], "h": 0})
	must(t, old.open())
	old.await("c1")
	old.expect("c1")
	k := startTask(t, d.config("database.include.list=times", "snapshot.mode=no_data", fmt.Sprint("capture.start.op.time=", at["sec"].(int64)<<32|at["ord"].(int64))))
	k.await("c1")
	k.expect("c1")
}

func TestPositionThatHasLeftTheOplog(t *testing.T) {
	d := start(t, 1, "--oplogSize", "1", "--syncdelay", "1")
	d.insert("shop.a", numbered(2)...)
	k := startTask(t, d.config("collection.include.list=shop.a"))
	k.await("r1")
	k.stop()
	stored := uint32(k.Marks[len(k.Marks)-1].Offset["sec"].(int64))
	d.insert("shop.a", `{"_id": 2}`)
	testwait.Until(t, "the truncation of the oplog", func() bool {
		d.insert("other.filler", `{"text": "`+strings.Repeat("x", 200<<10)+`"}`)
		var oldest struct{ TS bson.Timestamp }
		return d.collection("local.oplog.rs").FindOne(t.Context(), bson.M{}).Decode(&oldest) == nil && oldest.TS.T > stored+1
	})
	err := k.open()
	if err == nil {
		err = k.Poll(t.Context(), k.running)
	}
	if !connect.IsFatal(err) || !strings.Contains(err.Error(), "snapshot.mode=when_needed") {
		t.Fatalf("got %v and the events %s", err, k.summary())
	}
	k.config["snapshot.mode"] = "when_needed"
	must(t, k.open())
	k.await("r2")
	d.insert("shop.a", `{"_id": 3}`)
	k.await("c3")
	k.expect("r0 r1 r0 r1 r2 c3")
}

func TestLoginAndPrivileges(t *testing.T) {
	keyFile := filepath.Join(t.TempDir(), "key")
	must(t, os.WriteFile(keyFile, []byte("0123456789"), 0o600))
	d := start(t, 1, "--keyFile", keyFile)
	d.run("admin", `{"createUser": "root", "pwd": "root", "roles": ["root"]}`)
	root, err := mongo.Connect(options.Client().ApplyURI(d.URI()).SetAuth(options.Credential{Username: "root", Password: "root"}))
	must(t, err)
	t.Cleanup(func() { _ = root.Disconnect(t.Context()) }) // the context has ended
	d.Client = root
	d.run("admin", `{"createRole": "narrow", "roles": [], "privileges": [{"resource": {"db": "shop", "collection": "a"}, "actions": ["find", "changeStream"]}]}`)
	d.insert("shop.a", `{"_id": 0}`)
	for user, c := range map[string]struct{ role, scope, target string }{
		"all":    {role: `"readAnyDatabase"`, scope: "deployment"},
		"shop":   {role: `{"role": "read", "db": "shop"}`, scope: "database", target: "shop"},
		"narrow": {role: `"narrow"`, scope: "collection", target: "shop.a"},
	} {
		d.run("admin", `{"createUser": %q, "pwd": "the password", "roles": [%s]}`, user, c.role)
		k := startTask(t, d.config("mongodb.user="+user, "mongodb.password=the password", "capture.scope="+c.scope, "capture.target="+c.target))
		k.await("r0")
		d.update("shop.a", 0, bson.M{"$set": bson.M{"by": user}})
		k.await("r0 u0")
	}
	for _, settings := range [][]string{{"mongodb.user=shop", "mongodb.password=the password"}, {"mongodb.user=all", "mongodb.password=not the password"}, nil} {
		if err := newTask(t, d.config(settings...)).open(); !connect.IsFatal(err) || strings.Contains(err.Error(), "the password") {
			t.Errorf("%v: got %v", settings, err)
		}
	}
}

func (d deployment) direct(member *kit.MongoDB) *mongo.Client {
	client, err := mongo.Connect(options.Client().SetHosts([]string{member.Addr}).SetDirect(true).SetWriteConcern(writeconcern.W1()))
	must(d.t, err)
	d.t.Cleanup(func() { _ = client.Disconnect(d.t.Context()) }) // the member may be down
	return client
}

// replicate stops or continues the replication to a member.
func (d deployment) replicate(member *kit.MongoDB, failPointMode string) {
	command := bson.D{{Key: "configureFailPoint", Value: "stopReplProducer"}, {Key: "mode", Value: failPointMode}}
	must(d.t, d.direct(member).Database("admin").RunCommand(d.t.Context(), command).Err())
}

func TestLaggingSecondaryAndRollback(t *testing.T) {
	d := start(t, 3)
	everywhere := d.Client.Database("shop", options.Database().SetWriteConcern(&writeconcern.WriteConcern{W: 3})).Collection("a")
	_, err := everywhere.InsertOne(t.Context(), bson.M{"_id": 0})
	must(t, err)
	primary := d.Primary()
	secondaries := slices.DeleteFunc(slices.Clone(d.Members), func(m *kit.MongoDB) bool { return m == primary })
	k := startTask(t, d.config("mongodb.heartbeat.frequency.ms=500"))
	k.await("r0")

	// The position comes from the primary, and the snapshot from a member that lacks a document.
	d.run("admin", `{"hello": 1}`)
	d.replicate(secondaries[0], "alwaysOn")
	must(t, d.direct(secondaries[1]).Database("admin").RunCommand(t.Context(), bson.M{"replSetSyncFrom": primary.Addr}).Err())
	d.insert("shop.a", `{"_id": 1}`)
	k.await("c1")
	lagging := startTask(t, d.config())
	lagging.config["mongodb.connection.string"] = "mongodb://" + secondaries[0].Addr + "/?directConnection=true&readPreference=secondary&socketTimeoutMS=1000"
	must(t, lagging.open())
	if err := lagging.Poll(t.Context(), lagging.running); err == nil || connect.IsFatal(err) || len(lagging.Records) > 0 {
		t.Fatalf("a lagging member gives the error %v and the events %q", err, lagging.summary())
	}
	d.replicate(secondaries[0], "off")
	lagging.config["mongodb.connection.string"] = strings.TrimSuffix(lagging.config["mongodb.connection.string"], "&socketTimeoutMS=1000")
	_, err = everywhere.UpdateByID(t.Context(), 0, bson.M{"$set": bson.M{"v": 1}})
	must(t, err)
	must(t, lagging.open())
	lagging.await("u0")
	lagging.expect("r0 r1 u0")
	lagging.stop()

	// A snapshot starts while the primary has a write that is then rolled back.
	for _, m := range secondaries {
		d.replicate(m, "alwaysOn")
	}
	_, err = d.direct(primary).Database("shop").Collection("a").InsertOne(t.Context(), bson.M{"_id": "rolled back"})
	must(t, err)
	late := startTask(t, d.config("mongodb.socket.timeout.ms=1000"))
	if err := late.Poll(t.Context(), late.running); err == nil || connect.IsFatal(err) {
		t.Fatalf("a snapshot beyond the majority's last write gives the error %v and the events %q", err, late.summary())
	}
	k.poll()
	must(t, primary.Kill())
	for _, m := range secondaries {
		d.replicate(m, "off")
	}
	d.Primary()
	d.insert("shop.a", `{"_id": 2}`)
	must(t, primary.Start())
	late.config = maps.Clone(k.config)
	must(t, late.open())
	late.await("c2")
	late.expect("r0 r1 r2 c2")
	must(t, k.open())
	k.await("c2")
	k.expect("r0 c1 u0 c2")
}
