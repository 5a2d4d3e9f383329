package audit

import "barnabas/internal/security/auditline"

// The values of a line's field "event".
const (
	kindLogin    = "login"
	kindRevoked  = "revoked"
	kindDenial   = "denial"
	kindChange   = auditline.Change
	kindRepeated = "repeated"
	kindDropped  = "dropped"
)

const maxText = auditline.MaxText

// details are the parameters of a change.
type details map[string]any

type (
	// Client is who caused an event.
	Client = auditline.Client
	event  = auditline.Event
)
