// Package s3 tests the S3 sink against MinIO. pyarrow, DuckDB and fastavro judge what it writes.
//
//	go test ./s3 -short                  formats, and one run through a worker
//	go test ./s3 -timeout 30m -seed 7    also 20 kills and freezes
package s3

import (
	"flag"
	"testing"

	"barnabas/test/connect/pipeline"
	"barnabas/test/kit"
)

var seed = flag.Uint64("seed", 1, "chooses the workers that are killed")

const (
	bucket       = "sink"
	formats      = "io.confluent.connect.s3.format."
	jsonFormat   = formats + "json.JsonFormat"
	avroFormat   = formats + "avro.AvroFormat"
	parquet      = formats + "parquet.ParquetFormat"
	bytesFormat  = formats + "bytearray.ByteArrayFormat"
	partitioners = "partitioner.class=io.confluent.connect.storage.partitioner."
)

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func startMinIO(t *testing.T) *kit.MinIO {
	minio, err := kit.StartMinIO(t, t.TempDir(), bucket)
	check(t, err)
	return minio
}

// configuration returns the keys of a connector that writes below a prefix.
func configuration(minio *kit.MinIO, prefix string, settings ...string) map[string]string {
	return pipeline.With(map[string]string{"s3.bucket.name": bucket, "store.url": minio.URL, "s3.region": kit.MinIORegion, "topics.dir": prefix,
		"aws.access.key.id": kit.MinIOAccessKey, "aws.secret.access.key": kit.MinIOSecretKey, "format.class": jsonFormat}, settings...)
}

// judge copies the bucket to a new directory with pyarrow, runs a Python program there, and returns the directory.
func judge(t *testing.T, minio *kit.MinIO, program string, args ...string) string {
	t.Helper()
	dir := t.TempDir()
	out, err := kit.RunLakeReaders(`
import datetime as dt, decimal, glob, gzip, json, os, sys, duckdb, pyarrow.fs, pyarrow.parquet
endpoint, access, secret, bucket, directory, *args = sys.argv[1:]
s3 = pyarrow.fs.S3FileSystem(endpoint_override=endpoint, access_key=access, secret_key=secret, region="us-east-1", request_timeout=120, connect_timeout=120)
os.chdir(directory)
for info in s3.get_file_info(pyarrow.fs.FileSelector(bucket, recursive=True)):
    if info.is_file:
        name = info.path.removeprefix(bucket + "/")
        os.makedirs(os.path.dirname(name), exist_ok=True)
        open(name, "wb").write(s3.open_input_file(info.path).read())
db = duckdb.connect(config={"autoinstall_known_extensions": False, "autoload_known_extensions": False})
`+same+program, append([]string{minio.URL, kit.MinIOAccessKey, kit.MinIOSecretKey, bucket, dir}, args...)...)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if out != "" {
		t.Log(out)
	}
	return dir
}

const same = `
def same(got, want):
    assert got == want, f"\n got {got!r:.2000}\nwant {want!r:.2000}"
`
