// Package tokens implements the tool delegation-tokens.
package tokens

import (
	"cmp"
	"encoding/base64"
	"errors"
	"fmt"
	"strings"

	"github.com/twmb/franz-go/pkg/kmsg"

	"barnabas/internal/cli/options"
	"barnabas/internal/cli/tool"
	"barnabas/internal/protocol/adminconn"
	"barnabas/internal/protocol/kafka"
)

// Options returns the flags of delegation-tokens.
func Options() *options.Set {
	return options.New(
		options.Option{Name: "bootstrap-server", Argument: options.Required, Value: "String", Help: "The Kafka server to connect to."},
		options.Option{Name: "command-config", Argument: options.Required, Value: "String", Help: "Properties for the admin client, which must log in, and not with a token."},
		options.Option{Name: "create", Help: "Create a token."},
		options.Option{Name: "renew", Help: "Extend the life of a token."},
		options.Option{Name: "expire", Help: "End the life of a token, now or later."},
		options.Option{Name: "describe", Help: "Print the tokens that you own, renew or may describe, with their HMACs."},
		options.Option{Name: "owner-principal", Argument: options.Optional, Value: "String", Many: true, Help: "With --create: the owner, as User:NAME, if it is not you. With --describe: only the tokens of this owner or renewer."},
		options.Option{Name: "renewer-principal", Argument: options.Optional, Value: "String", Many: true, Help: "With --create: who else may renew and expire the token, as User:NAME. May be repeated."},
		options.Option{Name: "max-life-time-period", Argument: options.Optional, Value: "Long", Help: "With --create: milliseconds until the token cannot be renewed; -1 is delegation.token.max.lifetime.ms."},
		options.Option{Name: "renew-time-period", Argument: options.Optional, Value: "Long", Help: "With --renew: milliseconds until the token expires; -1 is delegation.token.expiry.time.ms."},
		options.Option{Name: "expiry-time-period", Argument: options.Optional, Value: "Long", Help: "With --expire: milliseconds until the token expires; -1 removes it now."},
		options.Option{Name: "hmac", Argument: options.Optional, Value: "String", Help: "The HMAC of the token, in base64."},
		tool.OutputOption,
	)
}

// command is a checked command line.
type command struct {
	action           string
	periodMs         int64
	hmac             []byte
	owners, renewers []string
	asJSON           bool
}

// DelegationTokens is kafka-delegation-tokens.
func DelegationTokens(args []string, o tool.IO) int {
	set := Options()
	if len(args) == 0 {
		return tool.UsageExit(set, o, errors.New("This tool helps to create, renew, expire, or describe delegation tokens.")) //nolint:staticcheck // in the style of Apache Kafka's tool
	}
	if done, exit := tool.Parse(set, args, o); done {
		return exit
	}
	c, err := parse(set)
	if err != nil {
		return tool.UsageExit(set, o, err)
	}
	a, err := tool.OpenAdmin(o, tool.TargetOf(set))
	if err != nil {
		return tool.Exit(o, err)
	}
	defer a.Done()
	run := map[string]func(*tool.Admin) error{"create": c.create, "renew": c.changeExpiry, "expire": c.changeExpiry, "describe": c.describe}[c.action]
	return tool.Exit(o, tool.ClientError(run(a)))
}

func parse(set *options.Set) (c command, err error) {
	var ok bool
	c.action, ok = set.OneOf("create", "renew", "expire", "describe")
	if !ok {
		return c, errors.New("Command must include exactly one action: --create, --renew, --expire or --describe")
	}
	rule := map[string]struct{ required, excluded []string }{
		"create":   {[]string{"max-life-time-period"}, []string{"hmac", "renew-time-period", "expiry-time-period"}},
		"renew":    {[]string{"hmac", "renew-time-period"}, []string{"renewer-principal", "max-life-time-period", "expiry-time-period", "owner-principal"}},
		"expire":   {[]string{"hmac", "expiry-time-period"}, []string{"renewer-principal", "max-life-time-period", "renew-time-period", "owner-principal"}},
		"describe": {nil, []string{"renewer-principal", "max-life-time-period", "renew-time-period", "expiry-time-period", "hmac"}},
	}[c.action]
	required := append([]string{"bootstrap-server", "command-config"}, rule.required...)
	if err := cmp.Or(tool.MissingArgument(set, required...), tool.Excludes(set, c.action, rule.excluded...)); err != nil {
		return c, err
	}
	if c.action != "describe" {
		c.periodMs, _, err = set.Int(required[len(required)-1], 64)
		if err != nil {
			return c, err
		}
	}
	c.hmac, err = base64.StdEncoding.DecodeString(set.Get("hmac"))
	if err != nil {
		return c, errors.New("The value of --hmac is not base64.") //nolint:staticcheck // in the style of Apache Kafka's tool
	}
	c.owners, err = principals(set, "owner-principal")
	if err != nil {
		return c, err
	}
	if c.action == "create" && len(c.owners) > 1 {
		return c, errors.New("A token has one owner: give --owner-principal once.") //nolint:staticcheck // in the style of Apache Kafka's tool
	}
	c.renewers, err = principals(set, "renewer-principal")
	if err != nil {
		return c, err
	}
	c.asJSON, err = tool.WantsJSON(set.Get("o"), set.Has("o"))
	return c, err
}

