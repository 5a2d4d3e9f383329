package controller

import (
	"crypto/sha256"
	"math"
	"slices"
	"strings"
	"time"

	"barnabas/internal/base/immut"
	"barnabas/internal/kraft/metadata/metarec"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/security/token"

	"github.com/twmb/franz-go/pkg/kmsg"
)

// Every authenticated client may create delegation tokens, so their number and size are bounded.
const (
	maxTokens         = 100_000
	maxRenewerBytes   = 8 << 10 // of the principals of all renewers of a token
	maxTokensPerSweep = 1000
)

// tokenIndex finds the id of a token by a digest of its HMAC. The digest keeps the time of a
// lookup independent of the secret.
type tokenIndex map[[sha256.Size]byte]string

// tokensByHMAC returns the index, which is built at its first use.
func (a *active) tokensByHMAC() tokenIndex {
	if a.tokens == nil {
		a.tokens = tokenIndex{}
		for id := range immut.Keys(a.image.Tokens) {
			a.tokens[a.tokenDigest(id)] = id
		}
	}
	return a.tokens
}

func (a *active) tokenDigest(id string) [sha256.Size]byte {
	return sha256.Sum256(token.HMAC(a.o.Config.Tokens.SecretKey, id))
}

func (a *active) checkTokensEnabled() *refusal {
	switch {
	case a.o.Config.Tokens.SecretKey == "":
		return &refusal{code: kafka.ErrDelegationTokenAuthDisabled}
	case a.version < kafka.MetadataVersionTokens:
		return &refusal{code: kafka.ErrUnsupportedVersion}
	}
	return nil
}

// later returns the time in ms after a period that is not negative, without overflow.
func later(now, periodMs int64) int64 { return now + min(periodMs, math.MaxInt64-now) }

// shorter returns the configured period in ms, or the requested one if that is positive and less.
func shorter(configuredMs, requestedMs int64) int64 {
	if requestedMs > 0 {
		return min(configuredMs, requestedMs)
	}
	return configuredMs
}

// CreateDelegationToken serves CreateDelegationToken v1-v3 (KIP-48, KIP-373). The caller has
// authorized the request for the owner, and checked the types of the renewers.
func (c *Controller) CreateDelegationToken(ctx Context, owner string, req *kmsg.CreateDelegationTokenRequest, done func(*kmsg.CreateDelegationTokenResponse)) {
	resp := req.ResponseKind().(*kmsg.CreateDelegationTokenResponse)
	resp.PrincipalType, resp.PrincipalName, _ = strings.Cut(owner, ":")
	resp.TokenRequesterPrincipalType, resp.TokenRequesterPrincipalName, _ = strings.Cut(ctx.Principal, ":")
	c.submit(operation{
		name: "create a delegation token",
		decide: func(a *active) (decision, *refusal) {
			r, refused := a.newToken(ctx.Principal, owner, req)
			if refused != nil {
				return decision{}, refused
			}
			return decision{
				records: []metarec.Message{r}, growing: true,
				applied: func(a *active, _ kafka.Offset) { a.tokensByHMAC()[a.tokenDigest(r.TokenID)] = r.TokenID },
				answer: func() {
					c.o.Logger.Info("delegation token created", "token_id", r.TokenID, "owner", owner, "principal", ctx.Principal, "client_id", ctx.ClientID)
					resp.IssueTimestamp = r.IssueTimestamp
					resp.ExpiryTimestamp = r.ExpirationTimestamp
					resp.MaxTimestamp = r.MaxTimestamp
					resp.TokenID = r.TokenID
					resp.HMAC = token.HMAC(c.o.Config.Tokens.SecretKey, r.TokenID)
					done(resp)
				},
			}, nil
		},
		refuse: func(r refusal) {
			resp.ErrorCode = int16(r.code)
			done(resp)
		},
	})
}

func (a *active) newToken(requester, owner string, req *kmsg.CreateDelegationTokenRequest) (*metarec.DelegationTokenRecord, *refusal) {
	if refused := a.checkTokensEnabled(); refused != nil {
		return nil, refused
	}
	if a.wasJustDeleted(requester) {
		return nil, &refusal{code: kafka.ErrDelegationTokenRequestNotAllowed}
	}
	settings := &a.o.Config.Tokens
	r := &metarec.DelegationTokenRecord{Owner: owner, Requester: requester, IssueTimestamp: a.now.UnixMilli()}
	r.MaxTimestamp = later(r.IssueTimestamp, shorter(settings.MaxLifetimeMs, req.MaxLifetimeMillis))
	r.ExpirationTimestamp = min(r.MaxTimestamp, later(r.IssueTimestamp, settings.ExpiryTimeMs))
	size := 0
	for _, renewer := range req.Renewers {
		principal := renewer.PrincipalType + ":" + renewer.PrincipalName
		size += len(principal)
		if size > maxRenewerBytes {
			break
		}
		r.Renewers = append(r.Renewers, principal)
	}
	if size > maxRenewerBytes || len(owner) > maxRenewerBytes || immut.Len(a.image.Tokens) >= maxTokens {
		// The response has no field for a message.
		a.o.Logger.Warn("a delegation token is refused: there are too many tokens, or its principals are too long", "principal", requester,
			"tokens", immut.Len(a.image.Tokens), "max_tokens", maxTokens, "max_principal_bytes", maxRenewerBytes)
		return nil, &refusal{code: kafka.ErrPolicyViolation}
	}
	id, err := kafka.RandomUUID(a.o.Entropy)
	if err != nil {
		a.o.Logger.Error("the id of a delegation token cannot be drawn", "error", err)
		return nil, &refusal{code: kafka.ErrUnknownServerError}
	}
	r.TokenID = id.String()
	return r, nil
}

