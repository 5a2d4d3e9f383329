package main

import (
	"bytes"
	"context"
	"errors"
	"slices"
	"time"

	"go.mongodb.org/mongo-driver/v2/bson"
	"go.mongodb.org/mongo-driver/v2/mongo"

	"barnabas/test/kit"
)

// mongoSink writes the input topic to a collection of each side.
func (t *trial) mongoSink() error {
	server, err := t.startMongoDB("mongodb")
	if err != nil {
		return err
	}
	if _, err := t.broker.writeInput(t.records); err != nil {
		return err
	}
	ctx := context.Background()
	want := checksum{records: t.records}
	return t.eachSide(mongoGoals, func(s side) (result, error) {
		w, err := t.newWorker(s, s.name, kit.InstallMongoKafka)
		if err != nil {
			return result{}, err
		}
		collection := server.database.Collection(s.name)
		config := map[string]string{"connector.class": "com.mongodb.kafka.connect.MongoSinkConnector", "topics": inputTopic,
			"connection.uri": server.uri, "database": mongoDatabase, "collection": s.name,
			"key.converter":   "org.apache.kafka.connect.storage.StringConverter",
			"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false"}
		delivered := func() (int, error) {
			count, err := collection.EstimatedDocumentCount(ctx)
			return int(count), err
		}
		r, err := t.measure(w, job{name: s.name, config: config, records: t.records, delivered: delivered, pause: 100 * time.Millisecond})
		if err != nil {
			return r, err
		}
		got, err := sumDocuments(ctx, collection)
		if want.sum == 0 {
			want.sum = got.sum
		}
		return r, errors.Join(err, got.compare(want), collection.Drop(ctx))
	})
}

// sumDocuments leaves out the generated ids and the order of the fields.
func sumDocuments(ctx context.Context, collection *mongo.Collection) (sum checksum, err error) {
	cursor, err := collection.Find(ctx, bson.D{})
	if err != nil {
		return sum, err
	}
	for cursor.Next(ctx) {
		elements, err := cursor.Current.Elements()
		if err != nil {
			return sum, err
		}
		var fields [][]byte
		for _, e := range elements {
			if e.Key() != "_id" {
				fields = append(fields, e)
			}
		}
		slices.SortFunc(fields, bytes.Compare)
		sum.add(fields...)
	}
	return sum, errors.Join(cursor.Err(), cursor.Close(ctx))
}
