package console

import (
	"context"
	"errors"
	"net/http"
	"slices"
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/console/assets"
)

type console struct {
	config   config
	version  string
	clusters []*cluster
}

// Run serves a console until ctx ends.
func Run(ctx context.Context, properties map[string]string, env httpd.Environment) (err error) {
	c := &console{version: env.Version}
	c.config, err = readConfig(properties, env.Log)
	if err != nil {
		return err
	}
	defer func() {
		for _, cl := range c.clusters {
			err = errors.Join(err, cl.close())
		}
	}()
	for _, config := range c.config.clusters {
		cl, err := openCluster(config, c.config.public)
		if err != nil {
			return err
		}
		if config.method == methodBasic {
			cl.basic = c.config.http.Authentication
		}
		c.clusters = append(c.clusters, cl)
	}
	listener := c.config.http
	listener.Authentication.ByService = listener.Authentication.Required() || c.hasSignIn()
	server, err := httpd.Start(listener, c.service(), env.Log)
	if err != nil {
		return err
	}
	for _, cl := range c.clusters {
		// Package httpd warns only if its listener is reachable and nothing has authentication.
		if cl.config.method == methodNone && (listener.Authentication.ByService || c.config.public.origin != "") {
			cl.config.log.Warn("whoever reaches the console can use this cluster, which has no authentication")
		}
	}
	env.Ready(server.URLs())
	<-ctx.Done()
	return server.Close()
}

func (c *console) hasSignIn() bool {
	return slices.ContainsFunc(c.clusters, func(cl *cluster) bool { return cl.sessions != nil })
}

func (c *console) service() httpd.Service {
	service := httpd.Service{Name: "console", Title: "Barnabas console", Version: c.version, ContentType: "application/json",
		Rewrite: c.config.public.rewrite, Authenticate: c.authenticate,
		Challenge: "Cookie", // a Basic challenge would open the browser's own dialog
		Routes:    append(assets.Routes(c.config.public.prefix), c.sessionRoutes()...)}
	for _, route := range areaRoutes() {
		service.Routes = append(service.Routes, httpd.Route{Method: route.Method, Path: route.Path, Summary: route.Summary, Params: paramsOf(route),
			Body: route.Body, Response: route.Response, Change: route.Change, Status: http.StatusOK,
			Handle: c.inCluster(func(cl *cluster, r *httpd.Request) (any, error) { return cl.serve(route, r) })})
	}
	for i, route := range service.Routes {
		if strings.HasPrefix(route.Path, "/api/") {
			service.Routes[i].Handle = sameOriginOnly(route.Handle)
			service.Routes[i].Consumes = []string{"application/json"}
		}
	}
	return service
}

// clusterOf returns the cluster that a request's path names, or nil. Named clusters have no default.
func (c *console) clusterOf(r *httpd.Request) *cluster {
	for _, cl := range c.clusters {
		if cl.config.name == r.PathValue(clusterValue) {
			return cl
		}
	}
	return nil
}

// inCluster makes a handler that passes the request's cluster to handle.
func (c *console) inCluster(handle func(*cluster, *httpd.Request) (any, error)) func(*httpd.Request) (any, error) {
	return func(r *httpd.Request) (any, error) {
		if cl := c.clusterOf(r); cl != nil {
			return handle(cl, r)
		}
		return nil, errNoCluster()
	}
}

func errNoCluster() error {
	return httpd.Errorf(404, "The path names no cluster of this console. With several clusters it begins with /clusters/NAME. Reload the page.")
}

// authenticate applies the authentication.method of the request's cluster.
func (c *console) authenticate(r *httpd.Request) error {
	switch cl := c.clusterOf(r); {
	case cl != nil && cl.sessions != nil:
		_, err := cl.sessions.find(r)
		return err
	case cl != nil || c.config.http.Authentication.Users != nil:
		return c.checkBasic(r, cl)
	case firstSegment(r.URL.Path) == "api":
		return errNoCluster()
	}
	return httpd.Errorf(401, "Sign in to a cluster and use this path below /clusters/NAME, or list it in authentication.skip.paths.")
}

// checkBasic checks the user's password if the cluster, or without one the console, asks for it.
func (c *console) checkBasic(r *httpd.Request, cl *cluster) error {
	a := c.config.http.Authentication
	if a.Users == nil || a.IsOpen(r.URL) || (cl != nil && cl.config.method != methodBasic) {
		return nil
	}
	if refusal := a.Users.Authenticate(r); refusal != nil {
		r.SetHeader("WWW-Authenticate", httpd.Challenge)
		return refusal
	}
	return nil
}

// sameOriginOnly refuses the requests of other sites that have no Origin header, such as those for
// images. Package httpd refuses the others.
func sameOriginOnly(handle func(*httpd.Request) (any, error)) func(*httpd.Request) (any, error) {
	return func(r *httpd.Request) (any, error) {
		if site := r.Header.Get("Sec-Fetch-Site"); site != "" && site != "same-origin" && site != "none" {
			return nil, httpd.Errorf(403, "Requests from other sites are refused.")
		}
		return handle(r)
	}
}
