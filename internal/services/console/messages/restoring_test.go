package messages_test

import (
	"strings"
	"testing"

	"barnabas/internal/protocol/kafka"
	"barnabas/kafkatest"
)

func TestRequestsSayThatARestoreHoldsATopic(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil, kafkatest.Topic("held", 1, kafka.RestoreInProgressKey+"=true"))
	for path, body := range map[string]object{
		"search":      {},
		"tail":        {},
		"records/0/0": {},
		"records":     {},
		"download":    {"records": at(0)},
	} {
		status := c.Do("POST", "/api/topics/held/"+path, body, nil)
		if !strings.Contains(string(c.Body), "A restore holds the topic held,") {
			t.Errorf("%s: status %d, %s", path, status, c.Body)
		}
	}
}

func TestRequestsSayThatATopicIsAStandbys(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil, kafkatest.Topic("held", 1, kafka.RestoreInProgressKey+"=true", kafka.RestoreFollowsKey+"=npRIs8SrQSeJeDnISxusFA"))
	for _, path := range []string{"search", "records"} {
		status := c.Do("POST", "/api/topics/held/"+path, object{}, nil)
		if body := string(c.Body); !strings.Contains(body, "a standby for the topic held,") || strings.Contains(body, "delete") {
			t.Errorf("%s: status %d, %s", path, status, body)
		}
	}
}

func TestAReadableTopicOfAStandbyIsSearchedButNotWritten(t *testing.T) {
	t.Parallel()
	c, _ := start(t, 1, nil, kafkatest.Topic("held", 1, kafka.RestoreInProgressKey+"=true", kafka.RestoreFollowsKey+"=npRIs8SrQSeJeDnISxusFA", kafka.RestoreReadableKey+"=true"))
	for path, isRefused := range map[string]bool{"search": false, "records": true} {
		status := c.Do("POST", "/api/topics/held/"+path, object{}, nil)
		if (status != 200) != isRefused || strings.Contains(string(c.Body), "held, which can only be read") != isRefused {
			t.Errorf("%s: status %d, %s", path, status, c.Body)
		}
	}
}
