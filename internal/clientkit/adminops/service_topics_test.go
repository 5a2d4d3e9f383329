package adminops

import (
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"
)

func TestServiceStateFollowsTheUsualNames(t *testing.T) {
	for name, want := range map[string]string{
		"_schemas": "schema registry", "_connect-configs": "configurations", "docker-connect-offsets": "positions", "connect_status": "states",
		"_other": "a service", "__consumer_offsets": "coordinators", "schemas": "", "orders": "", "disconnect-status": "",
	} {
		got := ServiceState(kmsg.MetadataResponseTopic{Topic: &name, IsInternal: name == "__consumer_offsets"})
		if !strings.Contains(got, want) || (got == "") != (want == "") {
			t.Errorf("%s holds %q, want %q", name, got, want)
		}
	}
}
