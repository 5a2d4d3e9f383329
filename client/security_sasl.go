package client

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kerr"
	"github.com/twmb/franz-go/pkg/sasl"
	bearer "github.com/twmb/franz-go/pkg/sasl/oauth"
	"github.com/twmb/franz-go/pkg/sasl/plain"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"barnabas/internal/credentials/jaas"
	"barnabas/internal/credentials/oauth"
)

const (
	jaasConfig    = "sasl.jaas.config"
	tokenEndpoint = "sasl.oauthbearer.token.endpoint.url"
)

// oauthProperties have an effect with OAUTHBEARER. The list is read only.
var oauthProperties = []string{tokenEndpoint, "sasl.oauthbearer.client.credentials.client.id",
	"sasl.oauthbearer.client.credentials.client.secret", "sasl.oauthbearer.scope", "sasl.oauthbearer.header.urlencode",
	"sasl.oauthbearer.jwt.retriever.class", "sasl.login.callback.handler.class", "sasl.login.connect.timeout.ms",
	"sasl.login.read.timeout.ms", "sasl.login.refresh.window.factor"}

func (v values) saslMechanism() (sasl.Mechanism, error) {
	name := v.text("sasl.mechanism", "GSSAPI")
	if !slices.Contains([]string{"PLAIN", "SCRAM-SHA-256", "SCRAM-SHA-512", "OAUTHBEARER"}, name) {
		return nil, invalid("sasl.mechanism", name, errors.New("must be PLAIN, SCRAM-SHA-256, SCRAM-SHA-512 or OAUTHBEARER; GSSAPI (Kerberos), which is Kafka's default, is not supported"))
	}
	if err := errors.Join(v.refuseClass("sasl.login.class"), v.refuseClass("sasl.client.callback.handler.class"),
		v.refuseClass("sasl.login.callback.handler.class", "OAuthBearerLoginCallbackHandler")); err != nil {
		return nil, err
	}
	options, err := v.jaasOptions()
	if err != nil {
		return nil, invalidSecret(jaasConfig, err)
	}
	if name == "OAUTHBEARER" {
		return v.oauthMechanism(options)
	}
	user, password := options["username"], options["password"]
	if user == "" || password == "" {
		return nil, fmt.Errorf("sasl.mechanism %s needs %s with a username and a password", name, jaasConfig)
	}
	auth := scram.Auth{User: user, Pass: password, IsToken: options.isTrue("tokenauth", false)}
	switch name {
	case "SCRAM-SHA-256":
		return auth.AsSha256Mechanism(), nil
	case "SCRAM-SHA-512":
		return auth.AsSha512Mechanism(), nil
	}
	return plain.Auth{User: user, Pass: password}.AsMechanism(), nil
}

func (v values) jaasOptions() (values, error) {
	if v.text(jaasConfig, "") == "" {
		return nil, nil
	}
	module, err := jaas.Parse(v[jaasConfig])
	if err != nil {
		return nil, err
	}
	_, class, _ := strings.Cut(module.Class, "org.apache.kafka.common.security.")
	if !slices.Contains([]string{"plain.PlainLoginModule", "scram.ScramLoginModule", "oauthbearer.OAuthBearerLoginModule"}, class) {
		return nil, errors.New("the login module must be Kafka's PlainLoginModule, ScramLoginModule or OAuthBearerLoginModule, with its package")
	}
	return module.Options, nil
}

func (v values) oauthMechanism(options values) (sasl.Mechanism, error) {
	for _, name := range slices.Sorted(maps.Keys(v)) {
		if strings.HasPrefix(name, "sasl.oauthbearer.assertion.") && strings.HasSuffix(name, "file") && v.text(name, "") != "" {
			return nil, invalid(name, v[name], errors.New("JWT assertions are not supported, only client credentials and token files"))
		}
	}
	if err := v.refuseClass("sasl.oauthbearer.jwt.retriever.class", "DefaultJwtRetriever", "ClientCredentialsJwtRetriever", "FileJwtRetriever"); err != nil {
		return nil, err
	}
	token, err := v.tokenSource(options)
	if err != nil {
		return nil, err
	}
	extensions := map[string]string{}
	for name, value := range options {
		if name, ok := strings.CutPrefix(name, "extension_"); ok {
			extensions[name] = value
		}
	}
	return bearer.Oauth(func(ctx context.Context) (bearer.Auth, error) {
		value, err := token(ctx)
		if errors.Is(err, oauth.ErrRejected) {
			err = fmt.Errorf("%w: %w", kerr.SaslAuthenticationFailed, err)
		}
		return bearer.Auth{Token: value, Extensions: extensions}, err
	}), nil
}

func (v values) tokenSource(options values) (func(context.Context) (string, error), error) {
	endpoint, err := url.Parse(v.text(tokenEndpoint, ""))
	if err != nil || !slices.Contains([]string{"http", "https", "file"}, endpoint.Scheme) {
		return nil, invalidSecret(tokenEndpoint, errors.New("OAUTHBEARER needs an http, https or file URL; unsecured tokens from JAAS options are not supported"))
	}
	if endpoint.Scheme == "file" {
		path := cmp.Or(endpoint.Path, endpoint.Opaque)
		if _, err := oauth.FromFile(path); err != nil {
			return nil, fmt.Errorf("%s: %w", tokenEndpoint, err)
		}
		return func(context.Context) (string, error) { return oauth.FromFile(path) }, nil
	}
	// As in Java, the ssl.* options for the token endpoint are JAAS options.
	secure, err := options.tlsConfig()
	if err != nil {
		return nil, invalidSecret(jaasConfig, err)
	}
	factor, _ := decimal(v.text("sasl.login.refresh.window.factor", "0.8")) // checked by Options
	const credentials = "sasl.oauthbearer.client.credentials.client."
	source := &oauth.ClientCredentials{
		Transport:     &http.Transport{TLSClientConfig: secure(endpoint.Hostname()), DisableKeepAlives: true},
		Timeout:       max(v.milliseconds("sasl.login.connect.timeout.ms", 10_000)+v.milliseconds("sasl.login.read.timeout.ms", 10_000), time.Second),
		URL:           endpoint.String(),
		ClientID:      v.text(credentials+"id", options["clientId"]),
		Secret:        v.text(credentials+"secret", options["clientSecret"]),
		Scope:         v.text("sasl.oauthbearer.scope", options["scope"]),
		URLEncode:     v.isTrue("sasl.oauthbearer.header.urlencode", false),
		RefreshFactor: min(max(factor, 0.5), 1),
	}
	if source.ClientID == "" || source.Secret == "" {
		return nil, fmt.Errorf("OAUTHBEARER needs %sid and %[1]ssecret, or the JAAS options clientId and clientSecret", credentials)
	}
	return func(ctx context.Context) (string, error) { return source.Token(ctx, time.Now()) }, nil
}
