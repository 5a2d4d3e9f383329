package backend

import "slices"

// maxUnknown bounds the list of one response.
const maxUnknown = 20

// Unknown is a part of a response that could not be read.
type Unknown struct {
	// What completes "Could not read", as in "the end of 3 partitions".
	What   string `json:"what"`
	Reason string `json:"reason"`
}

// Partial is embedded in each response that can lack a part. The page then lists what is missing.
// A value that depends on such a part is null or marked as a lower bound, and never zero or empty.
type Partial struct {
	Unknown []Unknown `json:"unknown,omitempty"`
}

// Lacks records that a part could not be read.
func (p *Partial) Lacks(what string, cause error) {
	part := Unknown{What: what, Reason: HTTPError(cause).Error()}
	if len(p.Unknown) < maxUnknown && !slices.Contains(p.Unknown, part) {
		p.Unknown = append(p.Unknown, part)
	}
}
