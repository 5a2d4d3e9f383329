package replica

import (
	"strings"
	"testing"
)

func TestRemovedTopicKeysAreNamed(t *testing.T) {
	got := unknownTopicKeys(map[string]string{"retention.ms": "1", "message.format.version": "2.8", "message.timestamp.difference.max.ms": "5"})
	if len(got) != 2 || got[0].Key != "message.format.version" || !strings.Contains(got[1].Text, "message.timestamp.before.max.ms") {
		t.Errorf("%+v", got)
	}
}
