package network

import (
	"errors"
	"io/fs"
	"syscall"

	"barnabas/internal/base/bufpool"
	"barnabas/internal/base/vfs"
)

// sendFile sends the next part of o.file, with sendfile where that works and through a
// buffer elsewhere.
func (o *outbound) sendFile(t transport, p patience, pool *bufpool.Pool) (int64, error) {
	if loan, ok := o.file.File.File.(vfs.Loan); ok {
		return o.sendLoan(t, p, loan)
	}
	if fd, ok := o.file.File.Fd(); ok && !o.buffered {
		if o.file.File.Revoked() {
			return 0, vfs.ErrRevoked
		}
		path, gate := vfs.Origin(o.file.File.File)
		n, eof, ok, err := t.sendFile(fileRange{fd: fd, off: o.file.Off, n: o.file.N, gate: gate}, p)
		switch {
		case o.file.File.Revoked():
			return 0, vfs.ErrRevoked // what was sent may be other records; the response stays incomplete
		case eof:
			return 0, endOfFile(&o.file)
		case ok && (err == nil || isSocketError(err)):
			o.sentFile(n)
			return n, err
		case errors.Is(err, syscall.EIO) && path != "":
			return 0, &fs.PathError{Op: "sendfile", Path: path, Err: err}
		}
		// EINVAL and ENOSYS say that the file system has no sendfile. Other errors do not say
		// which side failed; a separate read and write do.
		o.buffered = true
	}
	n := min(o.file.N, copied)
	if err := o.readChunk(&o.file, n, pool); err != nil {
		return 0, err
	}
	o.sentFile(n)
	return o.sendVectors(t, p)
}

// isSocketError says whether an error of sendfile is certainly the connection's.
func isSocketError(err error) bool {
	errno, ok := err.(syscall.Errno)
	return !ok || errno == syscall.EPIPE || errno == syscall.ECONNRESET || errno == syscall.ENOTCONN
}

// sentFile takes n bytes off the file that is being sent.
func (o *outbound) sentFile(n int64) {
	o.file.Off += n
	o.file.N -= n
	if o.file.N == 0 {
		o.file.Release()
		o.buffered = false
	}
}

// sendFailed closes the connection after an error of outbound.send. An error of the disk
// is reported to the owner of the file and is not logged as the client's.
func (c *Conn) sendFailed(err error) {
	if errors.Is(err, vfs.ErrRevoked) {
		c.close() // the log was truncated; the client fetches again
		return
	}
	var disk *fs.PathError
	if !errors.As(err, &disk) {
		c.setReason(readReason(err))
		c.close()
		return
	}
	// The report comes first, so that a client that reconnects finds the directory offline.
	if report := c.server.options.ReadFailed; report != nil {
		report(disk)
	} else {
		c.server.log.Error("cannot read a file for a response; closing the connection", "listener", c.Listener(), "error", err)
	}
	c.close()
}
