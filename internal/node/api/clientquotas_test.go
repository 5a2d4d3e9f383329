package api_test

import (
	"strings"
	"testing"

	"barnabas/internal/base/ptr"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Programs recognize these refusals by the words with which Apache Kafka's begin.
func TestQuotaOfAnAddressCannotNameAUser(t *testing.T) {
	t.Parallel()
	c := start(t, nil).conn("PLAINTEXT")
	altered := ask[*kmsg.AlterClientQuotasResponse](c, &kmsg.AlterClientQuotasRequest{
		Entries: []kmsg.AlterClientQuotasRequestEntry{{Entity: []kmsg.AlterClientQuotasRequestEntryEntity{{Type: "user"}, {Type: "ip"}}}},
	})
	if text := ptr.Value(altered.Entries[0].ErrorMessage); !strings.HasPrefix(text, "Invalid quota entity combination") {
		t.Errorf("AlterClientQuotas: %q", text)
	}
	described := ask[*kmsg.DescribeClientQuotasResponse](c, &kmsg.DescribeClientQuotasRequest{
		Components: []kmsg.DescribeClientQuotasRequestComponent{
			{EntityType: "user", MatchType: kmsg.QuotasMatchTypeAny}, {EntityType: "ip", MatchType: kmsg.QuotasMatchTypeAny},
		},
	})
	if text := ptr.Value(described.ErrorMessage); !strings.HasPrefix(text, "Invalid entity filter component combination") {
		t.Errorf("DescribeClientQuotas: %q", text)
	}
}
