package replicaset

import (
	"testing"

	"go.mongodb.org/mongo-driver/v2/bson"
)

func TestADocumentSurvivesAnElectionAndAKill(t *testing.T) {
	s := Start(t, 3)
	c := s.Client.Database("d").Collection("c")
	_, err := c.InsertOne(t.Context(), bson.M{"_id": 1})
	s.must(err)
	first := s.Primary()
	s.StepDown()
	second := s.Primary()
	if second == first {
		t.Fatal("the primary has not changed")
	}
	s.must(second.Kill())
	s.Primary()
	s.must(c.FindOne(t.Context(), bson.M{"_id": 1}).Err())
}
