package mqtt

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/client"
	"barnabas/connect"
)

const (
	pollWait    = 250 * time.Millisecond
	pollPackets = 1000
	// closeWait bounds each of the two steps of closing: waiting for Kafka, and for the broker.
	closeWait = time.Second

	subscribeID, unsubscribeID = 1, 2
)

// source is a task with its connection.
type source struct {
	*connector
	task   connect.SourceTask
	conn   net.Conn
	reader *bufio.Reader
	writer *writer
	// session is the source partition. Its offset lists the session's filters, so that one that
	// is removed from the configuration can be unsubscribed.
	session connect.Position
	// silence is the time that Poll has waited since the last packet.
	silence time.Duration
	record  connect.Record
	headers [4]connect.Header
}

// OpenSource implements connect.SourceConnector.
func (c *connector) OpenSource(ctx context.Context, task connect.SourceTask) (connect.Source, error) {
	clientID := cmp.Or(c.clientID, "connect-"+task.Connector())
	if c.password != "" && c.username == "" {
		task.WarnOnce("mqtt.password has no effect: MQTT sends a password only with mqtt.username")
	}
	conn, resumed, err := c.dial(ctx, clientID)
	if err != nil {
		return nil, err
	}
	s := &source{connector: c, task: task, conn: conn, reader: bufio.NewReaderSize(conn, 64<<10), session: connect.Position{"client_id": clientID}}
	s.writer = startWriter(conn, s.keepAliveInterval())
	earlier, _ := task.Committed(s.session)["topics"].(string)
	switch {
	case c.cleanSession || c.qos == 0:
		task.WarnOnce("messages can be lost unless mqtt.qos is 1 or 2 and mqtt.clean.session.enabled is false")
	case earlier != "" && !resumed:
		task.Log().Warn("the MQTT broker no longer has the session; the messages that it held are lost", "client_id", clientID)
	}
	removed := slices.DeleteFunc(strings.Split(earlier, ","), func(f string) bool { return f == "" || slices.Contains(c.filters, f) })
	if len(removed) > 0 {
		s.writer.send(&packets.UnsubscribePacket{MessageType: packets.Unsubscribe, Qos: 1, MessageID: unsubscribeID, Topics: removed})
	}
	// A resumed session subscribes too: its creator may have died before it did.
	s.writer.send(&packets.SubscribePacket{MessageType: packets.Subscribe, Qos: 1, MessageID: subscribeID,
		Topics: c.filters, Qoss: bytes.Repeat([]byte{byte(c.qos)}, len(c.filters))})
	return s, nil
}

func (c *connector) keepAliveInterval() time.Duration {
	return time.Duration(c.keepAlive) * time.Second
}

// Poll implements connect.Source.
func (s *source) Poll(ctx context.Context, batch connect.Batch) error {
	defer context.AfterFunc(ctx, func() { _ = s.conn.SetReadDeadline(time.Unix(0, 0)) })()
	err := s.poll(ctx, batch)
	if ctx.Err() != nil && errors.Is(err, os.ErrDeadlineExceeded) {
		return ctx.Err()
	}
	return err
}

func (s *source) poll(ctx context.Context, batch connect.Batch) error {
	if !s.writer.awaitSpace(ctx, pollWait) {
		return s.lost(s.writer.err())
	}
	if err := s.conn.SetReadDeadline(time.Now().Add(pollWait)); err != nil {
		return s.lost(err)
	}
	if _, err := s.reader.Peek(1); errors.Is(err, os.ErrDeadlineExceeded) {
		s.silence += pollWait
		if s.silence > s.keepAliveInterval()*3/2 {
			return s.lost(errors.New("no response to pings within mqtt.keepalive.interval.seconds"))
		}
		return s.lost(s.writer.err())
	} else if err != nil {
		return s.lost(err)
	}
	s.silence = 0
	for n := 0; n < pollPackets && s.reader.Buffered() > 0; n++ {
		// Adding the last record may have taken any time. The deadline is set before the context
		// is checked, so that it cannot replace the one that ends the poll.
		if err := s.conn.SetReadDeadline(time.Now().Add(s.keepAliveInterval())); err != nil || ctx.Err() != nil {
			return s.lost(err)
		}
		packet, skipped, err := readPacket(s.reader, s.maxMessage)
		if err != nil {
			return s.lost(err)
		}
		if err := s.handle(ctx, batch, packet, skipped); err != nil {
			return err
		}
	}
	return nil
}

func (s *source) lost(err error) error {
	if errors.Is(err, io.EOF) {
		err = errors.New("the broker closed it, as it does when it stops or another client has the same mqtt.client.id")
	}
	if err != nil {
		return fmt.Errorf("the connection to the MQTT broker %v is lost: %w", s.conn.RemoteAddr(), err)
	}
	return nil
}