func principals(set *options.Set, option string) (out []string, err error) {
	for _, text := range set.All(option) {
		text = strings.TrimSpace(text)
		if _, name, _ := strings.Cut(text, ":"); name == "" {
			return nil, fmt.Errorf("expected a string in format principalType:principalName but got %s", text)
		}
		out = append(out, text)
	}
	return out, nil
}

// say prints a line of progress, which JSON leaves out.
func (c command) say(a *tool.Admin, format string, args ...any) {
	if !c.asJSON {
		a.IO.Printf(format, args...)
	}
}

func (c command) create(a *tool.Admin) error {
	c.say(a, "Calling create token operation with renewers :%s , max-life-time-period :%d\n", listText(c.renewers), c.periodMs)
	req := &kmsg.CreateDelegationTokenRequest{MaxLifetimeMillis: c.periodMs}
	version := int16(0)
	for _, owner := range c.owners {
		kind, name, _ := strings.Cut(owner, ":")
		req.OwnerPrincipalType = &kind
		req.OwnerPrincipalName = &name
		version = 3
	}
	for _, renewer := range c.renewers {
		kind, name, _ := strings.Cut(renewer, ":")
		req.Renewers = append(req.Renewers, kmsg.CreateDelegationTokenRequestRenewer{PrincipalType: kind, PrincipalName: name})
	}
	resp, err := a.Conn.ControllerAtLeast(a.IO.Context, req, version, "a token for another owner")
	if err != nil {
		return err
	}
	r := resp.(*kmsg.CreateDelegationTokenResponse)
	if err := tokenError(r.ErrorCode); err != nil {
		return err
	}
	created := token{
		ID:        r.TokenID,
		HMAC:      r.HMAC,
		Owner:     r.PrincipalType + ":" + r.PrincipalName,
		Requester: r.TokenRequesterPrincipalType + ":" + r.TokenRequesterPrincipalName,
		Renewers:  append([]string{}, c.renewers...),
		Issued:    r.IssueTimestamp,
		Expiry:    r.ExpiryTimestamp,
		Max:       r.MaxTimestamp,
	}
	if c.asJSON {
		return tool.PrintJSON(a.IO, created)
	}
	a.IO.Printf("Created delegation token with tokenId : %s\n", tool.Printable(r.TokenID))
	printTokens(a.IO, []token{created})
	return nil
}

// changeExpiry renews or expires a token.
func (c command) changeExpiry(a *tool.Admin) error {
	c.say(a, "Calling %s token operation with hmac :%s , %[1]s-time-period :%[3]d\n", c.action, base64.StdEncoding.EncodeToString(c.hmac), c.periodMs)
	var req kmsg.Request = &kmsg.RenewDelegationTokenRequest{HMAC: c.hmac, RenewTimeMillis: c.periodMs}
	if c.action == "expire" {
		req = &kmsg.ExpireDelegationTokenRequest{HMAC: c.hmac, ExpiryPeriodMillis: c.periodMs}
	}
	resp, err := a.Conn.Any(a.IO.Context, req)
	var expiry int64
	switch r := resp.(type) {
	case *kmsg.RenewDelegationTokenResponse:
		expiry = r.ExpiryTimestamp
		err = cmp.Or(err, tokenError(r.ErrorCode))
	case *kmsg.ExpireDelegationTokenResponse:
		expiry = r.ExpiryTimestamp
		err = cmp.Or(err, tokenError(r.ErrorCode))
	}
	if err != nil {
		return err
	}
	if c.asJSON {
		return tool.PrintJSON(a.IO, map[string]int64{"expiryTimestamp": expiry})
	}
	a.IO.Printf("Completed %s operation. New expiry date : %s\n", c.action, dateText(expiry))
	return nil
}

func (c command) describe(a *tool.Admin) error {
	if len(c.owners) == 0 {
		c.say(a, "Calling describe token operation for current user.\n")
	} else {
		c.say(a, "Calling describe token operation for owners: %s\n", listText(c.owners))
	}
	req := kmsg.NewPtrDescribeDelegationTokenRequest()
	for _, owner := range c.owners {
		kind, name, _ := strings.Cut(owner, ":")
		req.Owners = append(req.Owners, kmsg.DescribeDelegationTokenRequestOwner{PrincipalType: kind, PrincipalName: name})
	}
	resp, err := req.RequestWith(a.IO.Context, adminconn.Route(a.Conn.Any))
	if err == nil {
		err = tokenError(resp.ErrorCode)
	}
	if err != nil {
		return err
	}
	tokens := []token{}
	for _, d := range resp.TokenDetails {
		tokens = append(tokens, describedToken(d))
	}
	if c.asJSON {
		return tool.PrintJSON(a.IO, tokens)
	}
	a.IO.Printf("Total number of tokens : %d", len(tokens))
	printTokens(a.IO, tokens)
	return nil
}

// tokenError adds the remedy, because these responses have no message.
func tokenError(code int16) error {
	err := tool.CodeError(code, nil)
	switch kafka.ErrorCode(code) {
	case kafka.ErrDelegationTokenAuthDisabled:
		return tool.WithHint(err, "Set delegation.token.secret.key to the same value on all brokers and controllers.")
	case kafka.ErrDelegationTokenRequestNotAllowed:
		return tool.WithHint(err, "Log in with SASL or a client certificate, and not with a token.")
	}
	return err
}
