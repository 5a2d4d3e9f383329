package bare

import (
	"net"
	"os"
	"path/filepath"
	"testing"

	"barnabas/bench/load"
)

func TestLoadsReadWhatTheyWrote(t *testing.T) {
	for i, size := range []int{16 << 10, 16 << 10, 1 << 20} {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		dir := t.TempDir()
		go func() { _ = Serve(l, dir, i == 1) }()
		topic := load.Topic{ID: [16]byte{0: 7, 15: 9}, Partitions: 1}
		written, err := load.Produce{Address: l.Addr().String(), Topic: topic, Connections: 1, InFlight: 5, Requests: 20,
			BatchBytes: size, RecordBytes: 100, Acks: 1}.Run()
		if err != nil {
			t.Fatal(err)
		}
		files, _ := filepath.Glob(filepath.Join(dir, "*"))
		if info, err := os.Stat(files[0]); err != nil || info.Size() != written.Bytes {
			t.Errorf("the file has %v, %v; want %d bytes", info, err, written.Bytes)
		}
		read, err := load.Consume{Address: l.Addr().String(), Topic: topic, Connections: 1, FetchBytes: size,
			Bytes: written.Bytes, End: written.Records}.Run()
		if err != nil || read.Records != written.Records || read.Requests != 20 {
			t.Errorf("read %d of %d records in %d fetches: %v", read.Records, written.Records, read.Requests, err)
		}
	}
}
