package s3store_test

import (
	"os"
	"testing"

	"barnabas/internal/objectstore"
	"barnabas/internal/objectstore/s3test"
)

func TestOnlyWithAWSEnablesTheDefaultChain(t *testing.T) {
	initial := os.Getenv("AWS_PROFILE")
	s3test.WithAWS(t, func(aws *s3test.AWS) {
		t.Setenv("AWS_PROFILE", initial)
		server := s3test.Start(t)
		withRole := server.Config()
		withRole.Role.ARN = writerRole
		for _, c := range []objectstore.S3Config{withoutKeys(server), withRole} {
			if err := open(t, c).Put(t.Context(), "k", nil, options{}); err == nil || len(aws.Assumed()) > 0 {
				t.Errorf("got %v after %d requests to STS", err, len(aws.Assumed()))
			}
		}
	})
}
