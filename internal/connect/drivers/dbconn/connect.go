package dbconn

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net"
	"strconv"
	"sync"
	"time"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/internal/connect/drivers/mysqlconn"
)

const defaultConnectTimeout = 30 * time.Second

// neutralSettings overrides each environment variable that pgconn would validate or read a file for.
const neutralSettings = "host=localhost port=5432 user=none password=none connect_timeout=0 " +
	"sslkey='' sslcert='' sslrootcert='' sslcertmode=allow sslnegotiation=postgres target_session_attrs=any " +
	"min_protocol_version=3.0 max_protocol_version=3.0 channel_binding=prefer require_auth=''"

func parseNeutral(mode TLSMode) (*pgconn.Config, error) {
	config, err := pgconn.ParseConfig(neutralSettings + " sslmode=" + mode.sslmode())
	if err != nil {
		return nil, fmt.Errorf("unset the PG* variables in the worker's environment: %w", err)
	}
	return config, nil
}

// ConnectPostgres logs in to the first address that works. The session uses UTF-8, UTC, ISO dates,
// hexadecimal bytea and exact floating-point text, unless Params or LocalSettings says otherwise.
func (c *Config) ConnectPostgres(ctx context.Context) (*pgconn.PgConn, error) {
	config, err := parseNeutral(Disable)
	if err != nil {
		return nil, settingError{err}
	}
	config.Database = c.Database
	config.User = c.User
	config.Password = c.Password
	config.KerberosSrvName = ""
	config.KerberosSpn = ""
	config.ChannelBinding = cmp.Or(c.ChannelBinding, "prefer")
	config.DialFunc = c.dial
	config.MaxProtocolMessageBodyLen = 1 << 30
	config.RuntimeParams = map[string]string{"application_name": cmp.Or(c.Application, "barnabas-connect"),
		"client_encoding": "UTF8", "DateStyle": "ISO", "TimeZone": "UTC", "bytea_output": "hex", "extra_float_digits": "3"}
	maps.Copy(config.RuntimeParams, c.Params)
	if c.LocalSettings {
		delete(config.RuntimeParams, "bytea_output")
		delete(config.RuntimeParams, "extra_float_digits")
		delete(config.RuntimeParams, "search_path")
	}
	switch c.Target {
	case "primary":
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsPrimary
	case "standby":
		config.ValidateConnect = pgconn.ValidateConnectTargetSessionAttrsStandby
	}
	return connectAny(ctx, c, func(ctx context.Context, host string, port uint16) (*pgconn.PgConn, error) {
		secure, err := c.TLS.attempts(c.Limits, host, port)
		if err != nil {
			return nil, settingError{err}
		}
		config := config.Copy()
		config.Host = host
		config.Port = port
		config.TLSConfig = secure.TLSConfig
		config.Fallbacks = secure.Fallbacks
		return pgconn.ConnectConfig(ctx, config)
	})
}

// ConnectMySQL logs in to the first address that works.
func (c *Config) ConnectMySQL(ctx context.Context) (*mysqlconn.Conn, error) {
	return connectAny(ctx, c, func(ctx context.Context, host string, port uint16) (*mysqlconn.Conn, error) {
		secure, err := c.TLS.attempts(c.Limits, host, port)
		if err != nil {
			return nil, settingError{err}
		}
		socket, err := c.dial(ctx, "tcp", net.JoinHostPort(host, strconv.Itoa(int(port))))
		if err != nil {
			return nil, err
		}
		conn, err := mysqlconn.Connect(ctx, socket, mysqlconn.Config{User: c.User, Password: c.Password, Database: c.Database,
			TLS: secure.TLSConfig, RequireTLS: c.TLS.Mode >= Require, AllowPublicKeyRetrieval: c.AllowPublicKeyRetrieval})
		if err != nil {
			return nil, err
		}
		// The server may be set to disregard the character set of the handshake.
		set := "SET NAMES utf8mb4"
		if c.Collation != "" {
			set += " COLLATE " + c.Collation
		}
		if c.SessionVariables != "" {
			set += ", " + c.SessionVariables
		}
		if _, err := conn.Exec(ctx, set); err != nil {
			_ = conn.Close()
			return nil, err
		}
		return conn, nil
	})
}

func connectAny[C any](ctx context.Context, c *Config, connect func(context.Context, string, uint16) (*C, error)) (*C, error) {
	var failure error = settingError{errors.New("no host is set")}
	for _, addr := range c.Addrs {
		host, port, err := splitAddr(addr)
		if err != nil {
			return nil, settingError{err}
		}
		attempt, cancel := context.WithTimeout(ctx, cmp.Or(c.ConnectTimeout, defaultConnectTimeout))
		conn, err := connect(attempt, host, port)
		cancel()
		if err == nil || Classify(err) != Passing {
			return conn, err
		}
		failure = err
	}
	if c.Dialect == Postgres && c.TLS.Mode == Prefer { // the attempt without TLS has failed too
		return nil, failure
	}
	return nil, explainHandshake(failure)
}

func splitAddr(addr string) (string, uint16, error) {
	host, portText, err := net.SplitHostPort(addr)
	port, portErr := strconv.ParseUint(portText, 10, 16)
	// pgconn would take a path for a Unix socket, where the server trusts the worker's account.
	if err != nil || portErr != nil || port == 0 || host == "" || host[0] == '/' {
		return "", 0, errors.New("an address must be a host name and a port from 1 to 65535")
	}
	return host, uint16(port), nil
}

// dial connects with keepalives that detect a silent peer of an idle connection within 30 seconds.
func (c *Config) dial(ctx context.Context, network, addr string) (net.Conn, error) {
	dialer := c.Limits.Dialer(net.Dialer{KeepAliveConfig: net.KeepAliveConfig{Enable: true, Idle: 15 * time.Second, Interval: 5 * time.Second, Count: 3}})
	conn, err := dialer.DialContext(ctx, network, addr)
	if err != nil || c.ReadTimeout == 0 {
		return conn, err
	}
	return &timedConn{Conn: conn, timeout: c.ReadTimeout}, nil
}

// timedConn limits each read, unless its user has set a deadline.
type timedConn struct {
	net.Conn
	timeout time.Duration

	mu       sync.Mutex
	explicit bool // guarded by mu
}

func (c *timedConn) Read(b []byte) (n int, err error) {
	c.mu.Lock()
	if !c.explicit {
		err = c.Conn.SetReadDeadline(time.Now().Add(c.timeout))
	}
	c.mu.Unlock()
	if err != nil {
		return 0, err
	}
	return c.Conn.Read(b)
}

func (c *timedConn) SetReadDeadline(t time.Time) error {
	c.mu.Lock()
	defer c.mu.Unlock()
	c.explicit = !t.IsZero()
	return c.Conn.SetReadDeadline(t)
}

func (c *timedConn) SetDeadline(t time.Time) error {
	return errors.Join(c.SetReadDeadline(t), c.SetWriteDeadline(t))
}
