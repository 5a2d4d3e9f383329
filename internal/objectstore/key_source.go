package objectstore

import "context"

// Keys are the credentials that sign a request.
type Keys struct{ AccessKey, SecretKey, SessionToken string }

// KeySource provides temporary keys that its owner renews, such as those from a table catalog. Several
// goroutines may call it at once.
type KeySource interface {
	// Keys is called for every request, also within an Upload. It may block to renew the keys.
	Keys(ctx context.Context) (Keys, error)
	// Invalidate reports that S3 has refused the keys. The request is then repeated once.
	Invalidate()
}
