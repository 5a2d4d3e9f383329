package bare

import (
	"bytes"
	"net"
	"os"
	"path/filepath"
	"slices"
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
		go func() { _ = Serve(l, Options{Dir: dir, Complete: i == 1}) }()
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

func TestAnAcknowledgedBatchIsOnEveryServer(t *testing.T) {
	var listeners []net.Listener
	var addresses, dirs []string
	for range 3 {
		l, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(func() { _ = l.Close() })
		listeners = append(listeners, l)
		addresses = append(addresses, l.Addr().String())
		dirs = append(dirs, t.TempDir())
	}
	for i, l := range listeners {
		go func() { _ = Serve(l, Options{Dir: dirs[i], Peers: slices.Delete(slices.Clone(addresses), i, i+1)}) }()
	}
	topic := load.Topic{ID: [16]byte{0: 7}, Partitions: 3, Leaders: addresses}
	written, err := load.Produce{Topic: topic, Connections: 3, InFlight: 5, Requests: 90, BatchBytes: 16 << 10, RecordBytes: 100, Acks: -1}.Run()
	if err != nil {
		t.Fatal(err)
	}
	var first []byte
	for _, dir := range dirs {
		files, _ := filepath.Glob(filepath.Join(dir, "*"))
		var all []byte
		for _, file := range files {
			content, err := os.ReadFile(file)
			if err != nil {
				t.Fatal(err)
			}
			all = append(all, content...)
		}
		if first == nil {
			first = all
		}
		if int64(len(all)) != written.Bytes || !bytes.Equal(all, first) {
			t.Errorf("%s has %d bytes, which are not the %d that were acknowledged", dir, len(all), written.Bytes)
		}
	}
}