// readPacket returns a message that is above the limit without its payload, and its size.
func readPacket(r *bufio.Reader, limit int) (packet packets.ControlPacket, skipped int, err error) {
	first, err := r.ReadByte()
	if err != nil {
		return nil, 0, err
	}
	size, err := binary.ReadUvarint(r)
	header := packets.FixedHeader{MessageType: first >> 4, Dup: first&8 != 0, Qos: first >> 1 & 3, Retain: first&1 != 0, RemainingLength: int(size)}
	switch isMessage := header.MessageType == packets.Publish; {
	case err != nil:
		return nil, 0, err
	case size >= 1<<28 || header.Qos == 3 || (!isMessage && size > 1<<16):
		return nil, 0, errors.New("the broker sent a malformed packet")
	case isMessage && header.RemainingLength > limit:
		start, err := r.Peek(2)
		if err != nil {
			return nil, 0, err
		}
		header.RemainingLength = min(2+int(binary.BigEndian.Uint16(start))+2*int(min(header.Qos, 1)), int(size))
		skipped = int(size)
	}
	packet, err = packets.NewControlPacketWithHeader(header)
	if err != nil {
		return nil, 0, err
	}
	body := make([]byte, header.RemainingLength)
	if _, err := io.ReadFull(r, body); err != nil {
		return nil, 0, err
	}
	if _, err := r.Discard(int(size) - len(body)); err != nil {
		return nil, 0, err
	}
	return packet, skipped, packet.Unpack(bytes.NewBuffer(body))
}

func (s *source) handle(ctx context.Context, batch connect.Batch, packet packets.ControlPacket, skipped int) error {
	switch p := packet.(type) {
	case *packets.PublishPacket:
		if skipped == 0 {
			return s.add(batch, p)
		}
		err := s.task.Reject(ctx, nil, fmt.Errorf("a message of the MQTT topic %q has %d bytes, more than mqtt.max.message.bytes", p.TopicName, skipped))
		if err == nil && p.Qos > 0 {
			s.writer.expect(p)(client.RecordMetadata{})
		}
		return err
	case *packets.PubrelPacket:
		s.writer.send(&packets.PubcompPacket{MessageType: packets.Pubcomp, MessageID: p.MessageID})
	case *packets.SubackPacket:
		return s.subscribed(batch, p.ReturnCodes)
	case *packets.PingrespPacket, *packets.UnsubackPacket:
	default:
		return s.lost(fmt.Errorf("the broker sent an unexpected %T", p))
	}
	return nil
}

func (s *source) subscribed(batch connect.Batch, granted []byte) error {
	if len(granted) != len(s.filters) {
		return s.lost(errors.New("SUBACK does not match the subscription"))
	}
	for i, qos := range granted {
		if qos > 2 {
			return connect.Fatal(fmt.Errorf("the MQTT broker refuses the subscription to %q; check its ACLs", s.filters[i]))
		} else if int(qos) < s.qos {
			s.task.Log().Warn("the MQTT broker grants less than mqtt.qos", "filter", s.filters[i], "qos", qos)
		}
	}
	if err := batch.Mark(s.session, connect.Position{"topics": strings.Join(s.filters, ",")}); err != nil {
		return err
	}
	return batch.Commit()
}

func (s *source) add(batch connect.Batch, p *packets.PublishPacket) error {
	typed := func(v connect.Value) connect.Value { return v.As(connect.Primitive(v.Type(), false)) }
	s.headers = [...]connect.Header{{Key: "mqtt.message.id", Value: typed(connect.Int32Value(int32(p.MessageID)))}, {Key: "mqtt.qos", Value: typed(connect.Int32Value(int32(p.Qos)))},
		{Key: "mqtt.retained", Value: typed(connect.BoolValue(p.Retain))}, {Key: "mqtt.duplicate", Value: typed(connect.BoolValue(p.Dup))}}
	s.record = connect.Record{Topic: s.topic, Key: typed(connect.StringValue(p.TopicName)), Value: typed(connect.BytesValue(p.Payload)), Headers: s.headers[:]}
	if p.Qos == 0 {
		return batch.Add(&s.record)
	}
	return batch.AddThen(&s.record, s.writer.expect(p))
}

// Close implements connect.Source. What it cannot acknowledge in time, the broker sends again.
func (s *source) Close() error {
	if s.writer.close() {
		// Closing with unread data resets the connection, and the broker may then miss the last
		// acknowledgements.
		_ = s.conn.SetReadDeadline(time.Now().Add(closeWait))
		_, _ = io.Copy(io.Discard, s.reader)
	}
	_ = s.conn.Close()
	return nil
}
