package main

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"path/filepath"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"
	"go.mongodb.org/mongo-driver/v2/mongo/options"

	"barnabas/test/kit"
)

const (
	mongoDatabase = "shop"
	mongoBatch    = 1000 // documents in one request that prepares the input
)

var mongoGoals = goals{perCPU: 3, memory: 1.0 / 4}

// mongoServer is a replica set of one member.
type mongoServer struct {
	*kit.MongoDB
	uri      string
	database *mongo.Database
}

func (t *trial) startMongoDB(name string) (*mongoServer, error) {
	process, err := kit.StartMongoDB(t, filepath.Join(t.dir, name), "--replSet", "rs0", "--oplogSize", "4096")
	if err != nil {
		return nil, err
	}
	direct, err := mongo.Connect(options.Client().SetHosts([]string{process.Addr}).SetDirect(true))
	if err != nil {
		return nil, err
	}
	ctx := context.Background()
	t.Cleanup(func() { _ = direct.Disconnect(ctx) }) // the server may have stopped
	admin := direct.Database("admin")
	config := bson.M{"_id": "rs0", "members": bson.A{bson.M{"_id": 0, "host": process.Addr}}}
	if err := admin.RunCommand(ctx, bson.M{"replSetInitiate": config}).Err(); err != nil {
		return nil, err
	}
	for deadline := time.Now().Add(kit.Patience); time.Now().Before(deadline); time.Sleep(50 * time.Millisecond) {
		var hello struct {
			Writable bool `bson:"isWritablePrimary"`
		}
		err = admin.RunCommand(ctx, bson.M{"hello": 1}).Decode(&hello)
		if hello.Writable {
			return &mongoServer{MongoDB: process, uri: "mongodb://" + process.Addr + "/?replicaSet=rs0", database: direct.Database(mongoDatabase)}, nil
		}
	}
	return nil, errors.Join(errors.New("MongoDB has no primary"), err)
}

// orderDocument has the columns of postgresSchema, in BSON's nearest types.
func orderDocument(id int, r *rand.Rand) bson.D {
	placed := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC).Add(time.Duration(id) * 1001 * time.Millisecond)
	const cents = (6176 - 2) << 49 // the biased exponent of a Decimal128 with two places
	return bson.D{
		{Key: "_id", Value: int64(id)},
		{Key: "customer", Value: r.Int32N(1_000_000)},
		{Key: "status", Value: statuses[id%3]},
		{Key: "note", Value: fmt.Sprint("a note about the order ", id)},
		{Key: "amount", Value: bson.NewDecimal128(cents, uint64(id%100_000))},
		{Key: "weight", Value: 1 + float64(id%4000)/8},
		{Key: "placed", Value: placed},
		{Key: "due", Value: placed.Truncate(24 * time.Hour)},
		{Key: "paid", Value: id%2 == 0},
		{Key: "data", Value: bson.D{{Key: "items", Value: bson.A{1, 2, 3}}}},
		{Key: "token", Value: bson.Binary{Subtype: bson.TypeBinaryUUID, Data: fmt.Appendf(nil, "%016x", r.Uint64())}},
	}
}

// fill inserts orders with consecutive ids.
func (m *mongoServer) fill(first, count int) error {
	r := rand.New(rand.NewPCG(uint64(first), 2))
	for done := 0; done < count; done += mongoBatch {
		var documents []any
		for i := done; i < min(done+mongoBatch, count); i++ {
			documents = append(documents, orderDocument(first+i, r))
		}
		if _, err := m.database.Collection("orders").InsertMany(context.Background(), documents); err != nil {
			return err
		}
	}
	return nil
}

// change makes a number of changes, a multiple of mongoBatch. Of ten, six are inserts, three updates and one a delete.
func (m *mongoServer) change(changes int) error {
	const tenth = mongoBatch / 10
	ctx := context.Background()
	orders := m.database.Collection("orders")
	between := func(first, count int) bson.M { return bson.M{"_id": bson.M{"$gte": first, "$lt": first + count}} }
	for round := range changes / mongoBatch {
		first := 1 + round*6*tenth
		if err := m.fill(first, 6*tenth); err != nil {
			return err
		}
		if _, err := orders.UpdateMany(ctx, between(first, 3*tenth), bson.M{"$set": bson.M{"status": "returned"}}); err != nil {
			return err
		}
		if _, err := orders.DeleteMany(ctx, between(first+5*tenth, tenth)); err != nil {
			return err
		}
	}
	return nil
}

// settle does the writing that the server would otherwise do during a measurement.
func (m *mongoServer) settle() error {
	return m.database.Client().Database("admin").RunCommand(context.Background(), bson.M{"fsync": 1}).Err()
}
