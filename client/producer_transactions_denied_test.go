package client_test

import (
	"testing"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/client"
	"barnabas/internal/base/testwait"
	"barnabas/internal/testnode"
)

func TestInitTransactionsDoesNotRetryARefusedCoordinatorLookup(t *testing.T) {
	node := testnode.Start(t)
	for code, fatal := range map[*kerr.Error]bool{kerr.TransactionalIDAuthorizationFailed: true, kerr.ClusterAuthorizationFailed: true,
		kerr.UnsupportedVersion: true, kerr.SaslAuthenticationFailed: false, kerr.InvalidRequest: false} {
		tap := newTap(t, node)
		tap.handle(kmsg.FindCoordinator, altering(func(r *kmsg.FindCoordinatorResponse) {
			for i := range r.Coordinators {
				r.Coordinators[i].ErrorCode = code.Code
			}
		}))
		err := tap.producer("transactional.id", "denied").InitTransactions(testwait.Context(t))
		failsWith(t, err, code)
		if client.IsRetriable(err) || client.IsFatal(err) != fatal {
			t.Errorf("%v: retriable %v, fatal %v", err, client.IsRetriable(err), client.IsFatal(err))
		}
	}
}
