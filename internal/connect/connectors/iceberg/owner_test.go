package iceberg

import (
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
	"barnabas/internal/objectstore"
)

// The catalog chooses the locations, and an owner chooses the catalog.
func TestACatalogLeadsAnOwnerToNothingOfTheWorker(t *testing.T) {
	home := t.TempDir()
	canary := filepath.Join(t.TempDir(), "canary")
	if err := errors.Join(os.WriteFile(canary, []byte("canary"), 0o600), os.WriteFile(filepath.Join(home, "own"), []byte("own"), 0o600)); err != nil {
		t.Fatal(err)
	}
	c := new(connector)
	c.Confine(&confine.Limits{Owner: "team", Files: localfs.Home(home, nil)})
	properties := map[string]string{"s3.endpoint": "http://127.0.0.1:1"}
	owned := &table{sink: &sink{connector: c, catalog: &catalog{properties: properties}, stores: stores{}}, loaded: new(loaded)}
	defer owned.sink.stores.close()
	if data, err := owned.get(t.Context(), "file://"+home+"/own"); string(data) != "own" {
		t.Errorf("the owner's file: %q, %v", data, err)
	}
	if data, err := owned.get(t.Context(), "file://"+canary); !connect.IsFatal(err) {
		t.Errorf("the worker's file: %q, %v", data, err)
	}
	needsKey := func() bool {
		_, _, err := owned.locate("s3://bucket/key")
		return connect.IsFatal(err) && strings.Contains(err.Error(), "AWS credentials")
	}
	if !needsKey() {
		t.Error("a bucket is opened without keys")
	}
	properties["s3.access-key-id"] = "issued"
	properties["s3.secret-access-key"] = "secret"
	if _, _, err := owned.locate("s3://bucket/key"); err != nil {
		t.Errorf("with the catalog's keys: %v", err)
	}
	c.role.Role = objectstore.Role{ARN: "arn:aws:iam::111111111111:role/r"}
	if !needsKey() {
		t.Error("a role is assumed without the connector's own keys")
	}
}

func TestLocalTableCreatesTheOwnersDirectory(t *testing.T) {
	home := filepath.Join(t.TempDir(), "team")
	c := new(connector)
	c.Confine(&confine.Limits{Owner: "team", Files: localfs.Home(home, nil)})
	owned := &table{sink: &sink{connector: c}}
	_, _, err := owned.locate("file://" + home + "/orders")
	info, statErr := os.Stat(home)
	if err != nil || statErr != nil || info.Mode().Perm() != 0o700 {
		t.Errorf("got %v, %v, %v", info, err, statErr)
	}
}
