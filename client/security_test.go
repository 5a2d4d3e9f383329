package client_test

import (
	"context"
	"io"
	"net"
	"testing"
	"time"

	"barnabas/client"
	"barnabas/internal/base/testwait"
)

func TestEveryProtocolWithSSLBeginsWithATLSHandshake(t *testing.T) {
	const handshakeRecord = 22
	for _, protocol := range []string{"SSL", "ssl", "SASL_SSL", "sasl_ssl"} {
		for _, buffer := range []string{"-1", "65536"} {
			listener, err := net.ListenTCP("tcp", &net.TCPAddr{IP: net.IPv4(127, 0, 0, 1)})
			noFailure(t, err)
			admin := quietAdmin(t, client.Properties{"bootstrap.servers": listener.Addr().String(), "security.protocol": protocol,
				"send.buffer.bytes": buffer, "receive.buffer.bytes": buffer, "sasl.mechanism": "PLAIN",
				"sasl.jaas.config": `org.apache.kafka.common.security.plain.PlainLoginModule required username="u" password="p";`})
			ctx, cancel := context.WithCancel(t.Context())
			ended := make(chan error)
			go func() {
				_, err := admin.DescribeCluster(ctx)
				ended <- err
			}()
			noFailure(t, listener.SetDeadline(time.Now().Add(testwait.Limit)))
			conn, err := listener.Accept()
			noFailure(t, err)
			var first [1]byte
			_, err = io.ReadFull(conn, first[:])
			cancel()
			noFailure(t, err, conn.Close(), listener.Close())
			if err := <-ended; err == nil || first[0] != handshakeRecord {
				t.Errorf("%s with buffers of %s: the first byte is %d, the error %v", protocol, buffer, first[0], err)
			}
		}
	}
}
