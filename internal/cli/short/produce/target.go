package produce

import (
	"cmp"
	"errors"
	"fmt"
	"sync"
	"time"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/adminops"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/topicfit"
)

// target is the topic that the records go to. Lines may come from a topic of another shape, and other programs may
// write to this one in another way (invariant 3).
type target struct {
	*placement
	// config reads the topic's configuration at its first call.
	config                     func() topicfit.Config
	keyEncoding, valueEncoding encodingCheck
	allowsExpired              bool
}

// findTarget also keeps a mistyped name from creating a topic.
func findTarget(c *short.Call, reader *recordline.Reader) (*target, error) {
	admin, err := c.Admin()
	if err != nil {
		return nil, err
	}
	topic := c.Args[0]
	described, err := admin.DescribeTopics(c.Context, topic)
	if errors.Is(err, client.ErrUnknownTopic) {
		return nil, tool.WithHint(short.NotFoundf("the topic %s does not exist", topic), "barnabas topic create %s creates it.", topic)
	} else if err != nil {
		return nil, err
	}
	recent, mayBeHeld := topicfit.ReadSample(c.Context, admin.Conn.Engine, topic)
	if mayBeHeld {
		c.WarnOfRestore(adminops.RestoringTopics(c.Context, admin.Admin, topic))
	}
	t := &target{placement: newPlacement(c, recent, len(described[topic].Partitions)), allowsExpired: c.Has("allow-expired")}
	t.config = sync.OnceValue(func() topicfit.Config { return topicfit.ReadConfig(c.Context, admin.Admin, topic) })
	t.keyEncoding, t.valueEncoding = newEncodingChecks(c, reader, recent)
	return t, nil
}

// check fails for a record whose encoding or timestamp does not suit the topic.
func (t *target) check(r client.ProducerRecord) error {
	return cmp.Or(t.keyEncoding.check(r.Key, r.Headers), t.valueEncoding.check(r.Value, r.Headers), t.checkAge(r.Timestamp))
}

// checkAge refuses a timestamp that retention has passed, as in an export from last month.
func (t *target) checkAge(timestamp time.Time) error {
	if timestamp.IsZero() || t.allowsExpired || !t.config().Expires(timestamp, time.Now()) {
		return nil
	}
	return tool.WithHint(fmt.Errorf("its timestamp, %s, is older than the topic's retention.ms of %s, so it may be deleted within minutes",
		timestamp.UTC().Format(time.RFC3339), t.config()["retention.ms"]),
		"Raise retention.ms, or add --now to give the records the current time. --allow-expired writes them as they are.")
}
