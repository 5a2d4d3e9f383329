package client

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"net"
	"strings"
	"time"
)

type dialFunc = func(ctx context.Context, network, address string) (net.Conn, error)

// tlsDialer adds a TLS handshake to dial. The timeout covers both.
func tlsDialer(dial dialFunc, config func(host string) *tls.Config, timeout time.Duration) dialFunc {
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		host, _, err := net.SplitHostPort(address)
		if err != nil {
			return nil, err
		}
		limited, cancel := context.WithTimeout(ctx, max(timeout, time.Second))
		defer cancel()
		conn, err := dial(limited, network, address)
		if err != nil {
			return nil, err
		}
		secured := tls.Client(conn, config(host))
		if err := secured.HandshakeContext(limited); err != nil {
			_ = conn.Close() // the handshake's error is the one that matters
			if _, untrusted := errors.AsType[*tls.CertificateVerificationError](err); untrusted {
				return nil, fmt.Errorf("TLS handshake with %s: %w", address, err)
			}
			// A broker that is starting or stopping also ends handshakes.
			return nil, &net.OpError{Op: "dial", Net: network, Addr: conn.RemoteAddr(), Err: fmt.Errorf("TLS handshake: %w", err)}
		}
		return secured, nil
	}
}

func splitList(list string) []string {
	return strings.Fields(strings.ReplaceAll(list, ",", " "))
}
