package s3store

import (
	"errors"

	"barnabas/internal/objectstore"
)

var errKeysExpired = errors.New("the credentials have expired")

// needsRenewal reports whether err is a refusal of the keys of the source. Some servers report
// expired keys as unknown ones, so every denial counts. A nil source has nothing to renew.
func needsRenewal(source objectstore.KeySource, err error) bool {
	return source != nil && (errors.Is(err, objectstore.ErrDenied) || errors.Is(err, errKeysExpired))
}

// withKeyRenewal calls send, and once more if the keys of the source were refused.
func withKeyRenewal(source objectstore.KeySource, send func() error) error {
	err := send()
	if !needsRenewal(source, err) {
		return err
	}
	source.Invalidate()
	return send()
}
