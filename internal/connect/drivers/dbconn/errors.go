package dbconn

import (
	"context"
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/jackc/pgx/v5/pgconn"

	"barnabas/connect"
	"barnabas/internal/base/posix"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/drivers/mysqlconn"
	"barnabas/internal/connect/secrets"
)

// Class says what can be done about an error.
type Class int

// The classes. A retry can fix only Passing.
const (
	Passing  Class = iota // the network, a restart, a failover, a deadlock, a lack of resources
	Denied                // a wrong password or a missing privilege
	Missing               // no such database, table, column or other object
	BadRow                // a value violates its type, NOT NULL or a CHECK
	Conflict              // a row is refused because of other rows or the catalog: a key, a missing partition, a trigger
	Refused               // any other statement or setting that the server rejects
)

// settingError is a mistake in a Config.
type settingError struct{ error }

// Classify returns the class of an error of either driver. Unknown errors are Passing.
func Classify(err error) Class {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		// PgBouncer reports nearly every error as a violation of the protocol.
		if e.Code == "08P01" && strings.HasPrefix(e.Message, "unsupported startup parameter") {
			return Refused
		}
		class := classifyPostgres(e.Code)
		// A trigger can raise any code. A missing partition is a violated CHECK without a name.
		raised := e.Routine == "exec_stmt_raise" && (class == BadRow || class == Refused)
		if raised || (e.Code == "23514" && e.ConstraintName == "") {
			return Conflict
		}
		return class
	}
	if e, ok := errors.AsType[*mysqlconn.Error](err); ok {
		return classifyMySQL(e)
	}
	_, setting := errors.AsType[settingError](err)
	if setting || isUntrusted(err) || errors.Is(err, mysqlconn.ErrUnsupported) || errors.Is(err, confine.ErrAddress) {
		return Refused
	}
	return Passing
}

// isUntrusted reports whether the server's certificate was refused. In the mode verify-ca, the error is one of x509.
func isUntrusted(err error) bool {
	_, refused := errors.AsType[*tls.CertificateVerificationError](err)
	_, unknownIssuer := errors.AsType[x509.UnknownAuthorityError](err)
	_, otherHost := errors.AsType[x509.HostnameError](err)
	_, invalid := errors.AsType[x509.CertificateInvalidError](err)
	_, noRoots := errors.AsType[x509.SystemRootsError](err)
	return refused || unknownIssuer || otherHost || invalid || noRoots
}

// ViolatesKey reports whether a row was refused by a foreign key, a unique index or an exclusion constraint. Other
// conflicts, such as a missing partition or the error of a trigger, may meet every row.
func ViolatesKey(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code == "23001" || e.Code == "23503" || e.Code == "23505" || e.Code == "23P01"
	}
	e, ok := errors.AsType[*mysqlconn.Error](err)
	return ok && classifyMySQL(e) == Conflict && e.State == "23000"
}

// ClosedByPeer reports whether err is one with which a server, a pooler or a proxy ends an idle connection.
func ClosedByPeer(err error) bool {
	if e, ok := errors.AsType[*pgconn.PgError](err); ok {
		return e.Code == "57P05" || (e.Code == "08P01" && e.Message == "client_idle_timeout")
	}
	if e, ok := errors.AsType[*mysqlconn.Error](err); ok {
		const interactionTimeout = 4031
		return e.Code == interactionTimeout
	}
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.EPIPE) ||
		errors.Is(err, posix.ECONNRESET) || errors.Is(err, posix.ECONNABORTED)
}

func classifyPostgres(state string) Class {
	switch state {
	case "42501":
		return Denied
	case "3D000", "3F000", "42P01", "42703", "42704":
		return Missing
	case "23502", "23514", "54000": // the last is a value too large for an index
		return BadRow
	case "21000", "2200H", "P0001": // an upsert with equal keys; an exhausted sequence; RAISE in a trigger
		return Conflict
	case "55000": // such as a wrong wal_level or an invalidated slot
		return Refused
	}
	switch state[:min(len(state), 2)] {
	case "28":
		return Denied
	case "22", "44":
		return BadRow
	case "23":
		return Conflict
	case "08", "25", "40", "53", "55", "57", "58", "72", "XX":
		return Passing
	}
	return Refused
}

func classifyMySQL(e *mysqlconn.Error) Class {
	switch e.Code {
	case 1044, 1045, 1130, 1142, 1143, 1227, 1698, 1820, 1862, 3118, 3159, 4151:
		return Denied
	case 1049, 1054, 1146:
		return Missing
	case 1048, 1265, 1300, 1364, 1366, 1369, 1416, 3819, 3854, 3988, 4025, 4078: // data errors with another SQLSTATE
		return BadRow
	case 1526, 1643, 1644: // a missing partition; SIGNAL in a trigger
		return Conflict
	case 1203, 1226, 1461: // limits on connections and statements
		return Passing
	case 1236, 1193, 1210, 1267, 1288, 1295, 1298, 1347, 1471, 3105: // an unreadable binlog position; mistakes with a general SQLSTATE
		return Refused
	}
	switch e.State[:min(len(e.State), 2)] {
	case "22", "44":
		return BadRow
	case "23", "45":
		return Conflict
	case "0A", "21", "3D", "42":
		return Refused
	}
	return Passing
}

// Explain returns an error that names the server and the cause and holds no password. It is
// connect.Fatal unless its class is Passing, and it wraps err. Nil, cancellation, and an error
// that is already explained or fatal are returned as they are.
func (c *Config) Explain(err error) error {
	if _, done := errors.AsType[*explained](err); done || err == nil || errors.Is(err, context.Canceled) || connect.IsFatal(err) {
		return err
	}
	server := fmt.Sprintf("%v at %s", c.Dialect, strings.Join(c.Addrs, ","))
	class := Classify(err)
	text := strings.Join(strings.Fields(err.Error()), " ")
	pg, fromPostgres := errors.AsType[*pgconn.PgError](err)
	_, fromMySQL := errors.AsType[*mysqlconn.Error](err)
	// pgconn reports each attempt, with and without TLS. One cause is enough.
	if login, ok := errors.AsType[*pgconn.ConnectError](err); ok && fromPostgres {
		text = strings.Replace(err.Error(), login.Error(), pg.Error(), 1)
	} else if dial, found := errors.AsType[*net.OpError](err); ok && found && dial.Op == "dial" && class == Passing {
		text = strings.Replace(err.Error(), login.Error(), dial.Error(), 1)
	}
	switch {
	case class == Denied:
		text = fmt.Sprintf("%s denied access to user %q; check the user, the password and the privileges: %s", server, c.User, text)
	case class == Passing && !fromPostgres && !fromMySQL:
		text = fmt.Sprintf("the connection to %s failed: %s", server, text)
	default:
		text = server + ": " + text
	}
	var passwords []string
	for _, secret := range []string{c.Password, c.TLS.KeyPassword, c.TLS.RootPassword} {
		// A password that equals a name which the message shows anyway would be revealed by hiding it.
		if secret != c.User && secret != c.Database && secret != "password" {
			passwords = append(passwords, secret)
		}
	}
	err = (&explained{text: secrets.HideIn(text, passwords), cause: err})
	if class != Passing {
		return connect.Fatal(err)
	}
	return err
}

type explained struct {
	text  string
	cause error
}

func (e *explained) Error() string { return e.text }
func (e *explained) Unwrap() error { return e.cause }
