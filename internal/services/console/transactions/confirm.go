package transactions

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"

	"github.com/twmb/franz-go/pkg/kerr"

	"barnabas/client"
	"barnabas/internal/base/sorting"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/httpd"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/backend"
)

// suspects are open transactions that no coordinator has listed.
type suspects struct {
	producers []client.ProducerState
	// doubt says why they may be live all the same. If it is nil, they hang.
	doubt error
}

// findSuspects returns those of the open transactions that no coordinator lists. That a list lacks a
// transaction proves nothing by itself: brokers silently omit the ids that the user may not describe,
// and those whose coordinator is down or moving. A transaction may also just have ended.
func findSuspects(r *backend.Request, open []client.ProducerState) (suspects, error) {
	if len(open) == 0 {
		return suspects{}, nil
	}
	before, beforeErr := coordinatorEpochs(r)
	unlisted, err := adminops.UnknownToCoordinators(r.Context(), r.Admin, open)
	if err != nil || len(unlisted) == 0 {
		return suspects{}, err
	}
	after, afterErr := coordinatorEpochs(r)
	var doubt error
	switch {
	case beforeErr != nil || afterErr != nil:
		doubt = cmp.Or(beforeErr, afterErr)
	case !slices.Equal(before, after):
		doubt = httpd.Errorf(503, "A transaction coordinator has just moved. Try again.")
	case len(after) > 0:
		doubt = checkSeesAllIDs(r.Context(), r.Admin)
	}
	unlisted, err = stillOpen(r, unlisted)
	return suspects{producers: unlisted, doubt: doubt}, err
}

// coordinatorEpochs returns the leader epoch of each partition of the coordinators' topic, and none if
// no producer has had a transactional id yet. It fails unless each has a leader.
func coordinatorEpochs(r *backend.Request) ([]int32, error) {
	topic, err := r.Topic(r.Context(), kafka.TransactionStateTopic)
	if refusal, ok := errors.AsType[*httpd.Error](err); ok && refusal.Status() == 404 {
		return nil, nil
	}
	if errors.Is(err, client.ErrTopicAuthorization) {
		return nil, httpd.Errorf(403, "Checking that all coordinators are up needs Describe on the topic %s.", kafka.TransactionStateTopic)
	}
	if err != nil {
		return nil, err
	}
	epochs := make([]int32, len(topic.Partitions))
	for _, p := range topic.Partitions {
		if p.Leader < 0 || int(p.Partition) >= len(epochs) {
			return nil, httpd.Errorf(503, "A transaction coordinator is down: %s-%d has no leader.", kafka.TransactionStateTopic, p.Partition)
		}
		epochs[p.Partition] = p.LeaderEpoch
	}
	return epochs, nil
}

// checkSeesAllIDs fails unless the user may describe every transactional id. The permission for an id depends
// only on the ACL patterns that match it. So it describes one id for each pattern and one for none, and
// lets the brokers decide, which know the user's principal, its host and the super users.
func checkSeesAllIDs(ctx context.Context, admin *client.Admin) error {
	acls, err := admin.DescribeACLs(ctx, client.ACLFilter{ResourceType: "TRANSACTIONAL_ID"})
	switch {
	case errors.Is(err, kerr.SecurityDisabled):
		return nil
	case errors.Is(err, client.ErrClusterAuthorization):
		return httpd.Errorf(403, "Checking that you see all transactional ids needs Describe on the cluster.")
	case err != nil:
		return fmt.Errorf("listing the ACLs of transactional ids: %w", err)
	}
	unused := "~" + rand.Text()
	ids := []string{unused}
	for _, acl := range acls {
		if acl.PatternType == "PREFIXED" {
			ids = append(ids, acl.ResourceName+unused)
		} else {
			ids = append(ids, acl.ResourceName)
		}
	}
	sorting.Sort(ids)
	_, err = admin.DescribeTransactions(ctx, slices.Compact(ids)...)
	if errors.Is(err, kerr.TransactionalIDAuthorizationFailed) {
		return httpd.Errorf(403, "You lack Describe on some transactional ids, and a live transaction of such an id looks like a hanging one.")
	}
	return adminops.ErrorOtherThan(err, kerr.TransactionalIDNotFound)
}

// stillOpen returns the current state of those transactions that have not ended.
func stillOpen(r *backend.Request, open []client.ProducerState) ([]client.ProducerState, error) {
	type identity struct {
		partition       client.TopicPartition
		producer, start int64
	}
	identityOf := func(p client.ProducerState) identity {
		return identity{partition: p.TopicPartition, producer: p.ProducerID, start: p.TransactionStart}
	}
	before := map[identity]bool{}
	partitions := map[client.TopicPartition]bool{}
	for _, p := range open {
		before[identityOf(p)] = true
		partitions[p.TopicPartition] = true
	}
	now, err := r.Admin.DescribeProducers(r.Context(), adminops.SortedPartitions(partitions)...)
	return slices.DeleteFunc(now, func(p client.ProducerState) bool { return !before[identityOf(p)] }), err
}
