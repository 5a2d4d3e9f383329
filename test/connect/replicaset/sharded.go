package replicaset

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// StartSharded starts a cluster whose shards have one member each, and returns its connection string.
// The Set has no Members, and its Client is connected to the router.
func StartSharded(t testing.TB, shards ...string) (s *Set, uri string) {
	t.Helper()
	s = &Set{t: t}
	router, err := s.startAlone("config", "--configsvr").StartRouter(t, "config")
	s.must(err)
	uri = "mongodb://" + router
	s.Client = s.connect(options.Client().ApplyURI(uri))
	for _, name := range shards {
		command := bson.D{{Key: "addShard", Value: name + "/" + s.startAlone(name, "--shardsvr").Addr}, {Key: "name", Value: name}}
		testwait.NoError(s.t, "a command of the router", func() error { return s.Client.Database("admin").RunCommand(t.Context(), command).Err() })
	}
	return s, uri
}

// startAlone starts a set of one member. It writes each second, because an idle shard delays change streams.
func (s *Set) startAlone(name, role string) *kit.MongoDB {
	m, err := kit.StartMongoDB(s.t, s.t.TempDir(), "--replSet", name, role, "--setParameter", "periodicNoopIntervalSecs=1")
	s.must(err)
	admin := s.connect(options.Client().SetHosts([]string{m.Addr}).SetDirect(true)).Database("admin")
	config := bson.M{"_id": name, "configsvr": role == "--configsvr", "members": bson.A{bson.M{"_id": 0, "host": m.Addr}}}
	testwait.NoError(s.t, "the initiation of a replica set", func() error { return admin.RunCommand(s.t.Context(), bson.M{"replSetInitiate": config}).Err() })
	return m
}
