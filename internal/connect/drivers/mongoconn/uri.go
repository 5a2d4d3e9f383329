package mongoconn

import (
	"errors"
	"fmt"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"go.mongodb.org/mongo-driver/v2/x/mongo/driver/connstring"
)

// URI is a parsed connection string.
type URI struct {
	// Scheme is "mongodb" or "mongodb+srv".
	Scheme string
	// Hosts are as they were written.
	Hosts []string
	// Warnings has a line for each option that has no effect. Connect logs them.
	Warnings []string

	login    string // with its final @, still escaped
	database string
	options  []option // those that the Go driver is given
	tls      TLS
	timeout  time.Duration
	secrets  []string
}

var errUnescapedLogin = errors.New("the characters : / ? # [ ] @ % in a user name or password must be percent-encoded")

// An option has a name in lower case and a value that is not escaped.
type option struct{ name, value string }

// ParseURI checks a connection string without any I/O. Its errors quote no part of the string
// but the names of known options.
func ParseURI(text string) (*URI, error) {
	scheme, rest, _ := strings.Cut(text, "://")
	if scheme != "mongodb" && scheme != "mongodb+srv" {
		return nil, errors.New("a connection string begins with mongodb:// or mongodb+srv://")
	}
	u := &URI{Scheme: scheme}
	rest, query, _ := strings.Cut(rest, "?")
	authority, database, _ := strings.Cut(rest, "/")
	at := strings.LastIndexByte(authority, '@')
	if strings.Contains(database, "@") {
		return nil, errUnescapedLogin
	}
	u.login = authority[:at+1]
	u.database, _, _ = strings.Cut(database, ".") // the Java driver allows a collection after it
	u.Hosts = strings.Split(authority[at+1:], ",")
	if slices.Contains(u.Hosts, "") {
		return nil, errors.New("a host name is empty")
	}
	if scheme == "mongodb+srv" && (len(u.Hosts) > 1 || strings.Contains(u.Hosts[0], ":")) {
		return nil, errors.New("mongodb+srv:// takes one host name without a port")
	}
	if _, password, found := strings.Cut(strings.TrimSuffix(u.login, "@"), ":"); found {
		plain, _ := url.PathUnescape(password) // the driver reports a wrong escape below
		u.secrets = append(u.secrets, password, plain)
	}
	for _, pair := range strings.FieldsFunc(query, func(r rune) bool { return r == '&' || r == ';' }) {
		name, escaped, found := strings.Cut(pair, "=")
		if strings.Contains(name, "@") {
			return nil, errUnescapedLogin
		}
		value, err := url.QueryUnescape(escaped)
		if !found || err != nil {
			return nil, errors.New("an option is NAME=VALUE, and the value is percent-encoded")
		}
		if err := u.addOption(name, value); err != nil {
			return nil, err
		}
	}
	return u, u.check()
}

// Option returns the last value of an option that the Go driver knows, such as "w" or "replicaSet", or "".
func (u *URI) Option(name string) string {
	for _, o := range slices.Backward(u.options) {
		if strings.EqualFold(o.name, name) {
			return o.value
		}
	}
	return ""
}

// check has the driver parse the string, as one without SRV records so that nothing is looked up.
func (u *URI) check() error {
	offline := *u
	if u.Scheme == "mongodb+srv" {
		offline.Scheme = "mongodb"
		offline.options = slices.DeleteFunc(slices.Clone(u.options), func(o option) bool { return strings.HasPrefix(o.name, "srv") })
	}
	if _, err := connstring.ParseAndValidate(offline.driverText()); err != nil {
		return hide(err, u.secrets)
	}
	switch strings.ToLower(u.Option("readPreference")) {
	case "", "primary", "primarypreferred", "secondary", "secondarypreferred", "nearest":
		return nil
	}
	return errors.New("readPreference must be primary, primaryPreferred, secondary, secondaryPreferred or nearest")
}

// driverText returns the connection string for the Go driver.
func (u *URI) driverText() string {
	pairs := make([]string, len(u.options))
	for i, o := range u.options {
		pairs[i] = o.name + "=" + url.QueryEscape(o.value)
	}
	text := u.Scheme + "://" + u.login + strings.Join(u.Hosts, ",") + "/" + u.database
	if len(pairs) > 0 {
		text += "?" + strings.Join(pairs, "&")
	}
	return text
}

