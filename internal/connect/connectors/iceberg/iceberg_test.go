package iceberg

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"maps"
	"net/http"
	"net/http/httptest"
	"reflect"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/twmb/avro/ocf"

	"barnabas/connect"
	"barnabas/internal/connect/connectors/connectortest"
	"barnabas/internal/connect/drivers/parquet"
	"barnabas/internal/formats/schemas/avro"
)

// The hashes are those in the appendix of Iceberg's specification.
func TestBucketHashes(t *testing.T) {
	uuid, _ := hex.DecodeString("f79c3e09677c4bbda4793f349cb785e7")
	for _, c := range []struct {
		kind parquet.Kind
		cell parquet.Cell
		want int32
	}{
		{parquet.Int32, parquet.Cell{Word: 34}, 2017239379},
		{parquet.Decimal, parquet.Cell{Word: 1420}, -500754589},
		{parquet.Decimal, parquet.Cell{Bytes: []byte{0, 0, 0, 5, 0x8c}}, -500754589},
		{parquet.Date, parquet.Cell{Word: 17486}, -653330422},
		{parquet.String, parquet.Cell{Bytes: []byte("iceberg")}, 1210000089},
		{parquet.UUID, parquet.Cell{Bytes: uuid}, 1488055340},
	} {
		if got := int32(hash(c.kind, &c.cell)); got != c.want {
			t.Errorf("%v: got %d, want %d", c.kind, got, c.want)
		}
	}
}

func TestConfigurationMistakesNameTheirKey(t *testing.T) {
	configure := func(settings ...string) connect.Configuration {
		properties := map[string]string{"iceberg.catalog.uri": "http://127.0.0.1:1", "iceberg.tables": "db.t"}
		for _, setting := range settings {
			key, value, _ := strings.Cut(setting, "=")
			properties[key] = value
		}
		_, c := connectortest.Configure(t, Plugins(), "IcebergSinkConnector", properties)
		return c
	}
	for _, setting := range []string{
		"iceberg.tables=t", "iceberg.tables=a.b,a.b", "iceberg.tables=", "iceberg.catalog.uri=thrift://h:9083",
		"iceberg.catalog.type=hive", "iceberg.catalog.client.assume-role.arn=x", "iceberg.catalog.io-impl=org.apache.iceberg.gcp.gcs.GCSFileIO",
		"iceberg.tables.auto-create-props.format-version=3", "iceberg.table.db.t.route-regex=(",
		"iceberg.tables.default-partition-by=bucket(id)", "iceberg.tables.default-partition-by=days(ts",
	} {
		key, _, _ := strings.Cut(setting, "=")
		if err := configure(setting).Err(); err == nil || !strings.Contains(err.Error(), key) {
			t.Errorf("%s: %v", setting, err)
		}
	}
	for _, setting := range []string{"iceberg.hadoop-conf-dir=/etc", "iceberg.hadoop.fs.s3a.server-side-encryption-algorithm=SSE-KMS"} {
		if c := configure(setting); c.Err() != nil || len(c.Warnings) != 1 {
			t.Errorf("%s: %v, warnings %q", setting, c.Err(), c.Warnings)
		}
		if configure(setting, "iceberg.catalog.io-impl="+hadoopFileIO).Err() == nil {
			t.Errorf("%s is ignored although Hadoop would apply it", setting)
		}
	}
	c := configure("iceberg.control.topic=c", "iceberg.kafka.acks=all", "iceberg.catalog.clients=2", "iceberg.catalog.type=rest",
		"iceberg.catalog.header.X-A=b", "iceberg.table.db.t.partition-by=a, days( b ),bucket(c, 4)")
	if c.Err() != nil || len(c.Warnings) != 3 || len(c.Unknown) > 0 {
		t.Errorf("%v, warnings %q, unknown %q", c.Err(), c.Warnings, c.Unknown)
	}
}

func TestHarmlessSettingsAreIgnoredWithAWarning(t *testing.T) {
	for setting, warning := range map[string]string{
		"iceberg.tables.write-props.write.format.default=orc":               "written as Parquet",
		"iceberg.tables.write-props.write.parquet.compression-codec=brotli": "compressed with zstd",
		"iceberg.tables.write-props.write.metadata.metrics.column.v=some":   "get no metrics",
		"iceberg.table.db.a.route-regex=x":                                  "gets all records",
		"iceberg.table.db.a.partition_by=v":                                 "partition_by is ignored",
		"iceberg.table.db.other.id-columns=v":                               "does not list its table",
	} {
		c := newCatalog(t)
		group, log := loggingGroup()
		c.deliver(group, topic("1a 2b"), setting)
		c.expect("a", "1a", "2b")
		if strings.Count(log.String(), warning) != 1 {
			t.Errorf("%s: the log has %q", setting, log)
		}
	}
}

