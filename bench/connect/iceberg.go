package main

import (
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path/filepath"
	"strconv"
	"time"

	"barnabas/test/kit"
)

const bucket = "bench"

// summarize prints the count, the sum of the ids, and a hash of all values of a table. It reads
// with pyiceberg and computes with DuckDB.
const summarize = `
import sys, duckdb
from pyiceberg.catalog.rest import RestCatalog
catalog, endpoint, key, secret, region, name = sys.argv[1:]
rows = RestCatalog("c", **{"uri": catalog, "s3.endpoint": endpoint, "s3.access-key-id": key, "s3.secret-access-key": secret,
    "s3.region": region}).load_table(name).scan().to_arrow()
print(*duckdb.sql("select count(*), sum(id), bit_xor(hash(amount, customer, id, note, paid, placed, status)) from rows").fetchone())
`

func icebergPlugin() (string, error) {
	jars, err := kit.InstallIceberg()
	return filepath.Dir(jars), err
}

func (t *trial) iceberg() error {
	minio, err := kit.StartMinIO(t, t.dir, bucket)
	if err != nil {
		return err
	}
	catalog, err := kit.StartIcebergCatalog(t, t.dir, "s3://"+bucket+"/warehouse", minio)
	if err != nil {
		return err
	}
	_, err1 := t.broker.writeInput(t.records)
	_, err2 := t.broker.createTopic("control-iceberg", 1)
	if err := errors.Join(err1, err2); err != nil {
		return err
	}
	want := checksum{records: t.records}
	return t.eachSide(sinkGoals, func(s side) (result, error) {
		w, err := t.newWorker(s, s.name, icebergPlugin)
		if err != nil {
			return result{}, err
		}
		r, err := t.measure(w, job{name: s.name, records: t.records, pause: 200 * time.Millisecond,
			delivered: func() (int, error) { return committedRows(catalog.URL + "/v1/namespaces/bench/tables/" + s.name) },
			config: map[string]string{"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "topics": inputTopic,
				"value.converter": "org.apache.kafka.connect.json.JsonConverter", "value.converter.schemas.enable": "false",
				"iceberg.tables": "bench." + s.name, "iceberg.tables.auto-create-enabled": "true", "iceberg.control.commit.interval-ms": "5000",
				"iceberg.catalog.type": "rest", "iceberg.catalog.uri": catalog.URL, "iceberg.catalog.io-impl": "org.apache.iceberg.aws.s3.S3FileIO",
				"iceberg.catalog.s3.endpoint": minio.URL, "iceberg.catalog.s3.path-style-access": "true", "iceberg.catalog.client.region": kit.MinIORegion,
				"iceberg.catalog.s3.access-key-id": kit.MinIOAccessKey, "iceberg.catalog.s3.secret-access-key": kit.MinIOSecretKey}})
		if err != nil {
			return r, err
		}
		text, err := kit.RunLakeReaders(summarize, catalog.URL, minio.URL, kit.MinIOAccessKey, kit.MinIOSecretKey, kit.MinIORegion, "bench."+s.name)
		if err != nil {
			return r, err
		}
		var got checksum
		var ids int
		if _, err := fmt.Sscan(text, &got.records, &ids, &got.sum); err != nil || ids != t.records*(t.records-1)/2 {
			return r, fmt.Errorf("the table has the wrong ids: %s", text)
		}
		if want.sum == 0 {
			want.sum = got.sum
		}
		return r, got.compare(want)
	})
}

// committedRows returns the rows of the table at a URL of the catalog, or 0 if it does not exist.
func committedRows(url string) (rows int, err error) {
	response, err := http.Get(url + "?snapshots=refs")
	if err != nil {
		return 0, err
	}
	var table struct {
		Metadata struct {
			Snapshots []struct{ Summary map[string]string }
		}
	}
	err = errors.Join(json.NewDecoder(response.Body).Decode(&table), response.Body.Close())
	for _, snapshot := range table.Metadata.Snapshots {
		n, _ := strconv.Atoi(snapshot.Summary["total-records"])
		rows = max(rows, n)
	}
	return rows, err
}
