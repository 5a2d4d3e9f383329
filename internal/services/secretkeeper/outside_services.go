package secretkeeper

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
)

// givenAddress is what the values say of a service's outside address. Each field may be empty.
type givenAddress struct{ host, port string }

// serviceAddress is how clients outside Kubernetes reach a service.
type serviceAddress struct {
	hosts []string
	// url is a list for the registry, whose clients take several.
	url string
}

func readGivenAddresses(s *httpd.Settings) map[string]givenAddress {
	given := map[string]givenAddress{}
	for _, service := range s.List("outside.services", "") {
		given[service] = givenAddress{host: s.Text("outside."+service+".host", ""), port: s.Text("outside."+service+".port", "")}
	}
	return given
}

func (c outsideConfig) serves(service string) bool {
	_, found := c.services[service]
	return found
}

// allHosts returns the outside hosts of the brokers and the services.
func (o outside) allHosts() []string {
	hosts := slices.Clone(o.hosts)
	for _, service := range sorting.Keys(o.services) {
		hosts = append(hosts, o.services[service].hosts...)
	}
	return hosts
}

// addServiceAddresses completes o. An address that cannot be found is pending, and delays nothing else.
func (k *keeper) addServiceAddresses(ctx context.Context, o *outside) {
	o.services = map[string]serviceAddress{}
	for _, service := range sorting.Keys(k.outside.services) {
		hosts, port, err := k.findServiceAddress(ctx, service, o.bootstrap)
		if err != nil {
			o.pending = errors.Join(o.pending, fmt.Errorf("waiting for the outside address of the Service %s: %w", k.outsideService(service), err))
			continue
		}
		var urls []string
		for _, host := range hosts {
			urls = append(urls, "https://"+net.JoinHostPort(host, port))
		}
		if service != registry {
			urls = urls[:1]
		}
		o.services[service] = serviceAddress{hosts: hosts, url: strings.Join(urls, ",")}
	}
}

// outsideService shortens the registry's name, because that of a Service has at most 63 characters.
func (c config) outsideService(service string) string {
	return c.name + "-external-" + strings.TrimPrefix(service, "schema-")
}

// findServiceAddress returns at least one host. Every machine serves every node port, so without a load
// balancer the hosts are those of the brokers' bootstrap list.
func (k *keeper) findServiceAddress(ctx context.Context, service, bootstrap string) (hosts []string, port string, err error) {
	var s struct {
		Spec struct {
			Ports []struct{ Port, NodePort int }
		}
		Status struct {
			LoadBalancer struct {
				Ingress []struct{ IP, Hostname string }
			}
		}
	}
	err = k.api.Send(ctx, http.MethodGet, "/api/v1/namespaces/"+k.namespace+"/services/"+url.PathEscape(k.outsideService(service)), nil, &s)
	if err != nil || len(s.Spec.Ports) == 0 {
		return nil, "", cmp.Or(err, errors.New("it has no port"))
	}
	number := s.Spec.Ports[0].Port
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		hosts = append(hosts, cmp.Or(ingress.Hostname, ingress.IP))
	}
	if k.outside.balancerPort == "" {
		number = s.Spec.Ports[0].NodePort
		hosts = hostsOf(bootstrap)
	}
	given := k.outside.services[service]
	if given.host != "" {
		hosts = []string{given.host}
	}
	if len(hosts) == 0 {
		return nil, "", errors.New("it has no host yet")
	}
	return hosts, cmp.Or(given.port, strconv.Itoa(number)), nil
}

// hostsOf returns the distinct hosts of a sorted bootstrap list.
func hostsOf(bootstrap string) (hosts []string) {
	for address := range strings.SplitSeq(bootstrap, ",") {
		if host, _, err := net.SplitHostPort(address); err == nil {
			hosts = append(hosts, host)
		}
	}
	return slices.Compact(hosts)
}
