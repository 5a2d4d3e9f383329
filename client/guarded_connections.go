package client

import (
	"context"
	"net"
)

// guardWrites returns a dialer whose connections ask before each write. A nil function allows all.
func guardWrites(dial dialFunc, beforeWrite func() error) dialFunc {
	if beforeWrite == nil {
		return dial
	}
	return func(ctx context.Context, network, address string) (net.Conn, error) {
		conn, err := dial(ctx, network, address)
		if err != nil {
			return nil, err
		}
		return &guardedConn{Conn: conn, beforeWrite: beforeWrite}, nil
	}
}

type guardedConn struct {
	net.Conn
	beforeWrite func() error
}

func (c *guardedConn) Write(b []byte) (int, error) {
	if err := c.beforeWrite(); err != nil {
		return 0, err
	}
	return c.Conn.Write(b)
}
