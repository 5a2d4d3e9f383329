package doctor

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/posix"
	"barnabas/internal/protocol/adminconn"
)

const plaintext = "PLAINTEXT"

// speech is what an address does for a client without credentials.
type speech struct {
	dialErr    error
	tls, kafka bool
	mechanisms []string // of SASL
}

func (s speech) protocol() string {
	protocol := plaintext
	if s.tls {
		protocol = "SSL"
	}
	if len(s.mechanisms) > 0 {
		return "SASL_" + protocol
	}
	return protocol
}

// sniff finds the security protocol of an address. It sends no credentials, which is why it
// need not verify a certificate.
func (e *exam) sniff(ctx context.Context, address string) (s speech) {
	for _, secure := range []bool{false, true} {
		attempt, cancel := context.WithTimeout(ctx, e.Timeout)
		conn, err := new(net.Dialer).DialContext(attempt, "tcp", address)
		s.dialErr = err
		if err == nil {
			context.AfterFunc(attempt, func() { _ = conn.Close() }) // nothing was written that matters
			s = greet(conn, address, secure)
		}
		silent := attempt.Err() != nil
		cancel()
		if err != nil || s.kafka || silent {
			break
		}
	}
	return s
}

func greet(conn net.Conn, address string, secure bool) (s speech) {
	if secure {
		host, _, _ := net.SplitHostPort(address) // it was dialed
		session := tls.Client(conn, &tls.Config{ServerName: host, InsecureSkipVerify: true,
			VerifyConnection: func(tls.ConnectionState) error { s.tls = true; return nil }})
		if session.Handshake() != nil {
			return s
		}
		conn = session
	}
	s.kafka = roundTrip(conn, &kmsg.ApiVersionsRequest{}, &kmsg.ApiVersionsResponse{}) == nil
	// A SASL listener lists its mechanisms when it is asked for one that it lacks.
	handshake := kmsg.SASLHandshakeResponse{Version: 1}
	if s.kafka && roundTrip(conn, &kmsg.SASLHandshakeRequest{Version: 1, Mechanism: "NONE"}, &handshake) == nil &&
		handshake.ErrorCode == kerr.UnsupportedSaslMechanism.Code {
		s.mechanisms = handshake.SupportedMechanisms
	}
	return s
}

const maxGreeting = 16 << 10

// roundTrip sends a request in a version without tagged fields.
func roundTrip(conn net.Conn, req kmsg.Request, resp kmsg.Response) error {
	const correlationID = 1
	if _, err := conn.Write(kmsg.NewRequestFormatter(kmsg.FormatterClientID("barnabas-doctor")).AppendRequest(nil, req, correlationID)); err != nil {
		return err
	}
	var header [8]byte
	if _, err := io.ReadFull(conn, header[:]); err != nil {
		return err
	}
	size := binary.BigEndian.Uint32(header[:])
	if size < 4 || size > maxGreeting || binary.BigEndian.Uint32(header[4:]) != correlationID {
		return errors.New("not a Kafka response")
	}
	body := make([]byte, size-4)
	if _, err := io.ReadFull(conn, body); err != nil {
		return err
	}
	return resp.ReadFrom(body)
}

// explainDial returns why an address cannot be dialed, as the end of a sentence about it.
func explainDial(err error) (cause, action string) {
	if _, ok := errors.AsType[*net.DNSError](err); ok {
		return "has a host name that does not resolve here", cmp.Or(adminconn.KubernetesHint(err), "Correct the name, or add it to the DNS that clients use.")
	}
	if errors.Is(err, posix.ECONNREFUSED) {
		return "refuses connections", "Check that the node runs, that listeners binds this port on this interface, and that a container publishes it."
	}
	return fmt.Sprintf("cannot be reached from here (%v)", err), "Check that the host is up, and the routes and firewalls on the way."
}

// explain returns why a request with the user's credentials failed, as explainDial does.
func (e *exam) explain(ctx context.Context, address string, failure error) (cause, action string) {
	if op, ok := errors.AsType[*net.OpError](failure); ok && op.Op == "dial" && op.Timeout() {
		return explainDial(failure)
	}
	s := e.sniff(ctx, address)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](failure)
	invalid, isInvalid := errors.AsType[x509.CertificateInvalidError](failure)
	usesTLS := strings.HasSuffix(e.SecurityProtocol, "SSL")
	mechanisms := strings.Join(s.mechanisms, " or ")
	switch {
	case s.dialErr != nil:
		return explainDial(s.dialErr)
	case !s.kafka && !s.tls:
		return "accepts connections but does not respond as Kafka", "Another program has the port, a proxy has no backend, or the node is frozen or still starting."
	case (s.kafka && s.protocol() != e.SecurityProtocol) || s.tls != usesTLS:
		action = "Set security.protocol=" + s.protocol()
		if mechanisms != "" {
			action += ", sasl.mechanism (" + mechanisms + ") and sasl.jaas.config"
		}
		return fmt.Sprintf("expects %s, and this client uses %s", s.protocol(), e.SecurityProtocol),
			action + " in the file of --command-config, or use the port of another listener."
	case isInvalid && invalid.Reason == x509.Expired:
		return fmt.Sprintf("has a certificate or an authority that is not valid now (%v)", failure),
			"Renew it; in a cluster from barnabas secure, run barnabas secure renew. If its dates are right, check this machine's clock."
	case untrusted:
		return fmt.Sprintf("has a certificate that this client rejects (%v)", failure),
			"Set ssl.truststore.location to the authority that signed it. The certificate must be current and name this host."
	case errors.Is(failure, kerr.UnsupportedSaslMechanism):
		return "does not offer this client's SASL mechanism", "Set sasl.mechanism to " + mechanisms + "."
	case !s.kafka:
		return fmt.Sprintf("ends the TLS connection (%v)", failure),
			"The listener may require a client certificate: set ssl.keystore.location to one that it trusts. Otherwise the port is not Kafka's."
	case mechanisms != "" && !errors.Is(failure, context.DeadlineExceeded):
		return fmt.Sprintf("rejects the login (%v)", failure), "Check the user and password in sasl.jaas.config. The listener offers " + mechanisms + "."
	}
	return fmt.Sprintf("responds, but a request failed (%v)", failure), "Read the node's log."
}
