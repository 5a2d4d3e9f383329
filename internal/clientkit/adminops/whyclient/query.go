// Package whyclient reads the reports /topics/why and /groups/why from the admin listeners of
// Barnabas brokers, which it finds over the Kafka protocol.
//
// An admin listener knows nothing of ACLs. A caller that acts for a Kafka user checks first that
// the user may describe the topic or the group.
package whyclient

import (
	"cmp"
	"context"
	"crypto/tls"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strings"
	"time"

	"barnabas/internal/base/httpclient"
)

// Access says how admin listeners are reached, and how errors tell the user to change that.
type Access struct {
	// TLS returns the configuration for a host. Nil selects HTTP.
	TLS func(host string) *tls.Config
	// Authorization is the value of that header, or empty.
	Authorization string
	// Setting says where a client property is set, with %s for its name.
	Setting string
	// AddressOption is the option that names an admin listener directly, if there is one.
	AddressOption string
	// Explain, if set, rewrites the errors of Kafka requests.
	Explain func(error) error
}

// ConsoleAccess returns the Access of the web console. config is nil for HTTP.
func ConsoleAccess(config *tls.Config, authorization string) Access {
	a := Access{Authorization: authorization, Setting: "admin.listener.%s in the console's configuration"}
	if config != nil {
		a.TLS = func(host string) *tls.Config {
			c := config.Clone()
			c.ServerName = host
			return c
		}
	}
	return a
}

func (a Access) apply(req *http.Request, options *httpclient.Options) {
	if a.TLS != nil {
		options.TLS = a.TLS(req.URL.Hostname())
		req.URL.Scheme = "https"
	}
	if a.Authorization != "" {
		req.Header.Set("Authorization", a.Authorization)
	}
}

// advise returns advice that names AddressOption, or nothing without that option.
func (a Access) advise(format string) string {
	if a.AddressOption == "" {
		return ""
	}
	return fmt.Sprintf(format, a.AddressOption)
}

func (a Access) explain(err error) error {
	if a.Explain == nil {
		return err
	}
	return a.Explain(err)
}

// Query names a why page. Subject is "topic" or "group".
type Query struct{ Subject, Name string }

// stuckQuery names the one page that has no parameter.
var stuckQuery = Query{Subject: "stuck"}

// shareSubject names the page of a leader about a share group.
const shareSubject = "share"

func (q Query) url(address string) url.URL {
	if q.Subject == shareSubject {
		return url.URL{Scheme: "http", Host: address, Path: "/shares/why", RawQuery: url.Values{"group": {q.Name}}.Encode()}
	}
	if q == stuckQuery {
		return url.URL{Scheme: "http", Host: address, Path: "/groups/stuck"}
	}
	return url.URL{Scheme: "http", Host: address, Path: "/" + q.Subject + "s/why", RawQuery: url.Values{q.Subject: {q.Name}}.Encode()}
}

// adminResponse is a response of an admin listener.
type adminResponse struct {
	page    []byte // JSON; nil if the node refused
	refusal string
	// cluster and node identify the sender. They are empty if it does not say.
	cluster, node string
}

// AskDirectly asks a node that was not looked up. It must be one of the given cluster,
// unless that is empty.
func (q Query) AskDirectly(ctx context.Context, access Access, address, cluster string) ([]byte, error) {
	r, err := q.ask(ctx, access, address)
	switch {
	case err != nil:
		return nil, err
	case cluster != "" && r.cluster != cluster:
		return nil, fmt.Errorf("%s is the admin listener of %s, and --bootstrap-server names cluster %s", address, r.sender(), cluster)
	case r.page != nil:
		return r.page, nil
	case r.node != "":
		return nil, fmt.Errorf("%s (response of %s at %s; --bootstrap-server without --admin finds the responsible node)", r.refusal, r.sender(), address)
	}
	return nil, errors.New(r.refusal)
}

func (r *adminResponse) sender() string {
	if r.node == "" {
		return "a node that does not identify itself"
	}
	return fmt.Sprintf("node %s of cluster %s", r.node, r.cluster)
}

// adminLimit bounds what is read of a page.
const adminLimit = 64 << 20

// ask reads the page from the admin listener at address.
func (q Query) ask(ctx context.Context, access Access, address string) (*adminResponse, error) {
	target := q.url(address)
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, target.String(), nil)
	if err != nil {
		return nil, fmt.Errorf("admin listener %s: it must be host:port", address)
	}
	options := httpclient.Options{Timeout: time.Minute, HeaderTimeout: 30 * time.Second}
	access.apply(req, &options)
	resp, err := httpclient.New(options).Do(req)
	if err != nil {
		return nil, fmt.Errorf("no Barnabas admin listener responds at %s (see barnabas.admin.listener%s): %w", address, access.advise(", or name another with %s"), err)
	}
	body, err := io.ReadAll(io.LimitReader(resp.Body, adminLimit))
	if err := cmp.Or(err, resp.Body.Close()); err != nil {
		return nil, err
	}
	r := &adminResponse{cluster: resp.Header.Get("Barnabas-Cluster-Id"), node: resp.Header.Get("Barnabas-Node-Id")}
	switch {
	case resp.StatusCode == http.StatusUnauthorized:
		return nil, fmt.Errorf("the admin listener at %s needs a valid login: set %s", address, fmt.Sprintf(access.Setting, "basic.auth.user.info"))
	case resp.StatusCode == http.StatusBadRequest && strings.Contains(string(body), "to an HTTPS server"):
		return nil, fmt.Errorf("the admin listener at %s uses TLS: set %s", address, fmt.Sprintf(access.Setting, "ssl.truststore.location"))
	case resp.StatusCode == http.StatusOK && json.Valid(body):
		r.page = body
	case resp.StatusCode != http.StatusOK && len(body) > 0 && resp.Header.Get("Cache-Control") == "no-store": // not the server's own 404
		r.refusal = strings.TrimSpace(string(body))
	default:
		return nil, fmt.Errorf("the server at %s is not the admin listener of a Barnabas node (see barnabas.admin.listener%s)", address, access.advise(", or name another with %s"))
	}
	return r, nil
}