func (u *URI) addOption(name, value string) error {
	lower := strings.ToLower(name)
	if value == "" && lower != "readpreferencetags" {
		u.warn(name, "it has no value")
		return nil
	}
	switch lower {
	case "appname", "authsource", "compressors", "connect", "connecttimeoutms", "heartbeatfrequencyms", "localthresholdms", "maxconnecting",
		"maxidletimems", "maxpoolsize", "minpoolsize", "readconcernlevel", "readpreference", "readpreferencetags", "replicaset",
		"servermonitoringmode", "srvmaxhosts", "srvservicename", "w", "zlibcompressionlevel", "zstdcompressionlevel":
		u.pass(lower, value)
	case "serverselectiontimeoutms", "maxstalenessseconds":
		if value != "-1" { // Java's "no limit"; the worker repeats a selection that has timed out
			u.pass(lower, value)
		}
	case "directconnection", "journal", "loadbalanced", "retryreads", "retrywrites", "ssl", "tls",
		"safe", "tlsinsecure", "tlsallowinvalidhostnames", "sslinvalidhostnameallowed":
		return u.addSwitch(name, value)
	case "sockettimeoutms", "timeoutms":
		ms, err := strconv.ParseUint(value, 10, 31)
		if err != nil {
			return fmt.Errorf("%s must be a number of milliseconds", name)
		}
		u.timeout = max(u.timeout, time.Duration(ms)*time.Millisecond)
	case "authmechanism":
		return u.addMechanism(strings.ToUpper(value))
	case "authmechanismproperties":
		if _, token, found := strings.Cut(value, "AWS_SESSION_TOKEN:"); found {
			u.secrets = append(u.secrets, strings.SplitN(token, ",", 2)[0])
		}
		u.pass(lower, value)
	case "tlscafile":
		u.tls.TrustStore = value
	case "tlscertificatekeyfile":
		u.tls.KeyStore = value
	case "tlscertificatekeyfilepassword":
		u.tls.KeyStorePassword = value
		u.secrets = append(u.secrets, value)
	case "proxyhost", "proxyport", "proxyusername", "proxypassword":
		return fmt.Errorf("%s is not supported: the connection would bypass the SOCKS proxy", name)
	case "tlsallowinvalidcertificates":
		u.warn(name, "certificates are always verified, as by the Java driver; set a trust store")
	case "wtimeoutms", "wtimeout":
		u.warn(name, "socketTimeoutMS limits the whole operation")
	case "uuidrepresentation":
		u.warn(name, "binary values keep their bytes and their subtype")
	case "maxlifetimems", "waitqueuetimeoutms", "waitqueuemultiple", "streamtype":
		u.warn(name, "it tunes the connection pool of the Java driver")
	default:
		if strings.Contains(value, "@") { // The option is the rest of a password that has a question mark.
			return errUnescapedLogin
		}
		u.warn(name, "it is unknown")
	}
	return nil
}

// addSwitch adds an option that is true or false, in any spelling of the Java driver.
func (u *URI) addSwitch(name, value string) error {
	var on bool
	switch strings.ToLower(strings.TrimSpace(value)) {
	case "true", "1", "yes", "y", "t":
		on = true
	case "false", "0", "no", "n", "f", "-1":
	default:
		return fmt.Errorf("%s must be true or false", name)
	}
	switch lower := strings.ToLower(name); lower {
	case "tlsinsecure", "tlsallowinvalidhostnames", "sslinvalidhostnameallowed":
		// The Java driver's tlsInsecure still verifies the issuer. That of the Go driver would not.
		u.tls.AnyHostname = on
	case "safe":
		if !on {
			u.warn(name, "writes are acknowledged unless w is 0")
		}
	default:
		u.pass(lower, strconv.FormatBool(on))
	}
	return nil
}

func (u *URI) addMechanism(mechanism string) error {
	switch mechanism {
	case "GSSAPI":
		return errors.New("authMechanism=GSSAPI is not supported; use SCRAM, PLAIN or MONGODB-X509")
	case "DEFAULT", "MONGODB-CR":
		u.warn("authMechanism", "the mechanism is negotiated with the server")
	default:
		u.pass("authmechanism", mechanism)
	}
	return nil
}

func (u *URI) pass(name, value string) {
	u.options = append(u.options, option{name: name, value: value})
}

func (u *URI) warn(name, reason string) {
	u.Warnings = append(u.Warnings, fmt.Sprintf("the option %q of the connection string has no effect: %s", name, reason))
}
