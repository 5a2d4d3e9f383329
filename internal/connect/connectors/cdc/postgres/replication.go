package postgres

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"sync"
	"sync/atomic"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
	"github.com/jackc/pgx/v5/pgproto3"
)

const (
	readBufferSize = 128 << 10
	// maxMessageSize is the server's own limit.
	maxMessageSize = 1 << 30
	// coalesceTime is how long data accumulates before the next read, if the last one had to
	// wait. The server writes each change on its own, and a read for each would cost more than
	// its conversion. A read that has taken blockedTime counts as having waited; its size says
	// nothing, because TLS returns one record at a time.
	coalesceTime = time.Millisecond
	blockedTime  = 20 * time.Microsecond
	writeTimeout = 30 * time.Second
	// postgresEpoch is 2000-01-01 in microseconds since 1970.
	postgresEpoch = 946_684_800_000_000
)

// replication is a connection in the mode of START_REPLICATION. It frames messages itself, so
// that they are neither copied nor allocated, and so that a second goroutine can write.
type replication struct {
	conn net.Conn
	// durable returns the position up to which the slot may be confirmed (invariant 1).
	durable func() lsn
	// received is the greatest position of a keepalive. The reader writes it. It is reported as
	// written, which lets the server discard nothing.
	received atomic.Uint64
	// stop ends the reports and waits for their goroutine.
	stop func()

	// Owned by the reader. buffer[start:end] has been read but not returned.
	buffer     []byte
	start, end int
	// silence is the time that the reader has waited since the last data, and silenceTimeout its limit, or zero.
	silence, silenceTimeout time.Duration
	trickling               bool
}

// startReplication takes over a session and sends the command. The server's response is read by next.
func startReplication(ctx context.Context, s *session, command string, interval time.Duration, durable func() lsn) (*replication, error) {
	row, err := s.row(ctx, "SELECT setting FROM pg_settings WHERE name = 'wal_sender_timeout'")
	if err == nil {
		err = s.conn.SyncConn(ctx)
	}
	var hijacked *pgconn.HijackedConn
	if err == nil {
		hijacked, err = s.conn.Hijack()
	}
	if err != nil {
		s.close()
		return nil, err
	}
	r := &replication{conn: hijacked.Conn, durable: durable, buffer: make([]byte, readBufferSize)}
	// A server that is busy decoding reads requests only after half of its timeout.
	if timeout := time.Duration(integer(row[0])) * time.Millisecond; timeout > 0 {
		interval = max(min(interval, timeout/3), time.Millisecond)
		r.silenceTimeout = max(2*timeout, 2*time.Minute)
	}
	release := context.AfterFunc(ctx, func() { _ = r.conn.SetReadDeadline(time.Now()) })
	query, err := (&pgproto3.Query{String: command}).Encode(nil)
	if err == nil {
		err = r.write(query)
	}
	for kind := byte(0); err == nil && kind != 'W'; { // CopyBothResponse
		kind, _, err = r.next(ctx, pollTime)
	}
	if err != nil {
		release()
		return nil, errors.Join(err, r.conn.Close())
	}
	// The reports end with the task's context, so that a task that never closes loses the slot.
	reporting, stopReporting := context.WithCancel(ctx)
	var reporter sync.WaitGroup
	reporter.Go(func() { r.report(interval, reporting.Done()) })
	r.stop = func() {
		release()
		stopReporting()
		reporter.Wait()
	}
	return r, nil
}

// report confirms the slot at intervals. It also keeps the connection alive while nothing reads.
func (r *replication) report(interval time.Duration, done <-chan struct{}) {
	ticker := time.NewTicker(interval)
	defer ticker.Stop()
	for {
		select {
		case <-done:
			return
		case <-ticker.C:
			if err := r.sendStatus(r.durable(), 1); err != nil {
				_ = r.conn.Close() // the reader reports the loss
				return
			}
		}
	}
}

