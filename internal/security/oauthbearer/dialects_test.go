package oauthbearer

import (
	"cmp"
	"testing"
	"time"

	"barnabas/internal/security/credentials/oauth"
	"barnabas/internal/security/openidtest"
)

func TestAClientLogsInWithTheTokenOfEachProvider(t *testing.T) {
	openidtest.EachDialect(t, func(t *testing.T, d openidtest.Dialect) {
		provider := openidtest.StartDialect(t, d)
		provider.Change(func(b *openidtest.Behavior) { b.ClientSecret = "secret" })
		o := testOptions(provider.KeysURL, "expected.issuer="+provider.URL, "expected.audience="+cmp.Or(d.Audience, "account"), "scope.claim.name=scp")
		o.Now = time.Now
		client := &oauth.ClientCredentials{Transport: provider.Client().Transport, URL: provider.URL + "/token",
			ClientID: openidtest.ClientID, Secret: "secret", Scope: d.ClientScope}
		token := must(client.Token(t.Context(), time.Now()))
		want := map[string]string{"standard": "User:id-console", "Entra ID": "User:id-console", "Okta": "User:console"}[d.Name]
		if _, id, err := open(t, o).Mechanism().Start().Step([]byte("n,,\x01auth=Bearer " + token + "\x01\x01")); id == nil || id.Principal != want {
			t.Errorf("%v, %v", id, err)
		}
	})
}
