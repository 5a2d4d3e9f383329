package backend

import (
	"errors"
	"fmt"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/base/phrase"
)

// LacksCoordinators records the partitions of a coordinators' topic that have no leader, and reports whether
// there are any. No broker lists what they store, and none reports an error for that. what is such as "groups".
func (p *Partial) LacksCoordinators(metadata *kmsg.MetadataResponse, topic, what string) bool {
	leaderless := 0
	for _, t := range metadata.Topics {
		for _, partition := range t.Partitions {
			if *t.Topic == topic && partition.Leader < 0 {
				leaderless++
			}
		}
	}
	if leaderless > 0 {
		p.Lacks(fmt.Sprintf("the %s in %s of %s", what, phrase.Counted(leaderless, "partition"), topic), errors.New("there is no leader"))
	}
	return leaderless > 0
}