func TestCatalogUsesPrefixHeadersAndRenewedTokens(t *testing.T) {
	var issued, valid atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		switch path := r.URL.EscapedPath(); {
		case path == "/v1/oauth/tokens" && r.FormValue("client_id") == "me" && r.FormValue("client_secret") == "s:1" && r.FormValue("scope") == "all":
			valid.Store(issued.Add(1))
			_, _ = fmt.Fprintf(w, `{"access_token":"t%d","expires_in":3600}`, valid.Load())
		case r.Header.Get("Authorization") != fmt.Sprint("Bearer t", valid.Load()) || r.Header.Get("X-Realm") != "r":
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = fmt.Fprintf(w, `{"error":{"message":"no %s"}}`, r.FormValue("client_secret"))
		case path == "/v1/config" && r.FormValue("warehouse") == "w 1":
			_, _ = fmt.Fprint(w, `{"defaults":{"scope":"other","s3.acl":"a"},"overrides":{"prefix":"p/q"}}`)
		case path == "/v1/p/q/namespaces/a%1Fb/tables/c%2F%2B%20d":
			_, _ = fmt.Fprint(w, `{"metadata":{"table-uuid":"u"},"config":{"s3.access-key-id":"table"},"storage-credentials":[
				{"prefix":"s3://b/t","config":{"s3.access-key-id":"long"}},{"prefix":"s3://b","config":{"s3.access-key-id":"short"}}]}`)
		default:
			w.WriteHeader(http.StatusNotFound)
		}
	}))
	defer server.Close()
	properties := map[string]string{"uri": server.URL + "/", "warehouse": "w 1", "credential": "me:s:1", "scope": "all", "header.X-Realm": "r"}
	c, err := openCatalog(t.Context(), nil, properties)
	if err != nil {
		t.Fatal(err)
	}
	defer c.close()
	valid.Store(0)
	l, err := c.load(t.Context(), identifier{"a", "b", "c/+ d"})
	if err != nil || l.Metadata.UUID != "u" || issued.Load() != 2 {
		t.Fatalf("%v after %d tokens", err, issued.Load())
	}
	for location, want := range map[string]string{"s3://b/t/x": "long", "s3://b/x": "short", "s3://c/x": "table"} {
		if p := (&table{sink: &sink{catalog: c}, loaded: l}).storageProperties(location); p["s3.access-key-id"] != want || p["s3.acl"] != "a" {
			t.Errorf("%s: key %s", location, p["s3.access-key-id"])
		}
	}
	for _, wrong := range []map[string]string{{"credential": "me:hunter2"}, {"credential": "", "token": "hunter2"}} {
		changed := maps.Clone(properties)
		maps.Copy(changed, wrong)
		if _, err := openCatalog(t.Context(), nil, changed); !connect.IsFatal(err) || !strings.Contains(err.Error(), "credential") || strings.Contains(err.Error(), "hunter2") {
			t.Errorf("with %v: %v", wrong, err)
		}
	}
}

func manifestList(t testing.TB, count int) (entries []record, file []byte) {
	w, err := newAvroWriter(manifestListSchema(), map[string]string{})
	for i := 0; i < count && err == nil; i++ {
		entry := (&manifestWriter{manifestKind: &manifestKind{}, avro: w}).listEntry(fmt.Sprint("s3://b/", i), -int64(i))
		entry[listPartitions] = []any{record{summaryNull: true, summaryLower: []byte{1}}}
		setSequence(entry, 1<<40)
		entries = append(entries, entry)
		err = w.add(entry)
	}
	if err != nil || w.flush() != nil {
		t.Fatal(err)
	}
	return entries, w.file
}

func TestAvroFilesAgreeWithAnotherLibrary(t *testing.T) {
	want, file := manifestList(t, 8000)
	for _, codec := range []ocf.Codec{ocf.SnappyCodec(), ocf.DeflateCodec(1), ocf.MustZstdCodec(nil, nil)} {
		reader, err := ocf.NewReader(bytes.NewReader(file))
		if err != nil {
			t.Fatal(err)
		}
		var copied bytes.Buffer
		writer, err := ocf.NewWriter(&copied, reader.Schema(), ocf.WithCodec(codec))
		for i := 0; i < len(want) && err == nil; i++ {
			var v any
			err = reader.Decode(&v)
			if err == nil {
				err = writer.Encode(v)
			}
		}
		if err != nil || writer.Close() != nil {
			t.Fatal(err)
		}
		var got []record
		err = readAvroFile(copied.Bytes(), func(r record) error { got = append(got, r); return nil })
		if err != nil || !reflect.DeepEqual(got, want) {
			t.Errorf("%s: %d entries, %v", codec.Name(), len(got), err)
		}
	}
}

func FuzzAvroFile(f *testing.F) {
	_, file := manifestList(f, 2)
	f.Add(file)
	f.Add(file[:len(file)-20])
	nulls, _ := newAvroWriter(`{"type":"record","fields":[{"type":{"type":"array","items":"null"}}]}`, map[string]string{})
	nulls.block = []byte{0xfe, 0xff, 0xff, 0xff, 0xff, 0x7f, 0}
	nulls.count = 1
	_ = nulls.flush()
	f.Add(nulls.file)
	f.Fuzz(func(t *testing.T, data []byte) {
		w, err := newManifestWriter(&manifestKind{tableSchema: &schema{}, avroSchema: manifestSchema(nil)})
		if err != nil {
			t.Fatal(err)
		}
		if w.copyLive(record{}, data) == nil && !bytes.HasPrefix(data, []byte(avro.Magic)) {
			t.Error("a file without the magic bytes was read")
		}
	})
}

func FuzzTableSchema(f *testing.F) {
	f.Add([]byte(`[{"id":1,"name":"a","doc":"d","type":{"type":"map","key-id":2,"key":"decimal(9, 2)","value-id":3,"value":"fixed[3]"}}]`))
	f.Add([]byte(`[{"id":1,"name":"a","required":true,"type":{"type":"list","element-id":2,"element":{"type":"struct","fields":[]}}}]`))
	f.Fuzz(func(t *testing.T, fields []byte) {
		s, err := (&metadata{Schemas: []schemaJSON{{Fields: fields}}}).currentSchema()
		if err != nil {
			return
		}
		again, err := (&metadata{Schemas: []schemaJSON{{Fields: []byte(jsonText(s.json()["fields"]))}}}).currentSchema()
		if err != nil || !reflect.DeepEqual(again.fields, s.fields) {
			t.Errorf("%s changes when it is written: %v", fields, err)
		}
	})
}
