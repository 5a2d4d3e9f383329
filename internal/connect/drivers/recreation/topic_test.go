package recreation

import (
	"context"
	"errors"
	"strings"
	"testing"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/protocol/kafka"
)

// topicConfigs responds to DescribeConfigs with those of its keys that the request names.
type topicConfigs map[string]string

func (c topicConfigs) Request(_ context.Context, request kmsg.Request) (kmsg.Response, error) {
	var resource kmsg.DescribeConfigsResponseResource
	for _, name := range request.(*kmsg.DescribeConfigsRequest).Resources[0].ConfigNames {
		resource.Configs = append(resource.Configs, kmsg.DescribeConfigsResponseResourceConfig{Name: name, Value: new(c[name])})
	}
	return &kmsg.DescribeConfigsResponse{Resources: []kmsg.DescribeConfigsResponseResource{resource}}, nil
}

func TestAHeldTopicSaysWhyItHasNoOrigin(t *testing.T) {
	topic := Topic{Name: "t", ID: kafka.UUID{1}.String(), Restored: true}
	for _, follows := range []string{"", "source"} {
		_, err := topic.ReadOrigin(t.Context(), topicConfigs{kafka.RestoreInProgressKey: "true", kafka.RestoreFollowsKey: follows})
		if !errors.Is(err, ErrRestoring) || strings.Contains(err.Error(), "belongs to a standby") != (follows != "") {
			t.Errorf("with the source %q: %v", follows, err)
		}
	}
}
