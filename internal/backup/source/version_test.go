package source

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestClusterWithoutTopicIDsGetsTheOldestVersionInItsError(t *testing.T) {
	_, err := New(nil).learn(&kmsg.MetadataResponse{Topics: []kmsg.MetadataResponseTopic{{Topic: new("orders")}}})
	if err == nil || !strings.Contains(err.Error(), "needs Apache Kafka 3.0 or later, or Redpanda 25.3 or later") || !strings.Contains(err.Error(), "Upgrade") {
		t.Error(err)
	}
}
