package mqtt

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"net"
	"time"

	"github.com/eclipse/paho.mqtt.golang/packets"

	"barnabas/connect"
	"barnabas/internal/security/certs"
	"barnabas/internal/security/credentials/keystore"
)

func (c *connector) tlsConfig() (*tls.Config, error) {
	config := &tls.Config{MinVersion: tls.VersionTLS12}
	if c.trustStore != "" {
		data, err := c.limits.ReadStore(c.trustStore)
		var trusted []*x509.Certificate
		if err == nil {
			trusted, err = keystore.Trusted(data, c.trustStorePassword)
		}
		if err != nil {
			return nil, fmt.Errorf("mqtt.ssl.trust.store.path: %w", err)
		}
		config.RootCAs = certs.Pool(trusted)
	}
	if c.keyStore != "" {
		data, err := c.limits.ReadStore(c.keyStore)
		if err == nil {
			config.Certificates, err = keystore.Identities(data, c.keyStorePassword, c.keyPassword)
		}
		if err != nil {
			return nil, fmt.Errorf("mqtt.ssl.key.store.path: %w", err)
		}
	}
	return config, nil
}

// dial starts a session on the first server that accepts it, and reports whether the server
// still had the session. The error is Fatal only if it is so for every server.
func (c *connector) dial(ctx context.Context, clientID string) (conn net.Conn, resumed bool, err error) {
	config, err := c.tlsConfig()
	if err != nil {
		return nil, false, connect.Fatal(err)
	}
	var failures []error
	permanent := true
	for _, s := range c.servers {
		conn, resumed, err = c.dialServer(ctx, s, config, clientID)
		if err == nil {
			return conn, resumed, nil
		}
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		_, refused := errors.AsType[refusal](err)
		permanent = permanent && (untrusted || refused)
		failures = append(failures, fmt.Errorf("connecting to the MQTT broker %s: %w", s.address, err))
	}
	err = errors.Join(failures...)
	if permanent {
		err = connect.Fatal(err)
	}
	return nil, false, err
}

func (c *connector) dialServer(ctx context.Context, s server, config *tls.Config, clientID string) (conn net.Conn, resumed bool, err error) {
	ctx, cancel := context.WithTimeout(ctx, time.Duration(c.connectSeconds)*time.Second)
	defer cancel()
	dialer := c.limits.Dialer(net.Dialer{})
	if s.tls {
		conn, err = (&tls.Dialer{NetDialer: dialer, Config: config}).DialContext(ctx, "tcp", s.address)
	} else {
		conn, err = dialer.DialContext(ctx, "tcp", s.address)
	}
	if err != nil {
		return nil, false, err
	}
	opened := conn
	keep := context.AfterFunc(ctx, func() { _ = opened.Close() })
	resumed, err = c.startSession(conn, clientID)
	if !keep() {
		err = fmt.Errorf("no response to CONNECT: %w", ctx.Err())
	}
	if err != nil {
		_ = conn.Close()
		return nil, false, err
	}
	return conn, resumed, nil
}

// refusal is a response to CONNECT that another attempt does not change.
type refusal string

func (r refusal) Error() string { return string(r) }

func (c *connector) startSession(conn net.Conn, clientID string) (resumed bool, err error) {
	request := packets.ConnectPacket{MessageType: packets.Connect, ProtocolName: "MQTT", ProtocolVersion: 4,
		ClientIdentifier: clientID, CleanSession: c.cleanSession, Keepalive: uint16(c.keepAlive),
		UsernameFlag: c.username != "", Username: c.username, PasswordFlag: c.username != "" && c.password != "", Password: []byte(c.password)}
	if err := request.Write(conn); err != nil {
		return false, err
	}
	packet, err := packets.ReadPacketWithLimit(conn, 2)
	if err != nil {
		return false, fmt.Errorf("reading the response to CONNECT (does the port need TLS or a client certificate?): %w", err)
	}
	response, ok := packet.(*packets.ConnackPacket)
	if !ok {
		return false, errors.New("the response to CONNECT is not CONNACK")
	}
	switch response.ReturnCode {
	case packets.Accepted:
		return response.SessionPresent, nil
	case packets.ErrRefusedBadProtocolVersion:
		return false, refusal("the broker does not support MQTT 3.1.1")
	case packets.ErrRefusedIDRejected:
		return false, refusal("the broker rejects the client id; set mqtt.client.id")
	case packets.ErrRefusedBadUsernameOrPassword, packets.ErrRefusedNotAuthorised:
		return false, refusal("not authorized; check mqtt.username and mqtt.password")
	}
	return false, fmt.Errorf("the broker is unavailable (return code %d)", response.ReturnCode)
}
