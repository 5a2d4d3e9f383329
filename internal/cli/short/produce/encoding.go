package produce

import (
	"context"
	"errors"
	"strconv"

	"barnabas/client"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext/lookup"
	"barnabas/internal/clientkit/topicfit"
	"barnabas/internal/formats/registryclient"
)

// encodingCheck refuses keys, or values, that have another encoding than the topic's recent ones.
type encodingCheck struct {
	recent      *topicfit.Encoding // nil if the option is given, since the user has then decided
	option      string
	hasRegistry bool
}

func newEncodingChecks(c *short.Call, reader *recordline.Reader, recent []client.Record) (keys, values encodingCheck) {
	newCheck := func(option, subject string, encoding *topicfit.Encoding) encodingCheck {
		if c.Has(option) {
			return encodingCheck{}
		}
		if reader.Registry != nil {
			encoding.IsSchema = func(ref lookup.Ref) bool { return hasFetched(c.Context, reader.Registry, ref, subject) }
		}
		return encodingCheck{recent: encoding, option: "--" + option, hasRegistry: reader.Registry != nil}
	}
	return newCheck("key-schema", reader.Topic+"-key", topicfit.KeyEncoding(recent)), newCheck("schema", reader.Topic+"-value", topicfit.ValueEncoding(recent))
}

// hasFetched reports whether the command has used a schema. That tells short data which it has encoded from an
// integer that begins alike. The registry's client sends no request with a context that has ended.
func hasFetched(ctx context.Context, registry *registryclient.Client, ref lookup.Ref, subject string) bool {
	ended, cancel := context.WithCancel(ctx)
	cancel()
	_, err := ref.Fetch(ended, registry, subject)
	return err == nil
}

func (c encodingCheck) check(data []byte, headers []client.Header) error {
	if c.recent == nil {
		return nil
	}
	mismatch := c.recent.Compare(data, headers)
	if mismatch == nil {
		return nil
	}
	remedy := c.option + " " + schemaName(mismatch.Schema)
	if mismatch.Difference == topicfit.HasSchema {
		remedy = c.option + " none"
	} else if !c.hasRegistry {
		remedy = "--registry URL " + remedy
	}
	return tool.WithHint(errors.New(mismatch.String()), "Add %s to write %ss like the topic's, or %s auto if the difference is intended.", remedy, mismatch.Part, c.option)
}

// schemaName returns what names a schema in an option. A GUID cannot.
func schemaName(ref lookup.Ref) string {
	if ref.ID == 0 {
		return "SUBJECT"
	}
	return strconv.Itoa(int(ref.ID))
}
