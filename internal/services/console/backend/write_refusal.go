package backend

import (
	"errors"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/internal/httpd"
)

// WriteError is HTTPError for a record that was sent to a topic. It names the permission that is missing.
// A user who may write to no topic is refused a producer ID, with an error that names the cluster.
func WriteError(err error, topic string) error {
	if errors.Is(err, kerr.TopicAuthorizationFailed) || errors.Is(err, kerr.ClusterAuthorizationFailed) {
		return httpd.Errorf(403, "You need the permission Write on the topic %s.", topic)
	}
	return HTTPError(err)
}
