package iceberg

import (
	"strings"
	"testing"

	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3test"
)

func TestRoleIsAssumedInPlaceOfTheCatalogsKeys(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/writer"
	s3test.WithAWS(t, func(aws *s3test.AWS) {
		server := s3test.Start(t)
		instance, result := connectortest.Configure(t, Plugins(), "IcebergSinkConnector", map[string]string{
			"iceberg.tables": "db.t", "iceberg.catalog.uri": server.URL, "iceberg.catalog.s3.endpoint": server.URL, factoryKey: roleFactory,
			rolePrefix + "arn": role, rolePrefix + "region": "eu-west-1", rolePrefix + "external-id": "id7",
			rolePrefix + "session-name": "sink", rolePrefix + "timeout-sec": "1800", rolePrefix + "tags.team": "data",
		})
		if result.Err() != nil || len(result.Warnings) > 0 {
			t.Fatal(result.Err(), result.Warnings)
		}
		c := instance.(*connector)
		table := &table{sink: &sink{connector: c, catalog: &catalog{properties: c.catalog}, stores: stores{}}, loaded: &loaded{}}
		table.loaded.Config = map[string]string{"s3.access-key-id": "issued", "s3.secret-access-key": "s"}
		defer table.sink.stores.close()
		store, key, err := table.locate("s3://bucket/k")
		if err != nil {
			t.Fatal(err)
		}
		if err := store.Put(t.Context(), key, nil, objectstore.PutOptions{}); err != nil {
			t.Fatal(err)
		}
		if h := server.Objects()["k"].Header; h.Get("X-Amz-Security-Token") != role || !strings.Contains(h.Get("Authorization"), "/eu-west-1/") {
			t.Errorf("S3 received %v", h)
		}
		for name, want := range map[string]string{"ExternalId": "id7", "RoleSessionName": "sink", "DurationSeconds": "1800",
			"Tags.member.1.Value": "data", "Authorization": "Credential=" + s3test.AccessKey} {
			if got := aws.Assumed()[0].Get(name); !strings.Contains(got, want) {
				t.Errorf("%s is %q, want %q", name, got, want)
			}
		}
	})
}