// RenewDelegationToken serves RenewDelegationToken v1-v2.
func (c *Controller) RenewDelegationToken(ctx Context, req *kmsg.RenewDelegationTokenRequest, done func(*kmsg.RenewDelegationTokenResponse)) {
	c.changeToken(ctx, kmsg.RenewDelegationToken, req.HMAC, shorter(c.o.Config.Tokens.ExpiryTimeMs, req.RenewTimeMillis), func(code kafka.ErrorCode, expiry int64) {
		done(&kmsg.RenewDelegationTokenResponse{Version: req.Version, ErrorCode: int16(code), ExpiryTimestamp: expiry})
	})
}

// ExpireDelegationToken serves ExpireDelegationToken v1-v2.
func (c *Controller) ExpireDelegationToken(ctx Context, req *kmsg.ExpireDelegationTokenRequest, done func(*kmsg.ExpireDelegationTokenResponse)) {
	c.changeToken(ctx, kmsg.ExpireDelegationToken, req.HMAC, req.ExpiryPeriodMillis, func(code kafka.ErrorCode, expiry int64) {
		done(&kmsg.ExpireDelegationTokenResponse{Version: req.Version, ErrorCode: int16(code), ExpiryTimestamp: expiry})
	})
}

// changeToken makes a token expire after periodMs, or removes it if that is negative.
func (c *Controller) changeToken(ctx Context, key kmsg.Key, hmac []byte, periodMs int64, done func(code kafka.ErrorCode, expiry int64)) {
	digest := sha256.Sum256(hmac)
	c.submit(operation{
		name: "change a delegation token",
		decide: func(a *active) (decision, *refusal) {
			if refused := a.checkTokensEnabled(); refused != nil {
				return decision{}, refused
			}
			now := a.now.UnixMilli()
			r, ok := immut.Get(a.image.Tokens, a.tokensByHMAC()[digest])
			var d decision
			expiry := now
			switch {
			case !ok:
				return d, &refusal{code: kafka.ErrDelegationTokenNotFound}
			case periodMs >= 0 && tokenExpired(r, now) && (key == kmsg.RenewDelegationToken || mayRenew(r, ctx.Principal)):
				return d, &refusal{code: kafka.ErrDelegationTokenExpired}
			case !mayRenew(r, ctx.Principal):
				return d, &refusal{code: kafka.ErrDelegationTokenOwnerMismatch}
			case periodMs < 0:
				d = removeTokens([]string{r.TokenID})
			default:
				expiry = min(r.MaxTimestamp, later(now, periodMs))
				changed := *r
				changed.ExpirationTimestamp = expiry
				d.records = []metarec.Message{&changed}
			}
			d.answer = func() {
				c.o.Logger.Info("expiry of a delegation token changed", "token_id", r.TokenID, "expires", time.UnixMilli(expiry).UTC(), "principal", ctx.Principal)
				done(kafka.ErrNone, expiry)
			}
			return d, nil
		},
		refuse: func(r refusal) { done(r.code, 0) },
	})
}

func mayRenew(r *metarec.DelegationTokenRecord, principal string) bool {
	return principal == r.Owner || slices.Contains(r.Renewers, principal)
}

func tokenExpired(r *metarec.DelegationTokenRecord, now int64) bool {
	return min(r.ExpirationTimestamp, r.MaxTimestamp) < now
}

func removeTokens(ids []string) (d decision) {
	for _, id := range ids {
		d.records = append(d.records, &metarec.RemoveDelegationTokenRecord{TokenID: id})
	}
	d.applied = func(a *active, _ kafka.Offset) {
		for _, id := range ids {
			delete(a.tokens, a.tokenDigest(id))
		}
	}
	return d
}

// sweepTokens removes tokens that have expired.
func (c *Controller) sweepTokens(a *active, every time.Duration) time.Time {
	var ids []string
	now := c.o.Steps.ExpiryTime(a.now, c.o.Config.Tokens.ExpiryTimeMs)
	for id, r := range immut.All(a.image.Tokens) {
		if tokenExpired(r, now) {
			ids = append(ids, id)
			if len(ids) == maxTokensPerSweep {
				break
			}
		}
	}
	if len(ids) > 0 && c.do(a, removeTokens(ids)) {
		c.o.Logger.Info("expired delegation tokens removed", "tokens", len(ids))
		if len(ids) == maxTokensPerSweep {
			return a.now
		}
	}
	return a.now.Add(every)
}
