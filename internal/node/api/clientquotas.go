package api

import (
	"fmt"
	"slices"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/image"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// alterClientQuotas serves AlterClientQuotas v0-v1.
func (c *Controller) alterClientQuotas(call *call) {
	req := call.Msg.(*kmsg.AlterClientQuotasRequest)
	if !call.mayCluster(kmsg.ACLOperationAlterConfigs) {
		call.ReplyMessage(errorResponse(req, kafka.ErrClusterAuthorizationFailed, textClusterRefused))
		return
	}
	c.Controller.AlterClientQuotas(call.context(), req, func(resp *kmsg.AlterClientQuotasResponse) { call.ReplyMessage(resp) })
}

func refuseQuotaEntries(req *kmsg.AlterClientQuotasRequest, out *kmsg.AlterClientQuotasResponse, code kafka.ErrorCode, text *string) {
	for _, entry := range req.Entries {
		row := kmsg.AlterClientQuotasResponseEntry{ErrorCode: int16(code), ErrorMessage: text}
		for _, part := range entry.Entity {
			row.Entity = append(row.Entity, kmsg.AlterClientQuotasResponseEntryEntity{Type: part.Type, Name: part.Name})
		}
		out.Entries = append(out.Entries, row)
	}
}

// describeClientQuotas serves DescribeClientQuotas v0-v1 (KIP-546).
func (b *Broker) describeClientQuotas(c *call) {
	req := c.Msg.(*kmsg.DescribeClientQuotasRequest)
	code := kafka.ErrClusterAuthorizationFailed
	text := textClusterRefused
	if c.mayCluster(kmsg.ACLOperationDescribeConfigs) {
		code, text = checkQuotaFilter(req.Components)
	}
	if code != kafka.ErrNone {
		c.ReplyMessage(errorResponse(req, code, text))
		return
	}
	resp := kmsg.NewPtrDescribeClientQuotasResponse()
	resp.ErrorMessage = new("")
	resp.Entries = []kmsg.DescribeClientQuotasResponseEntry{}
	for q := range immut.Values(b.Image().Quotas) {
		if !matchesQuotaFilter(q, req) {
			continue
		}
		var entry kmsg.DescribeClientQuotasResponseEntry
		for _, part := range q.Entity {
			entry.Entity = append(entry.Entity, kmsg.DescribeClientQuotasResponseEntryEntity{Type: part.EntityType, Name: part.EntityName})
		}
		for key, value := range immut.All(q.Values) {
			entry.Values = append(entry.Values, kmsg.DescribeClientQuotasResponseEntryValue{Key: key, Value: value})
		}
		resp.Entries = append(resp.Entries, entry)
	}
	c.ReplyMessage(resp)
}

func checkQuotaFilter(filter []kmsg.DescribeClientQuotasRequestComponent) (kafka.ErrorCode, string) {
	var types []string
	for _, f := range filter {
		switch {
		case f.EntityType == "":
			return kafka.ErrInvalidRequest, "Invalid empty entity type."
		case slices.Contains(types, f.EntityType):
			return kafka.ErrInvalidRequest, "Entity type " + f.EntityType + " cannot appear more than once in the filter."
		case f.EntityType != "user" && f.EntityType != "client-id" && f.EntityType != "ip":
			return kafka.ErrUnsupportedVersion, fmt.Sprintf("Unsupported entity type %.200s", f.EntityType)
		case f.MatchType < kmsg.QuotasMatchTypeExact || f.MatchType > kmsg.QuotasMatchTypeAny:
			return kafka.ErrInvalidRequest, fmt.Sprintf("Unknown match type %d", f.MatchType)
		case (f.MatchType == kmsg.QuotasMatchTypeExact) != (f.Match != nil):
			return kafka.ErrInvalidRequest, "An exact match needs a name, and the other types of match take none."
		}
		types = append(types, f.EntityType)
	}
	if len(types) > 1 && slices.Contains(types, "ip") {
		return kafka.ErrInvalidRequest, "Invalid entity filter component combination: ip cannot be combined with a user or a client id."
	}
	return kafka.ErrNone, ""
}

func matchesQuotaFilter(q *image.Quota, req *kmsg.DescribeClientQuotasRequest) bool {
	for _, f := range req.Components {
		if !slices.ContainsFunc(q.Entity, func(part metarec.QuotaEntity) bool {
			sameName := (part.EntityName == nil) == (f.Match == nil) && (f.Match == nil || *f.Match == *part.EntityName)
			return part.EntityType == f.EntityType && (sameName || f.MatchType == kmsg.QuotasMatchTypeAny)
		}) {
			return false
		}
	}
	return !req.Strict || len(q.Entity) == len(req.Components)
}
