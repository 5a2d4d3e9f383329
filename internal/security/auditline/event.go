// Package auditline is the format of the audit log: one JSON object a line. Nodes write such lines to
// their audit file, and HTTP services to their own log. docs/security/audit.md describes the fields.
//
// The package does not know what is secret. Its callers put no secret and no content of a record into an event.
//
// Files:
//
//	event.go    the fields of a line
//	handler.go  lines in a service's log
package auditline

import (
	"encoding/json"
	"net/netip"
	"time"

	"barnabas/internal/base/phrase"
)

// Change is the kind of the event that ends an administrative request.
const Change = "change"

// MaxText is how many bytes are kept of a text that a client chooses.
const MaxText = 1024

// Client is who caused an event. Fields that are not known stay empty.
type Client struct {
	Principal string `json:"principal,omitempty"`
	// OnBehalfOf is the principal for which a service has sent an HTTP request.
	OnBehalfOf string     `json:"on_behalf_of,omitempty"`
	Address    netip.Addr `json:"address,omitzero"`
	Listener   string     `json:"listener,omitempty"`
	ClientID   string     `json:"client_id,omitempty"`
	// Token is set if the client logged in with a delegation token.
	Token bool `json:"delegation_token,omitempty"`
	// Forwarded is set if another broker or Connect worker received the request first.
	Forwarded bool `json:"forwarded,omitempty"`
}

// Event is a line without its time and its writer.
type Event struct {
	Kind string `json:"event"`
	// Of is the kind of the events that a line of the kind "repeated" or "dropped" counts.
	Of    string `json:"of,omitempty"`
	Count int64  `json:"count,omitempty"`
	Client
	Mechanism string `json:"mechanism,omitempty"`
	Request   string `json:"request,omitempty"`
	Operation string `json:"operation,omitempty"`
	Resource  string `json:"resource,omitempty"`
	// Details are the parameters of a change: texts, numbers, and lists and maps of those.
	Details map[string]any `json:"details,omitempty"`
	Error   string         `json:"error,omitempty"`
}

// Encode returns the event as a JSON object, with the client's texts shortened.
func (e Event) Encode() ([]byte, error) {
	e.Principal = phrase.Shorten(e.Principal, MaxText)
	e.OnBehalfOf = phrase.Shorten(e.OnBehalfOf, MaxText)
	e.Address = e.Address.Unmap()
	e.ClientID = phrase.Shorten(e.ClientID, MaxText)
	e.Resource = phrase.Shorten(e.Resource, MaxText)
	e.Error = phrase.Shorten(e.Error, MaxText)
	return json.Marshal(e)
}

// Append appends an encoded event as a line, with the time and the writer in front of its fields.
// The writer is a member of a JSON object, such as "node":1.
func Append(dst []byte, at time.Time, writer string, object []byte) []byte {
	dst = append(dst, `{"time":"`...)
	dst = at.UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	dst = append(dst, `",`...)
	dst = append(dst, writer...)
	dst = append(dst, ',')
	dst = append(dst, object[1:]...)
	return append(dst, '\n')
}
