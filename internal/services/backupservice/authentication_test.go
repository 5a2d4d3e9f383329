package backupservice

import (
	"net/http"
	"testing"

	"barnabas/internal/backup/status"
	"barnabas/internal/testnode/secured"
)

func TestWithKafkasLoginsOnlyAdministratorsReadTheStatus(t *testing.T) {
	node := secured.Start(t)
	node.AddUsers(t, "shop")
	lines := []string{"authentication.method=KAFKA", "bootstrap.servers=" + node.Addr(), "store=file://" + t.TempDir()}
	for key, value := range node.Login("root") {
		lines = append(lines, "client."+key+"="+value)
	}
	i, err := tryStart(t, nil, lines...)
	check(t, err)
	for _, c := range []struct {
		user, password string
		want           int
	}{
		{"root", secured.Password("root"), http.StatusOK},
		{"shop", secured.Password("shop"), http.StatusForbidden},
		{"root", "wrong", http.StatusUnauthorized},
		{"", "", http.StatusUnauthorized},
	} {
		request := must(http.NewRequestWithContext(t.Context(), http.MethodGet, i.url+status.Path, nil))
		request.SetBasicAuth(c.user, c.password)
		response := must(http.DefaultClient.Do(request))
		check(t, response.Body.Close())
		if response.StatusCode != c.want {
			t.Errorf("%s with %q gets status %d, want %d", c.user, c.password, response.StatusCode, c.want)
		}
	}
}
