package controller

import (
	"math"
	"net/netip"
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// AlterClientQuotas serves AlterClientQuotas v0-v1 (KIP-546). Each entity changes entirely or
// not at all. The caller has authorized the request.
func (c *Controller) AlterClientQuotas(ctx Context, req *kmsg.AlterClientQuotasRequest, done func(*kmsg.AlterClientQuotasResponse)) {
	answer := req.ResponseKind().(*kmsg.AlterClientQuotasResponse)
	row := func(entry *kmsg.AlterClientQuotasRequestEntry, r *refusal) {
		out := kmsg.AlterClientQuotasResponseEntry{ErrorCode: int16(r.code), ErrorMessage: r.text()}
		for _, part := range quotaEntity(entry) {
			out.Entity = append(out.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.EntityType, Name: part.EntityName})
		}
		answer.Entries = append(answer.Entries, out)
	}
	c.submit(operation{
		name: "alter client quotas",
		decide: func(a *active) (decision, *refusal) {
			count := map[image.QuotaKey]int{}
			for i := range req.Entries {
				count[image.QuotaKeyOf(quotaEntity(&req.Entries[i]))]++
			}
			var records []metarec.Message
			for i := range req.Entries {
				entry := &req.Entries[i]
				key := image.QuotaKeyOf(quotaEntity(entry))
				if !once(count, key, func() { row(entry, refuse(kafka.ErrInvalidRequest, "The request names the entity more than once.")) }) {
					continue
				}
				current, _ := immut.Get(a.image.Quotas, key)
				made, refused := alterQuota(entry, current)
				records = append(records, made...)
				if refused == nil {
					refused = &refusal{}
				}
				row(entry, refused)
			}
			if req.ValidateOnly {
				records = nil
			}
			return decision{records: records, growing: true, answer: func() {
				if len(records) > 0 {
					c.o.Logger.Info("quotas changed", "records", len(records), "principal", ctx.Principal, "client_id", ctx.ClientID)
				}
				done(answer)
			}}, nil
		},
		refuse: func(r refusal) {
			answer.Entries = nil
			for i := range req.Entries {
				row(&req.Entries[i], &r)
			}
			done(answer)
		},
	})
}

func quotaEntity(entry *kmsg.AlterClientQuotasRequestEntry) (entity []metarec.QuotaEntity) {
	for _, part := range entry.Entity {
		// Of two parts of one type the last counts.
		entity = slices.DeleteFunc(entity, func(e metarec.QuotaEntity) bool { return e.EntityType == part.Type })
		entity = append(entity, metarec.QuotaEntity{EntityType: part.Type, EntityName: part.Name})
		if len(entity) > 3 {
			break // there are only three valid types
		}
	}
	return entity
}

// alterQuota returns the records of the values that change. Current is nil for a new entity.
func alterQuota(entry *kmsg.AlterClientQuotasRequestEntry, current *image.Quota) (records []metarec.Message, refused *refusal) {
	entity := quotaEntity(entry)
	// An entity that Apache Kafka stored under a host name can still be changed and removed.
	if refused := checkQuotaEntity(entity); refused != nil && current == nil {
		return nil, refused
	}
	seen := map[string]bool{}
	for _, op := range entry.Ops {
		if seen[op.Key] {
			return nil, refuse(kafka.ErrInvalidRequest, "Duplicate quota key %s", op.Key)
		}
		seen[op.Key] = true
		value := 0.0
		set := false
		if current != nil {
			value, set = immut.Get(current.Values, op.Key)
		}
		if op.Remove {
			if set {
				records = append(records, &metarec.ClientQuotaRecord{Entity: entity, Key: op.Key, Remove: true})
			}
			continue
		}
		if refused := checkQuotaValue(entity[0].EntityType == "ip", op.Key, op.Value); refused != nil {
			return nil, refused
		}
		if !set || value != op.Value {
			records = append(records, &metarec.ClientQuotaRecord{Entity: entity, Key: op.Key, Value: op.Value})
		}
	}
	return records, nil
}

func checkQuotaEntity(entity []metarec.QuotaEntity) *refusal {
	if len(entity) == 0 {
		return refuse(kafka.ErrInvalidRequest, "Invalid empty client quota entity")
	}
	for _, part := range entity {
		switch kind, name := part.EntityType, part.EntityName; {
		case kind != "user" && kind != "client-id" && kind != "ip":
			return refuse(kafka.ErrInvalidRequest, "Unhandled client quota entity type: %s", kind)
		case name != nil && *name == "":
			return refuse(kafka.ErrInvalidRequest, "Empty %s not supported", kind)
		case kind == "ip" && len(entity) > 1:
			return refuse(kafka.ErrInvalidRequest, "Invalid quota entity combination: ip cannot be combined with a user or a client id.")
		case kind == "ip" && name != nil:
			if _, err := netip.ParseAddr(*name); err != nil {
				return refuse(kafka.ErrInvalidRequest, "%s is not an IP address.", *name)
			}
		}
	}
	return nil
}

func checkQuotaValue(ofAddress bool, key string, value float64) *refusal {
	whole := key == "producer_byte_rate" || key == "consumer_byte_rate"
	known := whole || key == "request_percentage" || key == "controller_mutation_rate"
	most := float64(math.MaxInt64)
	if ofAddress {
		known = key == "connection_creation_rate"
		whole = true
		most = math.MaxInt32
	}
	switch {
	case !known:
		return refuse(kafka.ErrInvalidRequest, "Invalid configuration key %s", key)
	case !(value > 0):
		return refuse(kafka.ErrInvalidRequest, "Quota %s must be greater than 0", key)
	case whole && value > most:
		return refuse(kafka.ErrInvalidRequest, "The value of %s is too large.", key)
	case whole && math.Abs(value-math.Round(value)) > 1e-6:
		return refuse(kafka.ErrInvalidRequest, "%s cannot be a fractional value.", key)
	}
	return nil
}

var throttled = refusal{code: kafka.ErrThrottlingQuotaExceeded, message: "The throttling quota has been exceeded."}

// mutate charges partitions that are created or deleted to the client's quota (KIP-599).
func (ctx *Context) mutate(partitions int) *refusal {
	if ctx.Mutate == nil || ctx.Mutate(partitions) {
		return nil
	}
	return &throttled
}
