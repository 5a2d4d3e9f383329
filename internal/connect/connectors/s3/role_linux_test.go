package s3

import (
	"strings"
	"testing"

	"barnabas/internal/objectstore/s3test"
)

func TestObjectsAreWrittenAsTheAssumedRole(t *testing.T) {
	const role = "arn:aws:iam::123456789012:role/writer"
	s3test.WithAWS(t, func(aws *s3test.AWS) {
		for signer, keys := range map[string][]string{
			"own":            {"aws.access.key.id=own"},
			s3test.AccessKey: {"aws.access.key.id=", "aws.secret.access.key="}, // the instance's role
		} {
			w := newWorld(t, append(keys, providerKey+"="+roleProvider, rolePrefix+"arn="+role, rolePrefix+"session.name=sink",
				rolePrefix+"external.id=id7")...).open()
			w.put(numbers(0, 3)...)
			w.stop()
			w.expect("partition=0/t+0+0000000000.json 0 1 2")
			for key, object := range w.server.Objects() {
				if token := object.Header.Get("X-Amz-Security-Token"); token != role {
					t.Errorf("%s was written as %q", key, token)
				}
			}
			assumed := aws.Assumed()
			last := assumed[len(assumed)-1]
			if last.Get("RoleSessionName") != "sink" || last.Get("ExternalId") != "id7" || !strings.Contains(last.Get("Authorization"), "Credential="+signer+"/") {
				t.Errorf("STS received %v", last)
			}
		}
	})
}
