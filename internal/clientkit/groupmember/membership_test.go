package groupmember

import (
	"testing"

	"barnabas/client"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

// A member can consider its session expired before the coordinator does, so it cannot leave this
// check to the coordinator.
func TestAMemberWithoutAGenerationCommitsNothingThatTheCoordinatorWouldAccept(t *testing.T) {
	t.Parallel()
	addr := testnode.Start(t, kafkatest.Topic("orders", 1)).Addr()
	owner, first := alone(t, config(addr))
	check(t, owner.Commit(t.Context(), first.Generation, at(1)))
	outside := start(t, config(addr))
	wantError(t, outside.Commit(t.Context(), first.Generation, at(2)), client.ErrCommitFailed)
	wantCommitted(t, addr, 1)
}
