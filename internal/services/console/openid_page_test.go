package console

import (
	"net/url"
	"strings"
	"testing"
)

func TestOnlyLocalPagesAreReturnedTo(t *testing.T) {
	for page, want := range map[string]string{
		"/groups/a%2Fb/members?q=..&x=//": "/groups/a%2Fb/members?q=..&x=//", "/topics/@..": "/topics/@..", `/t?q=\d`: "/t?q=%5Cd",
		"/topics?q=" + strings.Repeat("x", maxPageBytes): "/topics", "/" + strings.Repeat("x", maxPageBytes): "/",
		"": "/", "https://other.test/": "/", "//other.test": "/", `/\other.test`: "/", "@other.test": "/", ".other.test": "/",
		"/../other": "/", "/a/%2e%2E/%2e./other": "/", "/.\t./other": "/", "/a\r\nSet-Cookie: a=b": "/", "/..#": "/",
	} {
		if got := localPage(page); got != want {
			t.Errorf("%.50q gives %.50q, want %.50q", page, got, want)
		}
	}
}

func FuzzLocalPage(f *testing.F) {
	f.Add("/topics/../..?a=b")
	f.Fuzz(func(t *testing.T, page string) {
		u, err := url.Parse("https://console.test/kafka" + localPage(page))
		if err != nil || u.Host != "console.test" || !strings.HasPrefix(u.ResolveReference(u).Path, "/kafka/") {
			t.Errorf("%q leads to %v (%v)", page, u, err)
		}
	})
}
