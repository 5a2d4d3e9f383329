// Package replicaset runs a MongoDB replica set as processes for tests.
package replicaset

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"
	"go.mongodb.org/mongo-driver/v2/mongo/writeconcern"

	"barnabas/internal/base/testwait"
	"barnabas/test/kit"
)

// Name is the name of every set.
const Name = "rs0"

// Set is a replica set without authentication. It elects a new primary within a few seconds.
type Set struct {
	Members []*kit.MongoDB
	// Client writes with the concern majority.
	Client *mongo.Client

	t testing.TB
}

// Start starts a set and waits for its primary. The options are added to each mongod's command line.
// The processes end with the test.
func Start(t testing.TB, members int, mongodOptions ...string) *Set {
	t.Helper()
	s := &Set{t: t}
	var hosts bson.A
	for i := range members {
		m, err := kit.StartMongoDB(t, t.TempDir(), append([]string{"--replSet", Name}, mongodOptions...)...)
		s.must(err)
		s.Members = append(s.Members, m)
		hosts = append(hosts, bson.M{"_id": i, "host": m.Addr})
	}
	first := s.connect(options.Client().SetHosts([]string{s.Members[0].Addr}).SetDirect(true))
	config := bson.M{"_id": Name, "members": hosts, "settings": bson.M{"electionTimeoutMillis": 2000, "heartbeatIntervalMillis": 500}}
	testwait.NoError(s.t, "the initiation of the replica set", func() error {
		return first.Database("admin").RunCommand(t.Context(), bson.M{"replSetInitiate": config}).Err()
	})
	s.Client = s.connect(options.Client().ApplyURI(s.URI()).SetWriteConcern(writeconcern.Majority()).SetHeartbeatInterval(500 * time.Millisecond))
	s.Primary()
	return s
}

// URI is the connection string of the set.
func (s *Set) URI() string {
	var hosts []string
	for _, m := range s.Members {
		hosts = append(hosts, m.Addr)
	}
	return "mongodb://" + strings.Join(hosts, ",") + "/?replicaSet=" + Name
}

// Primary waits for a member that takes writes.
func (s *Set) Primary() *kit.MongoDB {
	s.t.Helper()
	at := -1
	testwait.NoError(s.t, "a primary", func() error {
		var hello struct {
			Me       string `bson:"me"`
			Writable bool   `bson:"isWritablePrimary"`
		}
		ctx, cancel := context.WithTimeout(s.t.Context(), 5*time.Second)
		defer cancel()
		if err := s.Client.Database("admin").RunCommand(ctx, bson.M{"hello": 1}).Decode(&hello); err != nil {
			return err
		}
		at = slices.IndexFunc(s.Members, func(m *kit.MongoDB) bool { return m.Addr == hello.Me })
		if at < 0 || !hello.Writable {
			return errors.New("there is no primary")
		}
		return nil
	})
	return s.Members[at]
}

// StepDown makes the primary of a set of several members hand over, and waits for the next one.
func (s *Set) StepDown() {
	s.t.Helper()
	before := s.Primary()
	testwait.NoError(s.t, "another primary", func() error {
		if s.Primary() != before {
			return nil
		}
		command := bson.D{{Key: "replSetStepDown", Value: 5}, {Key: "secondaryCatchUpPeriodSecs", Value: 4}}
		err := s.Client.Database("admin").RunCommand(s.t.Context(), command).Err()
		return errors.Join(err, fmt.Errorf("%s was still the primary", before.Addr))
	})
}

func (s *Set) connect(o *options.ClientOptions) *mongo.Client {
	client, err := mongo.Connect(o)
	s.must(err)
	s.t.Cleanup(func() {
		ctx, cancel := context.WithTimeout(context.Background(), time.Second)
		defer cancel()
		_ = client.Disconnect(ctx) // the members may be down
	})
	return client
}

func (s *Set) must(err error) {
	s.t.Helper()
	if err != nil {
		s.t.Fatal(err)
	}
}
