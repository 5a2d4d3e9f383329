package adminops

import (
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// ServiceState says what a topic holds if its name is one that services use, and otherwise returns "".
// The result is a phrase for a warning.
func ServiceState(t kmsg.MetadataResponseTopic) string {
	name := strings.NewReplacer("_", "-", ".", "-").Replace("-" + *t.Topic)
	switch {
	case t.IsInternal:
		return "the state of Kafka's coordinators, such as groups' offsets and transactions"
	case strings.HasPrefix(*t.Topic, "_schemas"):
		return "all schemas of the schema registry, without which their records cannot be decoded"
	case strings.Contains(name, "-connect-config"):
		return "the configurations of all connectors of a Connect cluster"
	case strings.Contains(name, "-connect-offset"):
		return "the positions of all source connectors of a Connect cluster"
	case strings.Contains(name, "-connect-status"):
		return "the states of all connectors and tasks of a Connect cluster"
	case IsInternal(t):
		return "the state of a service"
	}
	return ""
}
