package posix

import (
	"errors"
	"io"
	"io/fs"
	"math"
	"os"
	"syscall"

	"golang.org/x/sys/windows"
)

// The contracts of the exported names are in posix_unix.go.

const (
	ECONNREFUSED = windows.WSAECONNREFUSED
	ECONNRESET   = windows.WSAECONNRESET
	ECONNABORTED = windows.WSAECONNABORTED
)

const SyncsDirectories = false

func Output(f *os.File) io.Writer {
	if info, err := f.Stat(); err == nil && info.Mode()&fs.ModeNamedPipe != 0 {
		return pipe{file: f}
	}
	var mode uint32
	if console := windows.Handle(f.Fd()); windows.GetConsoleMode(console, &mode) == nil {
		// A console that refuses this shows the codes as text, which is no reason to stop.
		_ = windows.SetConsoleMode(console, mode|windows.ENABLE_PROCESSED_OUTPUT|windows.ENABLE_VIRTUAL_TERMINAL_PROCESSING)
	}
	return f
}

// pipe reports the end of its reader as Unix does.
type pipe struct{ file *os.File }

func (p pipe) Write(b []byte) (int, error) {
	n, err := p.file.Write(b)
	return n, p.translate(err)
}

func (p pipe) Stat() (fs.FileInfo, error) { return p.file.Stat() }

// Sync blocks until the reader has emptied the pipe.
func (p pipe) Sync() error { return p.translate(p.file.Sync()) }

func (p pipe) translate(err error) error {
	if errors.Is(err, windows.ERROR_NO_DATA) || errors.Is(err, windows.ERROR_BROKEN_PIPE) || errors.Is(err, windows.ERROR_PIPE_NOT_CONNECTED) {
		return &fs.PathError{Op: "write", Path: p.file.Name(), Err: syscall.EPIPE}
	}
	return err
}

// FileStat has the fields that callers read. Fstat sets only Size.
type FileStat struct {
	Dev, Ino uint64
	Uid, Gid uint32
	Size     int64
}

func Open(path string, flags int, mode uint32) (int, error) {
	handle, err := syscall.Open(path, flags, mode)
	return int(handle), err
}

func Pread(fd int, p []byte, off int64) (int, error) {
	n, err := transferAt(windows.ReadFile, fd, p, off)
	if errors.Is(err, windows.ERROR_HANDLE_EOF) {
		return 0, nil
	}
	return n, err
}

func Pwrite(fd int, p []byte, off int64) (int, error) {
	return transferAt(windows.WriteFile, fd, p, off)
}

// transferAt reads or writes at a position. It blocks, because Open's handles are synchronous.
func transferAt(call func(windows.Handle, []byte, *uint32, *windows.Overlapped) error, fd int, p []byte, off int64) (int, error) {
	var n uint32
	position := windows.Overlapped{Offset: uint32(off), OffsetHigh: uint32(off >> 32)}
	err := call(windows.Handle(fd), p[:min(len(p), math.MaxInt32)], &n, &position)
	return int(n), err
}

func Fstat(fd int, stat *FileStat) error {
	var info windows.ByHandleFileInformation
	err := windows.GetFileInformationByHandle(windows.Handle(fd), &info)
	stat.Size = int64(info.FileSizeHigh)<<32 | int64(info.FileSizeLow)
	return err
}

func Ftruncate(fd int, size int64) error { return syscall.Ftruncate(syscall.Handle(fd), size) }
func Fsync(fd int) error                 { return syscall.Fsync(syscall.Handle(fd)) }
func Close(fd int) error                 { return syscall.Close(syscall.Handle(fd)) }

// Only a node, and the commands that prepare or start one, use the rest.

type VolumeStat struct{ Bsize, Blocks, Bavail uint64 }

const SIGCONT = syscall.Signal(-1)

func Stat(string, *FileStat) error                { return errors.ErrUnsupported }
func Statfs(string, *VolumeStat) error            { return errors.ErrUnsupported }
func Access(string, uint32) error                 { return errors.ErrUnsupported }
func Kill(int, syscall.Signal) error              { return errors.ErrUnsupported }
func Listen(int, int) error                       { return errors.ErrUnsupported }
func Read(int, []byte) (int, error)               { return 0, errors.ErrUnsupported }
func Send(int, []byte, int) (int, error)          { return 0, errors.ErrUnsupported }
func SendBuffers(int, [][]byte, int) (int, error) { return 0, errors.ErrUnsupported }
func Peek(int, []byte) error                      { return errors.ErrUnsupported }
func TryLock(int) error                           { return errors.ErrUnsupported }
func DescriptorLimit() (uint64, error)            { return 0, errors.ErrUnsupported }
func NewProcessGroup() *syscall.SysProcAttr       { return nil }
