package network

import (
	"bytes"
	"errors"
	"io/fs"
	"path/filepath"
	"runtime"
	"strings"
	"syscall"
	"testing"

	"barnabas/internal/base/testwait"
	"barnabas/internal/base/vfs"
)

// failingSendFile is a socket on which sendfile fails.
type failingSendFile struct {
	transport
	err error
}

func (t failingSendFile) sendFile(fileRange, patience) (int64, bool, bool, error) {
	return 0, false, true, t.err
}

// serveFile answers every request with n bytes of f and collects the reported read errors.
func serveFile(t *testing.T, f *vfs.Shared, n int, sendFileError error) (*testServer, chan *fs.PathError) {
	failures := make(chan *fs.PathError, 1)
	return start(t, func(_ *Conn, run []*Request) {
		f.TryHold()
		run[0].Reply(Piece{File: f, N: int64(n)})
	}, func(o *Options) {
		o.ReadFailed = func(err *fs.PathError) { failures <- err }
		if sendFileError != nil {
			o.wrapTransport = func(t transport) transport { return failingSendFile{transport: t, err: sendFileError} }
		}
	}), failures
}

func TestSendFileFallsBackToReading(t *testing.T) {
	for _, errno := range []syscall.Errno{syscall.EINVAL, syscall.ENOSYS, syscall.ENOMEM} {
		f, data := dataFile(t, 5*copied+7)
		s, failures := serveFile(t, f, len(data), errno)
		c := s.dial(t)
		c.send(frame(1, metadata()))
		if _, body := c.receive(); !bytes.Equal(body[1:], data) || len(failures) > 0 {
			t.Errorf("%v: got %d bytes, want %d; %d failures", errno, len(body)-1, len(data), len(failures))
		}
		released(t, f)
	}
}

// unreadable is a file whose disk has failed.
type unreadable struct{ vfs.File }

func (unreadable) ReadAt([]byte, int64) (int, error) {
	return 0, &fs.PathError{Op: "pread", Path: "/disk/data", Err: syscall.EIO}
}

func TestDiskErrorIsReportedAndNotBlamedOnTheClient(t *testing.T) {
	for _, tc := range []struct {
		name     string
		size     int
		sendFile error
		pread    bool // fails
		reported bool
	}{
		{"sendfile", 2 * copied, syscall.EIO, false, true},
		{"small range", 100, nil, true, true},
		{"after the fallback", 2 * copied, syscall.EINVAL, true, true},
		{"client has gone", 2 * copied, syscall.ECONNRESET, true, false},
	} {
		t.Run(tc.name, func(t *testing.T) {
			f, _ := dataFile(t, tc.size)
			if tc.pread {
				f.File = unreadable{f.File}
			}
			s, failures := serveFile(t, f, tc.size, tc.sendFile)
			c := s.dial(t)
			c.send(frame(1, metadata()))
			if _, _, err := c.tryReceive(); err == nil {
				t.Fatal("got a whole response")
			}
			testwait.Until(t, "the connection ends", func() bool { return s.Stats().Listeners[0].Open.Load() == 0 })
			if reported := len(failures) > 0; reported != tc.reported {
				t.Fatalf("reported: %v, want %v", reported, tc.reported)
			}
			if tc.reported {
				if err := <-failures; !errors.Is(err, syscall.EIO) || filepath.Base(err.Path) != "data" {
					t.Errorf("reported %v", err)
				}
			}
			if strings.Contains(s.log.String(), "connection closed") {
				t.Errorf("logged as the client's: %s", s.log)
			}
			released(t, f)
		})
	}
}

// announcedSendFile reports each sendfile before it is made.
type announcedSendFile struct {
	transport
	calls chan<- struct{}
}

func (t announcedSendFile) sendFile(f fileRange, p patience) (int64, bool, bool, error) {
	select {
	case t.calls <- struct{}{}:
	default:
	}
	return t.transport.sendFile(f, p)
}

func TestSendFileWaitsAtTheDiskGate(t *testing.T) {
	gate := vfs.NewGate(1)
	file, err := vfs.NewOS(gate).Open(filepath.Join(t.TempDir(), "data"), vfs.Create)
	if err != nil {
		t.Fatal(err)
	}
	if _, err := file.WriteAt(bytes.Repeat([]byte("a"), 2*copied), 0); err != nil {
		t.Fatal(err)
	}
	f := vfs.NewShared(file)
	calls := make(chan struct{}, 1)
	s := start(t, func(_ *Conn, run []*Request) {
		f.TryHold()
		run[0].Reply(Piece{File: f, N: 2 * copied})
	}, func(o *Options) {
		o.wrapTransport = func(t transport) transport { return announcedSendFile{transport: t, calls: calls} }
	})
	gate.Enter()
	c := s.dial(t)
	c.send(frame(1, metadata()))
	<-calls
	testwait.Until(t, "sendfile waits at the gate", func() bool { return strings.Contains(allStacks(), "vfs.(*Gate).Enter") })
	gate.Leave()
	if _, body := c.receive(); len(body)-1 != 2*copied {
		t.Errorf("got %d bytes", len(body)-1)
	}
	released(t, f)
}

func allStacks() string {
	buf := make([]byte, 1<<20)
	return string(buf[:runtime.Stack(buf, true)])
}

// revokingSendFile truncates the log while sendfile runs.
type revokingSendFile struct {
	transport
	slot *vfs.Slot
}

func (t revokingSendFile) sendFile(f fileRange, p patience) (int64, bool, bool, error) {
	t.slot.Revoke()
	return t.transport.sendFile(f, p)
}

func TestRevokedFileEndsTheResponseQuietly(t *testing.T) {
	for _, during := range []bool{false, true} {
		plain, data := dataFile(t, copied+1)
		var slot vfs.Slot
		f := vfs.NewCache(1, nil).Adopt(&slot, plain.File)
		if !during {
			slot.Revoke()
		}
		s := start(t, func(_ *Conn, run []*Request) {
			run[0].Reply(Piece{File: f, N: int64(len(data))}, Piece{Bytes: []byte{0}})
		}, func(o *Options) {
			o.wrapTransport = func(t transport) transport { return revokingSendFile{transport: t, slot: &slot} }
		})
		c := s.dial(t)
		c.send(frame(1, metadata()))
		if _, _, err := c.tryReceive(); err == nil {
			t.Errorf("revoked during the call: %v: got a whole response", during)
		}
		testwait.Until(t, "the connection ends", func() bool { return s.Stats().Listeners[0].Open.Load() == 0 })
		if log := s.log.String(); log != "" {
			t.Errorf("logged %s", log)
		}
		slot.Drop()
	}
}
