package endpoint

import (
	"crypto/tls"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"

	"barnabas/internal/connect/confine"
)

// Class says what a failed statement means for its sender.
type Class int

const (
	// Transient failures may pass. An insert may have been stored. Unknown errors have this class.
	Transient Class = iota
	// Permanent failures need an operator, as a wrong password does.
	Permanent
	// BadValue means that a column cannot hold a value. Nothing was stored.
	BadValue
	// Refused means that the rows broke a rule or a limit of the table, which may itself be wrong. Nothing was stored.
	Refused
	// ViewFailed means that a materialized view has refused rows, which the table itself may have stored.
	ViewFailed
)

// maxMessage bounds what an error quotes of a response.
const maxMessage = 1500

// Error is a failed statement.
type Error struct {
	Class Class
	// Code is ClickHouse's error code, or zero.
	Code int
	text string
}

func (e *Error) Error() string { return e.text }

// ErrorClass implements secrets.Classified.
func (e *Error) ErrorClass() string {
	if e.Code == 0 {
		return "no response from ClickHouse itself"
	}
	return fmt.Sprint("ClickHouse error ", e.Code)
}

// ClassOf returns the class of an error of this package.
func ClassOf(err error) Class {
	if failure, ok := errors.AsType[*Error](err); ok {
		return failure.Class
	}
	return Transient
}

func (c *Client) transportError(err error) error {
	if _, ok := errors.AsType[*tls.CertificateVerificationError](err); ok {
		return &Error{Class: Permanent, text: fmt.Sprintf("the certificate of %s is not trusted; see sslrootcert in jdbcConnectionProperties: %v", c.url, err)}
	}
	if errors.Is(err, confine.ErrAddress) {
		return &Error{Class: Permanent, text: err.Error()}
	}
	if _, ok := errors.AsType[tls.RecordHeaderError](err); ok {
		return &Error{Class: Permanent, text: c.url + " does not use TLS; check port and ssl"}
	}
	return &Error{Class: Transient, text: fmt.Sprintf("ClickHouse at %s cannot be reached: %v", c.url, err)}
}

// responseError describes a response that is not a success. Header is the exception code, which old servers do not send.
func (c *Client) responseError(status int, header string, body []byte) error {
	message := strings.TrimSpace(string(body))
	code, _ := strconv.Atoi(header)
	if code == 0 {
		_, _ = fmt.Sscanf(message, "Code: %d", &code) // A proxy's response has none.
	}
	e := &Error{Code: code, Class: classOfCode(code, message)}
	message = strings.ToValidUTF8(message[:min(len(message), maxMessage)], "?")
	switch {
	case code == 0:
		e.Class = classOfStatus(status)
		e.text = fmt.Sprintf("the response of %s, with status %d, is not ClickHouse's; check hostname, port, ssl and any proxy: %s", c.url, status, message)
	case isLoginCode(code):
		e.text = fmt.Sprintf("ClickHouse at %s refuses the login of %q; check username and password: %s", c.url, c.config.User, message)
	default:
		e.text = "ClickHouse reports: " + message
	}
	return e
}

func classOfStatus(status int) Class {
	switch {
	case status == http.StatusRequestEntityTooLarge:
		return Refused
	case status == http.StatusOK, status == http.StatusRequestTimeout, status == http.StatusTooManyRequests, status >= 500:
		return Transient
	}
	return Permanent
}

// isLoginCode matches UNKNOWN_USER, WRONG_PASSWORD, REQUIRED_PASSWORD, IP_ADDRESS_NOT_ALLOWED and AUTHENTICATION_FAILED.
func isLoginCode(code int) bool { return (code >= 192 && code <= 195) || code == 516 }

func classOfCode(code int, message string) Class {
	class := Transient
	switch code {
	case 6, 25, 26, 27, 38, 41, 72, 130, 376, 441, 467, 563, 632, 675, 676, // text that cannot be parsed
		69, 117, 128, 131, 190, 321, 349, 407, 691: // out of range, incorrect, too large, null, or not in an enum
		class = BadValue
	case 32, 33, // a row that ends early
		36, 53, 70, 153, 395, 469: // an expression or a constraint of the table
		class = Refused
	case 252: // TOO_MANY_PARTS also stands for max_partitions_per_insert_block, which a smaller insert meets.
		if strings.Contains(message, "Too many partitions for single INSERT block") {
			class = Refused
		}
	case 16, 44, 47, 48, 50, 60, 62, 73, 81, 115, 452, 455, 497, 701: // names, types, syntax, settings and privileges
		return Permanent
	}
	switch {
	case isLoginCode(code), class == BadValue && strings.Contains(message, "(while reading header)"): // The table has other types.
		return Permanent
	case class != Transient && strings.Contains(message, "while pushing to view"):
		return ViewFailed
	}
	return class
}
