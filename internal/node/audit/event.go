package audit

import (
	"encoding/json"
	"net/netip"
	"time"

	"barnabas/internal/base/phrase"
)

// The values of a line's field "event".
const (
	kindLogin    = "login"
	kindDenial   = "denial"
	kindChange   = "change"
	kindRepeated = "repeated"
	kindDropped  = "dropped"
)

// maxText is how many bytes are kept of a text that a client chooses.
const maxText = 1024

// Client is who caused an event. Fields that are not known stay empty.
type Client struct {
	Principal string     `json:"principal,omitempty"`
	Address   netip.Addr `json:"address,omitzero"`
	Listener  string     `json:"listener,omitempty"`
	ClientID  string     `json:"client_id,omitempty"`
	// Token is set if the client logged in with a delegation token.
	Token bool `json:"delegation_token,omitempty"`
	// Forwarded is set on a controller if a broker received the request.
	Forwarded bool `json:"forwarded,omitempty"`
}

// details are the parameters of a change. Their values are texts, numbers, and lists and maps of those.
type details map[string]any

// event is a line without its time and node.
type event struct {
	Kind string `json:"event"`
	// Of is the kind of the events that a line of the kind "repeated" or "dropped" counts.
	Of    string `json:"of,omitempty"`
	Count int64  `json:"count,omitempty"`
	Client
	Mechanism string  `json:"mechanism,omitempty"`
	Request   string  `json:"request,omitempty"`
	Operation string  `json:"operation,omitempty"`
	Resource  string  `json:"resource,omitempty"`
	Details   details `json:"details,omitempty"`
	Error     string  `json:"error,omitempty"`
}

// encode returns the event as a JSON object, with the client's texts shortened.
func (e event) encode() ([]byte, error) {
	e.Principal = phrase.Shorten(e.Principal, maxText)
	e.Address = e.Address.Unmap()
	e.ClientID = phrase.Shorten(e.ClientID, maxText)
	e.Resource = phrase.Shorten(e.Resource, maxText)
	e.Error = phrase.Shorten(e.Error, maxText)
	return json.Marshal(e)
}

// appendLine appends an encoded event as a line, with the time and the node in front of its fields.
func appendLine(dst []byte, at time.Time, node string, object []byte) []byte {
	dst = append(dst, `{"time":"`...)
	dst = at.UTC().AppendFormat(dst, "2006-01-02T15:04:05.000Z")
	dst = append(dst, `","node":`...)
	dst = append(dst, node...)
	dst = append(dst, ',')
	dst = append(dst, object[1:]...)
	return append(dst, '\n')
}
