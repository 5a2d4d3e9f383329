package backend

import (
	"context"
	"errors"
	"fmt"
	"testing"

	"barnabas/client"
)

func TestATimeoutIsSaidOnce(t *testing.T) {
	late := context.DeadlineExceeded
	for err, want := range map[error]string{
		errors.Join(late, late):                                                    ".",
		fmt.Errorf("metadata: %w: %w", late, late):                                 " (metadata).",
		fmt.Errorf("listGroups: %w The last attempt: %w", client.ErrTimeout, late): " (listGroups).",
		fmt.Errorf("listGroups: %w The last attempt: refused", client.ErrTimeout):  " (listGroups: The last attempt: refused).",
	} {
		if got := HTTPError(err).Error(); got != "The cluster did not respond in time"+want {
			t.Errorf("%v: %s", err, got)
		}
	}
}
