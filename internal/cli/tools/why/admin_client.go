package why

import (
	"context"
	"fmt"
	"net/http"
	"strings"

	"barnabas/internal/config/properties"
	"barnabas/internal/credentials/tlsconfig"
)

// adminAccess is how admin listeners are reached. The zero value is HTTP without a login.
type adminAccess struct {
	tls   *tlsconfig.Config
	login string // USER:PASSWORD
}

// accessKey finds the adminAccess in a command's context.
type accessKey struct{}

// withAdminAccess reads the file of --admin-config. Any ssl.* key selects HTTPS.
func withAdminAccess(ctx context.Context, path string) (context.Context, error) {
	list, err := properties.Read(path)
	if err != nil {
		return nil, fmt.Errorf("--admin-config: %w", err)
	}
	values := properties.Map(list)
	access := adminAccess{login: values["basic.auth.user.info"]}
	for key := range values {
		if strings.HasPrefix(key, "ssl.") && access.tls == nil {
			if access.tls, err = tlsconfig.Load(values); err != nil {
				return nil, fmt.Errorf("--admin-config: %w", err)
			}
		}
	}
	return context.WithValue(ctx, accessKey{}, access), nil
}

// applyAdminAccess adds the TLS and the login of the request's context.
func applyAdminAccess(req *http.Request, transport *http.Transport) {
	access, _ := req.Context().Value(accessKey{}).(adminAccess)
	if access.tls != nil {
		req.URL.Scheme, transport.TLSClientConfig = "https", access.tls.Client(req.URL.Hostname())
	}
	if user, password, ok := strings.Cut(access.login, ":"); ok {
		req.SetBasicAuth(user, password)
	}
}
