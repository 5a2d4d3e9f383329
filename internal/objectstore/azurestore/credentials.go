package azurestore

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strings"
	"time"

	"github.com/Azure/azure-sdk-for-go/sdk/azcore"
	"github.com/Azure/azure-sdk-for-go/sdk/azcore/policy"
	"github.com/Azure/azure-sdk-for-go/sdk/azidentity"
	"github.com/Azure/azure-sdk-for-go/sdk/storage/azblob/container"

	"barnabas/internal/base/httpclient"
	"barnabas/internal/objectstore"
)

// lookupTimeout limits one request for a token.
const lookupTimeout = 20 * time.Second

// newAPI returns the SDK's client for the container at a location. It prefers the credentials in the
// order of Aiven's plug-in.
func newAPI(c objectstore.AzureConfig, location url.URL, options *container.ClientOptions, identityClient *http.Client) (*container.Client, error) {
	switch {
	case c.AccountKey != "":
		key, err := container.NewSharedKeyCredential(c.Account, c.AccountKey)
		if err != nil || c.Account == "" {
			return nil, errors.New("an account key must be in base64, and needs the name of its account")
		}
		return container.NewClientWithSharedKeyCredential(location.String(), key, options)
	case c.SASToken != "":
		query, err := url.ParseQuery(strings.TrimPrefix(c.SASToken, "?"))
		if err != nil || !query.Has("sig") {
			return nil, errors.New("a SAS token must be the query of a URL, with the parameter sig")
		}
		location.RawQuery = query.Encode()
		return container.NewClientWithNoCredential(location.String(), options)
	case location.Scheme != "https":
		return nil, errors.New("an http endpoint needs an account key or a SAS token")
	}
	chain, err := azidentity.NewDefaultAzureCredential(&azidentity.DefaultAzureCredentialOptions{
		Transport: boundedClient{client: identityClient, stall: lookupTimeout},
	})
	if err != nil {
		return nil, err
	}
	return container.NewClient(location.String(), identity{chain: chain}, options)
}

// newIdentityClient returns the client that requests tokens. Only TLS goes through the environment's
// proxy: the service of managed identities is local and uses plain HTTP, in which a proxy could read tokens.
func newIdentityClient() *http.Client {
	proxy := func(r *http.Request) (*url.URL, error) {
		if r.URL.Scheme != "https" {
			return nil, nil
		}
		return http.ProxyFromEnvironment(r)
	}
	return httpclient.New(httpclient.Options{Timeout: lookupTimeout, Proxy: proxy})
}

// identity keeps only the text of the chain's errors, so that they are never taken for the store's.
type identity struct{ chain azcore.TokenCredential }

func (i identity) GetToken(ctx context.Context, o policy.TokenRequestOptions) (azcore.AccessToken, error) {
	token, err := i.chain.GetToken(ctx, o)
	if err != nil {
		return token, fmt.Errorf("no Azure credentials could be obtained: %.1000s", strings.Join(strings.Fields(err.Error()), " "))
	}
	return token, nil
}
