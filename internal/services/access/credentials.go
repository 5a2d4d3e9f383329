package access

import (
	"encoding/base64"
	"net/http"
	"strings"

	"barnabas/internal/httpd"
)

const (
	// CodeNotAuthenticated is the error code for absent or rejected credentials, as in Confluent's services.
	CodeNotAuthenticated = 40101
	// maxAuthorizationBytes keeps a login within a broker's limit for a SASL message. A broker
	// closes the connection of a longer one, and the client would try again until the check times out.
	maxAuthorizationBytes = 15 << 10
	// maxUserBytes does the same for SCRAM, whose escapes can triple a name.
	maxUserBytes = 1 << 10
)

// Credentials are a user and a password, or a token without a user.
type Credentials struct{ User, Secret string }

// CredentialsOf decodes the Authorization header, which has many spellings for the same credentials.
func CredentialsOf(r *http.Request) (Credentials, error) {
	header := r.Header.Get("Authorization")
	if len(header) > maxAuthorizationBytes {
		return Credentials{}, httpd.Errorf(CodeNotAuthenticated, "The Authorization header is longer than %d bytes.", maxAuthorizationBytes)
	}
	if user, password, _ := r.BasicAuth(); isUsable(user) && isUsable(password) && len(user) <= maxUserBytes {
		return Credentials{User: user, Secret: password}, nil
	}
	if scheme, token, _ := strings.Cut(header, " "); strings.EqualFold(scheme, "Bearer") && isUsable(token) {
		return Credentials{Secret: strings.TrimSpace(token)}, nil
	}
	return Credentials{}, httpd.Errorf(CodeNotAuthenticated, "The request needs the credentials of a Kafka user: HTTP Basic or a Bearer token.")
}

// Usable reports whether credentials that did not come from CredentialsOf can be sent to a broker.
func (c Credentials) Usable() bool { return isUsable(c.Secret) && (c.User == "" || isUsable(c.User)) }

// Authorization returns that header, with which a service passes the credentials to another. It is empty for
// a name with a colon, which HTTP Basic would read as another user's.
func (c Credentials) Authorization() string {
	switch {
	case c.User == "":
		return "Bearer " + c.Secret
	case strings.Contains(c.User, ":"):
		return ""
	}
	return "Basic " + base64.StdEncoding.EncodeToString([]byte(c.User+":"+c.Secret))
}

// isUsable refuses control characters, because they separate the fields of PLAIN and OAUTHBEARER.
func isUsable(text string) bool {
	return text != "" && !strings.ContainsFunc(text, func(c rune) bool { return c < ' ' })
}
