package produce

import (
	"maps"
	"strconv"
	"strings"

	"github.com/twmb/franz-go/pkg/kgo"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientopt"
)

// openProducer returns a producer that fails only the records that the broker refuses (invariant 2).
func openProducer(c *short.Call, oversized *oversizeCompressor) (*client.Producer, error) {
	properties, err := producerProperties(c)
	if err != nil {
		return nil, err
	}
	options := []client.Option{client.Option(func(s *clientopt.Settings) { s.IsolateInvalid = true })}
	if codec := properties["compression.type"]; codec == "" || codec == "none" {
		options = append(options, client.EngineOption(kgo.WithCompressor(oversized)))
	}
	return tool.OpenProducer(c.IO, properties, options...)
}

// producerProperties returns the cluster's properties, which may be an application's, without those that would
// break a promise of the command.
func producerProperties(c *short.Call) (client.Properties, error) {
	// The limit on a record's size is left to the topic.
	properties := client.Properties{"max.request.size": strconv.Itoa(maxRecordBytes)}
	given, err := c.ClientProperties()
	if err != nil {
		return nil, err
	}
	maps.Copy(properties, given)
	delete(properties, "transactional.id") // of an application, which would be fenced
	if strings.TrimSpace(properties["acks"]) == "0" {
		c.Warnf("acks=0 is replaced by acks=all, because produce reports whether each record was stored.")
		properties["acks"] = "all"
	}
	// Without idempotence, a broker stores the batches that are on their way behind one that it refuses. They
	// would overtake its valid records, and be sent again with them.
	// An idempotent producer ignores the value.
	properties["max.in.flight.requests.per.connection"] = "1"
	return properties, nil
}
