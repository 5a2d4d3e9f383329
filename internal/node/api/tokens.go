package api

import (
	"slices"
	"strings"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security"
	"barnabas/internal/security/token"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// usedToken reports whether the client logged in with a delegation token.
func (c *call) usedToken() bool {
	if c.onBehalfOf != nil {
		return c.forwardedToken
	}
	return c.conn.Identity().Token
}

// mayUseTokenAPIs reports whether the client has authenticated, and not with a token: a token
// that could get or renew a token would never expire. Nor may a revoked client get one in the
// moments before its connection is closed.
func (c *call) mayUseTokenAPIs() bool {
	revoked := c.onBehalfOf == nil && c.conn.Identity().Standing() == security.Revoked
	return !revoked && !c.usedToken() && c.client().Principal != security.Anonymous
}

func tokenOwner(c *call, req *kmsg.CreateDelegationTokenRequest) string {
	if req.OwnerPrincipalName == nil || *req.OwnerPrincipalName == "" || req.OwnerPrincipalType == nil {
		return c.client().Principal
	}
	return *req.OwnerPrincipalType + ":" + *req.OwnerPrincipalName
}

// admitTokenRequest checks a request that creates, renews or expires a token, and answers it if
// it fails. A broker does so before it forwards the request, and the controller again.
func admitTokenRequest(c *call) bool {
	const noTimestamp = -1
	code := kafka.ErrNone
	if !c.mayUseTokenAPIs() {
		code = kafka.ErrDelegationTokenRequestNotAllowed
	}
	var resp kmsg.Response
	switch req := c.Msg.(type) {
	case *kmsg.RenewDelegationTokenRequest:
		resp = &kmsg.RenewDelegationTokenResponse{ErrorCode: int16(code), ExpiryTimestamp: noTimestamp}
	case *kmsg.ExpireDelegationTokenRequest:
		resp = &kmsg.ExpireDelegationTokenResponse{ErrorCode: int16(code), ExpiryTimestamp: noTimestamp}
	case *kmsg.CreateDelegationTokenRequest:
		owner := tokenOwner(c, req)
		requester := c.client().Principal
		switch {
		case code != kafka.ErrNone:
		case owner != requester && !c.may(kmsg.ACLOperationCreateTokens, kmsg.ACLResourceTypeUser, owner):
			code = kafka.ErrDelegationTokenAuthorizationFailed
		case slices.ContainsFunc(req.Renewers, func(r kmsg.CreateDelegationTokenRequestRenewer) bool { return r.PrincipalType != "User" }):
			code = kafka.ErrInvalidPrincipalType
		}
		r := &kmsg.CreateDelegationTokenResponse{ErrorCode: int16(code), IssueTimestamp: noTimestamp, ExpiryTimestamp: noTimestamp, MaxTimestamp: noTimestamp}
		r.PrincipalType, r.PrincipalName, _ = strings.Cut(owner, ":")
		r.TokenRequesterPrincipalType, r.TokenRequesterPrincipalName, _ = strings.Cut(requester, ":")
		resp = r
	}
	if code != kafka.ErrNone {
		c.ReplyMessage(resp)
	}
	return code == kafka.ErrNone
}

// changeDelegationToken serves CreateDelegationToken v1-v3, RenewDelegationToken v1-v2 and
// ExpireDelegationToken v1-v2 (KIP-48). Version 3 of the first names another owner (KIP-373).
func (b *Broker) changeDelegationToken(c *call) {
	if admitTokenRequest(c) {
		b.forward(c)
	}
}

func (c *Controller) changeDelegationToken(call *call) {
	if !admitTokenRequest(call) {
		return
	}
	switch req := call.Msg.(type) {
	case *kmsg.CreateDelegationTokenRequest:
		c.Controller.CreateDelegationToken(call.context(), tokenOwner(call, req), req, func(resp *kmsg.CreateDelegationTokenResponse) { call.ReplyMessage(resp) })
	case *kmsg.RenewDelegationTokenRequest:
		c.Controller.RenewDelegationToken(call.context(), req, func(resp *kmsg.RenewDelegationTokenResponse) { call.ReplyMessage(resp) })
	case *kmsg.ExpireDelegationTokenRequest:
		c.Controller.ExpireDelegationToken(call.context(), req, func(resp *kmsg.ExpireDelegationTokenResponse) { call.ReplyMessage(resp) })
	}
}

// describeDelegationToken serves DescribeDelegationToken v1-v3, on brokers and controllers. The
// response holds the HMACs, so the right to describe a token is the right to use it.
func (o *Options) describeDelegationToken(c *call) {
	req := c.Msg.(*kmsg.DescribeDelegationTokenRequest)
	resp := kmsg.NewPtrDescribeDelegationTokenResponse()
	key := o.Config.Tokens.SecretKey
	switch {
	case !c.mayUseTokenAPIs():
		resp.ErrorCode = int16(kafka.ErrDelegationTokenRequestNotAllowed)
	case key == "":
		resp.ErrorCode = int16(kafka.ErrDelegationTokenAuthDisabled)
	default:
		client := c.client()
		named := map[string]bool{}
		for _, owner := range req.Owners {
			named[owner.PrincipalType+":"+owner.PrincipalName] = true
		}
		for r := range immut.Values(o.Image().Tokens) {
			if req.Owners != nil && !tokenInvolves(r, func(principal string) bool { return named[principal] }) {
				continue
			}
			if tokenInvolves(r, func(principal string) bool { return principal == client.Principal }) ||
				c.allows(kmsg.ACLOperationDescribe, kmsg.ACLResourceTypeDelegationToken, r.TokenID) ||
				c.allows(kmsg.ACLOperationDescribeTokens, kmsg.ACLResourceTypeUser, r.Owner) {
				resp.TokenDetails = append(resp.TokenDetails, tokenDetail(r, key))
			}
		}
	}
	c.ReplyMessage(resp)
}

// tokenInvolves reports whether the owner, the requester or a renewer of a token matches.
func tokenInvolves(r *metarec.DelegationTokenRecord, matches func(principal string) bool) bool {
	return matches(r.Owner) || matches(r.Requester) || slices.ContainsFunc(r.Renewers, matches)
}

func tokenDetail(r *metarec.DelegationTokenRecord, key string) kmsg.DescribeDelegationTokenResponseTokenDetail {
	d := kmsg.DescribeDelegationTokenResponseTokenDetail{
		IssueTimestamp: r.IssueTimestamp, ExpiryTimestamp: r.ExpirationTimestamp, MaxTimestamp: r.MaxTimestamp,
		TokenID: r.TokenID, HMAC: token.HMAC(key, r.TokenID),
	}
	d.PrincipalType, d.PrincipalName, _ = strings.Cut(r.Owner, ":")
	d.TokenRequesterPrincipalType, d.TokenRequesterPrincipalName, _ = strings.Cut(r.Requester, ":")
	for _, renewer := range r.Renewers {
		kind, name, _ := strings.Cut(renewer, ":")
		d.Renewers = append(d.Renewers, kmsg.DescribeDelegationTokenResponseTokenDetailRenewer{PrincipalType: kind, PrincipalName: name})
	}
	return d
}
