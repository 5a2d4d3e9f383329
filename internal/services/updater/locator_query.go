package updater

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"strconv"

	"barnabas/internal/httpd"
	"barnabas/internal/services/kubeapi"
)

// The types of Service by which clients outside reach a broker.
const (
	nodePortType     = "NodePort"
	loadBalancerType = "LoadBalancer"
)

// errUnsuitableMachine marks a failure that waiting does not end.
var errUnsuitableMachine = errors.New("the pod cannot run on this machine")

// locationQuery says what the values give of a location, and where to find the rest.
type locationQuery struct {
	Machine     string `json:"machine"`
	TopologyKey string `json:"topologyKey,omitempty"`
	// Type is that of the broker's Service, or "" without a listener for clients outside.
	Type    string `json:"type,omitempty"`
	Service string `json:"service,omitempty"`
	// AddressType is the preferred one of the machine's addresses.
	AddressType string `json:"addressType,omitempty"`
	// Host and Port are looked up if they are zero.
	Host string `json:"host,omitempty"`
	Port int    `json:"port,omitempty"`
	// BootstrapService, if set, is a load balancer whose address replaces BootstrapHost.
	BootstrapService string `json:"bootstrapService,omitempty"`
	BootstrapHost    string `json:"bootstrapHost,omitempty"`
}

type machine struct {
	Metadata metadata
	Status   struct {
		Addresses []struct{ Type, Address string }
	}
}

type service struct {
	Spec struct {
		Type  string
		Ports []struct{ NodePort int }
	}
	Status struct {
		LoadBalancer struct {
			Ingress []struct{ IP, Hostname string }
		}
	}
}

// readLocationQuery reads the settings of one pod. The pods of a StatefulSet share their arguments,
// so host.ID and port.ID have the values of single brokers, and port.base is added to the id.
func readLocationQuery(s *httpd.Settings) locationQuery {
	q := locationQuery{Machine: s.Text("machine", ""), TopologyKey: s.Text("topology.key", ""),
		Type: s.Choice("type", "", nodePortType, loadBalancerType), Service: s.Text("service", ""), AddressType: s.Text("address.type", ""),
		BootstrapService: s.Text("bootstrap.service", ""), BootstrapHost: s.Text("bootstrap.host", "")}
	if q.Machine == "" {
		s.Fail(errors.New("machine is required"))
	}
	id := s.Int("id", 0, 0, maxPort)
	port := s.Int("port", 0, 0, maxPort)
	if base := s.Int("port.base", 0, 0, maxPort-id); base != 0 {
		port = base + id
	}
	q.Host = s.Text(fmt.Sprint("host.", id), s.Text("host", ""))
	q.Port = int(s.Int(fmt.Sprint("port.", id), port, 0, maxPort))
	// The remaining ones are those of the other brokers.
	s.Prefixed("host.")
	s.Prefixed("port.")
	return q
}

func (q locationQuery) needsMachineAddress() bool { return q.Type == nodePortType && q.Host == "" }

func (q locationQuery) needsService() bool {
	return (q.Type == nodePortType && q.Port == 0) || (q.Type == loadBalancerType && q.Host == "")
}

func (q locationQuery) needsAPIServer() bool {
	return q.TopologyKey != "" || q.needsMachineAddress() || q.needsService() || q.BootstrapService != ""
}

// lookUp completes the location with at most one request for each object.
func (q locationQuery) lookUp(ctx context.Context, api *apiClient) (kubeapi.Location, error) {
	found := kubeapi.Location{Host: q.Host, Port: q.Port, BootstrapHost: q.BootstrapHost, Services: map[string]string{}}
	if q.TopologyKey != "" || q.needsMachineAddress() {
		if err := q.readMachine(ctx, api, &found); err != nil {
			return found, err
		}
	}
	if q.needsService() {
		if err := q.readService(ctx, api, &found); err != nil {
			return found, err
		}
	}
	if q.BootstrapService != "" {
		hosts, err := api.getAssigned(ctx, q.BootstrapService, loadBalancerType)
		if err != nil {
			return found, err
		}
		found.BootstrapHost = hosts[0]
		found.Services[q.BootstrapService] = hosts[0]
	}
	return found, nil
}

func (q locationQuery) readMachine(ctx context.Context, api *apiClient, found *kubeapi.Location) error {
	var m machine
	if err := api.Send(ctx, http.MethodGet, "/api/v1/nodes/"+url.PathEscape(q.Machine), nil, &m); err != nil {
		return err
	}
	if q.TopologyKey != "" {
		found.Rack = m.Metadata.Labels[q.TopologyKey]
		if found.Rack == "" {
			return fmt.Errorf("%w: %s has no label %s. Run \"kubectl label node %[2]s %[3]s=ZONE\", or correct rack.topologyKey",
				errUnsuitableMachine, q.Machine, q.TopologyKey)
		}
	}
	if q.needsMachineAddress() {
		found.Host = m.address(q.AddressType)
		if found.Host == "" {
			return fmt.Errorf("%w: %s has no address. Set external.host", errUnsuitableMachine, q.Machine)
		}
	}
	return nil
}

func (q locationQuery) readService(ctx context.Context, api *apiClient, found *kubeapi.Location) error {
	assigned, err := api.getAssigned(ctx, q.Service, q.Type)
	if err != nil {
		return err
	}
	found.Services[q.Service] = assigned[0]
	if q.Type == loadBalancerType {
		found.Host = assigned[0]
		return nil
	}
	found.Port, err = strconv.Atoi(assigned[0])
	return err
}

// address returns the machine's address of the preferred type, or else its most public one.
func (m machine) address(preferred string) string {
	for _, addressType := range []string{preferred, "ExternalIP", "ExternalDNS", "InternalIP", "InternalDNS", "Hostname"} {
		for _, a := range m.Status.Addresses {
			if a.Type == addressType && a.Address != "" {
				return a.Address
			}
		}
	}
	return ""
}

// getAssigned returns what Kubernetes has assigned to a Service of a type: the host names and then the
// IP addresses of its load balancer, or its node port. The result is not empty.
func (c *apiClient) getAssigned(ctx context.Context, name, serviceType string) ([]string, error) {
	var s service
	if err := c.Send(ctx, http.MethodGet, "/api/v1/namespaces/"+c.Namespace+"/services/"+url.PathEscape(name), nil, &s); err != nil {
		return nil, err
	}
	if s.Spec.Type != serviceType {
		return nil, fmt.Errorf("the Service %s has the type %s instead of %s", name, s.Spec.Type, serviceType)
	}
	if serviceType == nodePortType {
		if len(s.Spec.Ports) == 0 || s.Spec.Ports[0].NodePort == 0 {
			return nil, fmt.Errorf("the Service %s has no node port", name)
		}
		return []string{strconv.Itoa(s.Spec.Ports[0].NodePort)}, nil
	}
	var names, addresses []string
	for _, ingress := range s.Status.LoadBalancer.Ingress {
		if ingress.Hostname != "" {
			names = append(names, ingress.Hostname)
		}
		if ingress.IP != "" {
			addresses = append(addresses, ingress.IP)
		}
	}
	if len(names)+len(addresses) == 0 {
		return nil, fmt.Errorf("the load balancer of the Service %s has no address; see \"kubectl describe service %[1]s\". "+
			"If this Kubernetes has no load balancers, set external.type=NodePort", name)
	}
	return append(names, addresses...), nil
}
