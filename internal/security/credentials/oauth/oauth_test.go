package oauth

import (
	"errors"
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"barnabas/internal/base/testwait"
)

func TestTokensAreCachedAndRefreshed(t *testing.T) {
	var issued, status atomic.Int32
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		id, secret, _ := r.BasicAuth()
		if id != "app" || secret != "hunter2%26" || r.FormValue("scope") != "a b" || r.FormValue("grant_type") != "client_credentials" {
			t.Errorf("request of %s: %v", id, r.Form)
		}
		if status.Load() != 0 {
			http.Error(w, secret, int(status.Load()))
			return
		}
		_, _ = fmt.Fprintf(w, `{"access_token":"t%d","expires_in":100}`, issued.Add(1))
	}))
	defer server.Close()
	c := &ClientCredentials{RefreshFactor: 0.8, Transport: server.Client().Transport, Timeout: testwait.Limit, URL: server.URL,
		ClientID: "app", Secret: "hunter2&", Scope: "a b", Placement: EncodedInHeader}
	for _, step := range []struct {
		second int64
		status int32
		want   string
	}{{0, 0, "t1"}, {79, 0, "t1"}, {80, 0, "t2"}, {170, 503, "t2"}, {180, 503, ""}, {180, 401, ""}} {
		status.Store(step.status)
		token, err := c.Token(t.Context(), time.Unix(step.second, 0))
		if token != step.want || (err == nil) != (token != "") || errors.Is(err, ErrRejected) != (step.status == 401) || strings.Contains(fmt.Sprint(err), "hunter2") {
			t.Errorf("%+v: %q, %v", step, token, err)
		}
	}
}

func TestATokenWithoutALifetimeIsKeptOnlyForACallerThatDiscardsIt(t *testing.T) {
	for untilDiscarded, want := range map[bool]string{false: "t1 t2 t3", true: "t1 t1 t2"} {
		var issued atomic.Int32
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			_, _ = fmt.Fprintf(w, `{"access_token":"t%d"}`, issued.Add(1))
		}))
		t.Cleanup(server.Close)
		c := &ClientCredentials{Transport: server.Client().Transport, URL: server.URL, RefreshFactor: 0.8, UntilDiscarded: untilDiscarded}
		got := []string{mustGet(t, c, time.Unix(0, 0)), mustGet(t, c, time.Unix(0, 0).AddDate(1, 0, 0))}
		c.Discard()
		got = append(got, mustGet(t, c, time.Unix(0, 0).AddDate(1, 0, 0)))
		if strings.Join(got, " ") != want {
			t.Errorf("the tokens are %q, want %s", got, want)
		}
	}
}

func mustGet(t *testing.T, c *ClientCredentials, now time.Time) string {
	t.Helper()
	token, err := c.Token(t.Context(), now)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

func TestCVE_2025_27817_TokenEndpointCannotRedirect(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path != "/token" {
			t.Error("the redirect was followed")
		}
		w.Header().Set("Location", "/other")
		http.Error(w, "hunter2", http.StatusTemporaryRedirect)
	}))
	defer server.Close()
	c := &ClientCredentials{Transport: server.Client().Transport, Timeout: testwait.Limit, URL: server.URL + "/token", ClientID: "app", Secret: "s"}
	if _, err := c.Token(t.Context(), time.Unix(0, 0)); err == nil || strings.Contains(err.Error(), "hunter2") {
		t.Errorf("got %v", err)
	}
}

func TestAnErrorCodeIsShownIfItIsAShortToken(t *testing.T) {
	for body, want := range map[string]string{
		`{"error":"invalid_dpop_proof","error_description":"The header is missing."}`: ": invalid_dpop_proof",
		`{"errorCode":"E0000011","errorSummary":"Invalid token provided"}`:            ": E0000011",
		`{"error":"invalid_tenant","error_codes":[90002]}`:                            ": invalid_tenant (AADSTS90002)",
		`{"error":"the form was a=b"}`:                                                "",
		`{"error":"denied\n"}`:                                                        "",
		`{"error":"wrong_hunter2"}`:                                                   "",
		`{"error":"` + strings.Repeat("a", 65) + `"}`:                                 "",
		`{"error":{"code":400}}`:                                                      "",
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
			http.Error(w, body, http.StatusBadRequest)
		}))
		t.Cleanup(server.Close)
		c := &ClientCredentials{Transport: server.Client().Transport, URL: server.URL, ClientID: "app", Secret: "hunter2"}
		if _, err := c.Token(t.Context(), time.Unix(0, 0)); !strings.HasSuffix(fmt.Sprint(err), "400 Bad Request"+want) {
			t.Errorf("%s: %v", body, err)
		}
	}
}

func FuzzParseResponse(f *testing.F) {
	f.Add([]byte(`{"access_token":"e30.eyJleHAiOjl9.","expires_in":"1e99"}`))
	f.Add([]byte(`{"access_token":"t","expires_in":1e999}`))
	f.Add([]byte(`{"access_token":"t","expires_in":"NaN"}`))
	f.Add([]byte(`{"access_token":"t\n"}`))
	f.Fuzz(func(t *testing.T, body []byte) {
		got, err := parseResponse(body, "")
		if (err == nil) != (got.token != "") || strings.ContainsAny(got.token, "\r\n\x01") {
			t.Errorf("the token is %q, and the error %v", got.token, err)
		}
		for _, lifetime := range []time.Duration{got.expiresIn, got.lifetime(time.Unix(0, 0))} {
			if lifetime < 0 || lifetime > 24*time.Hour {
				t.Errorf("the lifetime is %v", lifetime)
			}
		}
	})
}
