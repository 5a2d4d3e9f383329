package topics_test

import (
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
	"barnabas/kafkatest"
)

func TestOnlyFollowedTopicsAreMarkedAsAStandbys(t *testing.T) {
	t.Parallel()
	const held = kafka.RestoreInProgressKey + "=true"
	const follows = kafka.RestoreFollowsKey + "=npRIs8SrQSeJeDnISxusFA"
	node := testnode.Start(t, kafkatest.Topic("restored", 1, held), kafkatest.Topic("followed", 1, held, follows),
		kafkatest.Topic("readable", 1, held, follows, kafka.RestoreReadableKey+"=true"))
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": node.Addr()})
	type marks struct{ Standby, Closed bool }
	for name, want := range map[string]marks{"restored": {}, "followed": {Standby: true, Closed: true}, "readable": {Standby: true}} {
		var topic marks
		c.Must("GET", "/api/topics/"+name, nil, &topic)
		if topic != want {
			t.Errorf("%s: %s", name, c.Body)
		}
	}
}
