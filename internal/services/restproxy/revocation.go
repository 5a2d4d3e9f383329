package restproxy

import (
	"context"
	"slices"

	"barnabas/internal/httpd"
	"barnabas/internal/services/restproxy/backend"
)

// handleUntilRevoked runs a handler with ctx in place of the request's context. If the caller's revocation
// ends ctx, that is the handler's error.
func handleUntilRevoked(ctx context.Context, r *httpd.Request, handle func(*httpd.Request) (any, error)) (any, error) {
	original := r.Request
	r.Request = original.WithContext(ctx)
	result, err := handle(r)
	r.Request = original
	if revoked := backend.Revocation(ctx); err != nil && revoked != nil {
		return nil, revoked
	}
	return result, err
}

// watchUsers makes the requests of routes end when their user leaves the file of users.
func watchUsers(routes []httpd.Route, a httpd.Authentication) []httpd.Route {
	watched := slices.Clone(routes)
	for i, route := range routes {
		watched[i].Handle = func(r *httpd.Request) (any, error) {
			if a.IsOpen(r.URL) {
				return route.Handle(r)
			}
			ctx, stop := a.Users.Watch(r.Context(), r.Request)
			defer stop()
			return handleUntilRevoked(ctx, r, route.Handle)
		}
	}
	return watched
}
