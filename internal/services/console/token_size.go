package console

import (
	"context"
	"strings"

	"barnabas/internal/httpd"
)

// The limits of Barnabas brokers. Tokens that list a user's groups reach them.
const (
	// defaultTokenBytes is the default limit of a SASL request, less room for its header.
	defaultTokenBytes = 16<<10 - 256
	// maxTokenBytes holds whatever sasl.server.max.receive.size is.
	maxTokenBytes = 64 << 10
)

// tokenBytes returns the size of the user's access token, or 0 if there is none.
func (i identity) tokenBytes(ctx context.Context) int {
	if i.grant != nil {
		token, _ := i.grant.Token(ctx) // empty after an error
		return len(token)
	}
	if token, ok := strings.CutPrefix(i.Authorization, "Bearer "); ok {
		return len(token)
	}
	return 0
}

// explainLargeToken returns nil unless the size of a token may be why a login has failed. A broker closes
// the connection on a request that is too large, so to the client it looks like one that is down.
func explainLargeToken(size int, failure error) error {
	switch {
	case size > maxTokenBytes:
		return httpd.Errorf(401, "The access token has %d bytes, and Barnabas brokers accept at most %d. Make the provider leave out large claims, such as groups. "+
			"The login ended with: %v", size, maxTokenBytes, failure)
	case size > defaultTokenBytes && httpd.HasStatus(failure, 503):
		return httpd.Errorf(503, "The access token has %d bytes, which may exceed the brokers' sasl.server.max.receive.size (16 KiB in Barnabas unless it is set). "+
			"Raise that, or make the provider leave out large claims, such as groups. The login ended with: %v", size, failure)
	}
	return nil
}
