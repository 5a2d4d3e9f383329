package audit

import (
	"cmp"
	"strconv"
	"strings"

	"barnabas/internal/base/phrase"
	"barnabas/internal/base/sorting"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// hidden stands for a value that may be a secret.
const hidden = "[hidden]"

// addConfig adds a key and its value to the map of an operation.
func (d details) addConfig(operation string, of kmsg.ConfigResourceType, key string, value *string) {
	values, _ := d[operation].(map[string]any)
	if values == nil {
		values = map[string]any{}
		d[operation] = values
	}
	switch {
	case value == nil:
		values[phrase.Shorten(key, maxText)] = nil
	case isPublic(of, key) && !isPrivateURL(*value):
		values[phrase.Shorten(key, maxText)] = phrase.Shorten(*value, maxText)
	default:
		values[phrase.Shorten(key, maxText)] = hidden
	}
}

// isPrivateURL reports whether a value has a URL with user information, a query or a fragment. It is
// not parsed, because a password with special characters makes it invalid.
func isPrivateURL(value string) bool {
	_, rest, _ := strings.Cut(value, "://")
	return strings.ContainsAny(rest, "@?#")
}

// isPublic reports whether a key is known to hold no secret. A misspelled key may hold one.
func isPublic(of kmsg.ConfigResourceType, name string) bool {
	var key *config.Key
	switch of {
	case kmsg.ConfigResourceTypeBrokerLogger:
		return true
	case kmsg.ConfigResourceTypeTopic:
		key = config.TopicKeys().Lookup(name)
	case kmsg.ConfigResourceTypeGroupConfig:
		key = config.GroupKeys().Lookup(name)
	case kmsg.ConfigResourceTypeClientMetrics:
		key = config.ClientMetricsKeys().Lookup(name)
	case kmsg.ConfigResourceTypeBroker:
		if rest, prefixed := strings.CutPrefix(name, "listener.name."); prefixed {
			_, name, _ = strings.Cut(rest, ".")
		}
		key = cmp.Or(config.BrokerKeys().Lookup(name), config.OtherKeys().Lookup(name))
	}
	return key != nil && !key.Sensitive()
}

func configResource(of kmsg.ConfigResourceType, name string) string {
	if of == kmsg.ConfigResourceTypeGroupConfig {
		return groupPrefix + name
	}
	return of.String() + ":" + name
}

// outcomes keeps the outcome of each resource. One that a request names twice has several,
// and counts as changed if one of them is a success.
type outcomes map[string]int16

func (c outcomes) add(resource string, code int16) {
	if earlier, seen := c[resource]; !seen || earlier != 0 {
		c[resource] = code
	}
}

func replaceConfigs(req *kmsg.AlterConfigsRequest, resp *kmsg.AlterConfigsResponse, emit emit) {
	if req.ValidateOnly {
		return
	}
	codes := outcomes{}
	for _, r := range resp.Resources {
		codes.add(configResource(r.ResourceType, r.ResourceName), r.ErrorCode)
	}
	for _, r := range req.Resources {
		d := details{"replace": map[string]any{}}
		for _, c := range r.Configs {
			d.addConfig("replace", r.ResourceType, c.Name, c.Value)
		}
		resource := configResource(r.ResourceType, r.ResourceName)
		emit(resource, d, codes[resource])
	}
}

func alterConfigs(req *kmsg.IncrementalAlterConfigsRequest, resp *kmsg.IncrementalAlterConfigsResponse, emit emit) {
	if req.ValidateOnly {
		return
	}
	codes := outcomes{}
	for _, r := range resp.Resources {
		codes.add(configResource(r.ResourceType, r.ResourceName), r.ErrorCode)
	}
	for _, r := range req.Resources {
		d := details{}
		for _, c := range r.Configs {
			d.addConfig(strings.ToLower(c.Op.String()), r.ResourceType, c.Name, c.Value)
		}
		resource := configResource(r.ResourceType, r.ResourceName)
		emit(resource, d, codes[resource])
	}
}

// quotaResource names an entity by its sorted parts, such as QUOTA:client-id=app,user=<default>.
func quotaResource(parts []string) string {
	sorting.Sort(parts)
	return "QUOTA:" + strings.Join(parts, ",")
}

func quotaPart(kind string, name *string) string { return kind + "=" + valueOr(name, "<default>") }

func alterQuotas(req *kmsg.AlterClientQuotasRequest, resp *kmsg.AlterClientQuotasResponse, emit emit) {
	if req.ValidateOnly {
		return
	}
	codes := outcomes{}
	for _, entry := range resp.Entries {
		var parts []string
		for _, e := range entry.Entity {
			parts = append(parts, quotaPart(e.Type, e.Name))
		}
		codes.add(quotaResource(parts), entry.ErrorCode)
	}
	for _, entry := range req.Entries {
		var parts []string
		for _, e := range entry.Entity {
			parts = append(parts, quotaPart(e.Type, e.Name))
		}
		quotas := map[string]any{}
		for _, op := range entry.Ops {
			quotas[phrase.Shorten(op.Key, maxText)] = nil
			if !op.Remove {
				quotas[phrase.Shorten(op.Key, maxText)] = strconv.FormatFloat(op.Value, 'f', -1, 64) // as text, since JSON has no NaN
			}
		}
		resource := quotaResource(parts)
		emit(resource, details{"quotas": quotas}, codes[resource])
	}
}

func updateFeatures(req *kmsg.UpdateFeaturesRequest, resp *kmsg.UpdateFeaturesResponse, emit emit) {
	if req.ValidateOnly {
		return
	}
	codes := outcomes{}
	for _, r := range resp.Results {
		codes.add(r.Feature, r.ErrorCode)
	}
	for _, u := range req.FeatureUpdates {
		emit("FEATURE:"+u.Feature, details{"level": u.MaxVersionLevel}, cmp.Or(resp.ErrorCode, codes[u.Feature]))
	}
}

func nodeResource(id int32) string { return nodePrefix + strconv.Itoa(int(id)) }

func voterDetails(directory kafka.UUID) details { return details{"directory_id": directory.String()} }
