package backupservice

import (
	"log/slog"

	"barnabas/internal/httpd"
	"barnabas/internal/services/access"
)

// listen starts the HTTP listener. The caller must call stop.
func (c connections) listen(service httpd.Service, log *slog.Logger) (urls []string, stop func() error, err error) {
	closeLogins := func() {}
	if c.http.Authentication.ByService {
		logins := access.NewLogins(c.callers.Check())
		closeLogins = logins.Close
		service.Authenticate = func(r *httpd.Request) error { return requireAdministrator(logins, r) }
	}
	server, err := httpd.Start(c.http, service, log)
	if err != nil {
		closeLogins()
		return nil, nil, err
	}
	return server.URLs(), func() error {
		defer closeLogins()
		return server.Close()
	}, nil
}

// requireAdministrator is the check of authentication.method=KAFKA. The status names the topics of all users.
func requireAdministrator(logins *access.Logins, r *httpd.Request) error {
	credentials, err := access.CredentialsOf(r.Request)
	if err != nil {
		return err
	}
	login, err := logins.Verify(r.Context(), credentials)
	if err != nil {
		return err
	}
	r.Author.Principal = login.Principal
	if !login.Administrator {
		return httpd.Errorf(access.CodeForbidden, "%s lacks ALTER on the cluster, which this service requires. "+
			"To make a user an administrator, run: barnabas acl create USER --allow alter --cluster", login.Principal)
	}
	return nil
}
