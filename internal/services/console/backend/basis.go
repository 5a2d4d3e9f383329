package backend

import (
	"crypto/sha256"
	"encoding/hex"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"

	"barnabas/internal/httpd"
)

// Basis identifies the state that a page shows. The page sends it back in If-Match with a change.
type Basis string

// BasisOf returns the basis of a state, which must be plain data. It should hold what the user
// decides by, and nothing that moves by itself without affecting the decision.
func BasisOf(state any) Basis {
	encoded, err := json.Marshal(state)
	if err != nil {
		panic(fmt.Sprintf("BUG: the basis of a %T: %v", state, err))
	}
	sum := sha256.Sum256(encoded)
	return Basis(hex.EncodeToString(sum[:16]))
}

// Require refuses a change whose basis is not the current one, which must not come from a cache.
// subject begins the message, as in "The configuration of orders". A request without If-Match has no condition.
func (r *Request) Require(current Basis, subject string) error {
	seen := strings.Trim(r.Header.Get("If-Match"), `"`)
	if seen == "" || Basis(seen) == current {
		return nil
	}
	return httpd.Errorf(http.StatusPreconditionFailed, "%s has changed since this page showed it, so nothing was done.", subject)
}