// sendStatus confirms the slot up to flushed, or not at all if that is zero. With reply=1 the
// server responds with its position.
func (r *replication) sendStatus(flushed lsn, reply byte) error {
	message := append(make([]byte, 0, 39), 'd', 0, 0, 0, 38, 'r')
	for _, n := range [...]uint64{max(r.received.Load(), uint64(flushed)), uint64(flushed), uint64(flushed), uint64(time.Now().UnixMicro() - postgresEpoch)} {
		message = binary.BigEndian.AppendUint64(message, n)
	}
	return r.write(append(message, reply))
}

// write may be called by both goroutines, because a net.Conn serializes whole writes.
func (r *replication) write(message []byte) error {
	if err := r.conn.SetWriteDeadline(time.Now().Add(writeTimeout)); err != nil {
		return err
	}
	_, err := r.conn.Write(message)
	return err
}

// next returns a message, which is valid until the next call. Its kind is zero if a read has
// waited in vain or has not completed the message.
func (r *replication) next(ctx context.Context, wait time.Duration) (kind byte, body []byte, err error) {
	for read := false; ; read = true {
		data := r.buffer[r.start:r.end]
		size := 5
		if len(data) >= size {
			length := binary.BigEndian.Uint32(data[1:])
			if length < 4 || length > maxMessageSize {
				return 0, nil, fmt.Errorf("a message of the replication connection has the invalid length %d", length)
			}
			size = 1 + int(length)
		}
		if len(data) >= size {
			r.start += size
			return data[0], data[5:size], messageError(data[0], data[5:size])
		}
		if read {
			return 0, nil, nil
		}
		if err := r.fill(ctx, size, wait); err != nil {
			return 0, nil, err
		}
	}
}

// idle reports whether the last read returned nothing.
func (r *replication) idle() bool { return r.silence > 0 }

func messageError(kind byte, body []byte) error {
	switch kind {
	case 'E':
		var response pgproto3.ErrorResponse
		if err := response.Decode(body); err != nil {
			return err
		}
		return pgconn.ErrorResponseToPgError(&response)
	case 'c', 'C': // CopyDone, CommandComplete
		return errors.New("the server has ended replication, as it does when it shuts down")
	}
	return nil
}

// fill makes room for a message of the given size and reads once.
func (r *replication) fill(ctx context.Context, size int, wait time.Duration) error {
	// A buffer that has grown is kept until the connection is idle.
	if rest := r.buffer[r.start:r.end]; size > len(r.buffer) || (len(r.buffer) > readBufferSize && r.idle() && len(rest) == 0) {
		r.buffer = make([]byte, max(size, readBufferSize))
		r.start = 0
		r.end = copy(r.buffer, rest)
	} else if r.start > 0 {
		r.start = 0
		r.end = copy(r.buffer, rest)
	}
	if r.trickling {
		time.Sleep(coalesceTime)
	}
	if err := r.conn.SetReadDeadline(time.Now().Add(wait)); err != nil {
		return err
	}
	if err := ctx.Err(); err != nil {
		return err
	}
	began := time.Now()
	n, err := r.conn.Read(r.buffer[r.end:])
	r.end = r.end + n
	r.trickling = n > 0 && n < readBufferSize/8 && time.Since(began) > blockedTime
	switch {
	case n > 0:
		r.silence = 0
		return nil
	case !errors.Is(err, os.ErrDeadlineExceeded):
		return err
	}
	r.silence += wait
	if r.silenceTimeout > 0 && r.silence > r.silenceTimeout {
		return fmt.Errorf("the replication connection has been silent for %v", r.silenceTimeout)
	}
	return ctx.Err()
}

// close confirms the last durable position. It waits briefly for the server to close its side,
// because closing a socket with unread data could discard the confirmation.
func (r *replication) close() {
	r.stop()
	err := r.sendStatus(r.durable(), 0)
	if err == nil {
		err = r.write([]byte{'X', 0, 0, 0, 4}) // Terminate
	}
	if err == nil {
		err = r.conn.SetReadDeadline(time.Now().Add(time.Second))
	}
	if err == nil {
		_, _ = io.Copy(io.Discard, r.conn)
	}
	_ = r.conn.Close() // without the confirmation the server only keeps more of its log
}
