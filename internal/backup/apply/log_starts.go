package apply

import (
	"context"

	"barnabas/client"
)

// LogStarts deletes the records below some offsets. It sends no request if there are none.
func LogStarts(ctx context.Context, admin *client.Admin, starts map[client.TopicPartition]int64) error {
	if len(starts) == 0 {
		return nil
	}
	_, err := admin.DeleteRecords(ctx, starts)
	return err
}
