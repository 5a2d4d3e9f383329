package secretkeeper

import (
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/url"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/base/sorting"
	"barnabas/internal/httpd"
	"barnabas/internal/security/credentials/keystore"
	"barnabas/internal/services/kubeapi"
)

// certificateAnnotation identifies the certificate that a starting pod should have.
const certificateAnnotation = "barnabas/certificate"

type outsideConfig struct {
	// selector matches the nodes' pods. It is empty without a listener for clients outside.
	selector string
	// hosts and bootstrap are what the values give.
	hosts     []string
	bootstrap string
	// balancerPort is the port of the load balancer for bootstrap, if there is one.
	balancerPort string
	// services has the registry and Connect if they have an outside address, with what the values give of it.
	services map[string]givenAddress
}

func readOutsideConfig(s *httpd.Settings) outsideConfig {
	return outsideConfig{selector: s.Text("outside.selector", ""), hosts: s.List("outside.hosts", ""),
		bootstrap: s.Text("outside.bootstrap", ""), balancerPort: s.Text("outside.balancer.port", ""), services: readGivenAddresses(s)}
}

// outside is how clients outside Kubernetes reach the brokers. The zero value means that they do not.
type outside struct {
	hosts     []string
	bootstrap string
	services  map[string]serviceAddress
	// starting has the pods whose broker has not started. pending names one of them, or an address that is unknown.
	starting []pod
	pending  error
}

type pod struct {
	Metadata struct {
		Name                string
		Labels, Annotations map[string]string
		DeletionTimestamp   time.Time
	}
	Status struct {
		Phase                 string
		InitContainerStatuses kubeapi.InitContainers
	}
}

func (k *keeper) podsPath() string { return "/api/v1/namespaces/" + k.namespace + "/pods" }

func (k *keeper) listPods(ctx context.Context, selector string) ([]pod, error) {
	var list struct{ Items []pod }
	err := k.api.Send(ctx, http.MethodGet, k.podsPath()+"?labelSelector="+url.QueryEscape(selector), nil, &list)
	return list.Items, err
}

// readOutside adds the addresses that the brokers have found out to those of the values.
func (k *keeper) readOutside(ctx context.Context) (outside, error) {
	if k.outside.selector == "" {
		return outside{}, nil
	}
	pods, err := k.listPods(ctx, k.outside.selector)
	if err != nil {
		return outside{}, err
	}
	o := outside{hosts: slices.Clone(k.outside.hosts)}
	var servers []string
	for _, p := range pods {
		if p.Status.Phase == "Pending" {
			o.starting = append(o.starting, p)
			o.pending = fmt.Errorf("waiting for the pod %s to start", p.Metadata.Name)
		}
		l := p.Status.InitContainerStatuses.Location()
		if l.Host == "" {
			continue
		}
		o.hosts = append(o.hosts, l.Host, cmp.Or(l.BootstrapHost, l.Host))
		if k.outside.balancerPort != "" {
			servers = append(servers, net.JoinHostPort(l.BootstrapHost, k.outside.balancerPort))
		} else {
			servers = append(servers, net.JoinHostPort(l.Host, strconv.Itoa(l.Port)))
		}
	}
	o.hosts = slices.Compact(sorting.Sorted(slices.Values(o.hosts)))
	o.bootstrap = cmp.Or(k.outside.bootstrap, strings.Join(slices.Compact(sorting.Sorted(slices.Values(servers))), ","))
	if o.bootstrap == "" {
		o.pending = errors.New("waiting for the outside addresses of the brokers")
	}
	k.addServiceAddresses(ctx, &o)
	return o, nil
}

// wakeStartingPods annotates pods that may wait for a certificate. A change of a pod makes its kubelet
// refresh the mounted Secrets at once, and not within the next two minutes.
func (k *keeper) wakeStartingPods(ctx context.Context, pods []pod, keyStore []byte) (err error) {
	chain, err := chainOf(keyStore)
	if err != nil {
		return err
	}
	version := fmt.Sprintf("%.8x", sha256.Sum256(chain[0].Raw))
	patch := map[string]any{"metadata": map[string]any{"annotations": map[string]string{certificateAnnotation: version}}}
	for _, p := range pods {
		if p.Status.InitContainerStatuses.Location().Host != "" && p.Metadata.Annotations[certificateAnnotation] != version {
			err = errors.Join(err, k.api.Send(ctx, http.MethodPatch, k.podsPath()+"/"+url.PathEscape(p.Metadata.Name), patch, nil))
		}
	}
	return err
}

// awaitHosts blocks until the key store at path covers hosts. A broker must not advertise an address
// before that, because a client fails its records after a wrong certificate instead of retrying.
func awaitHosts(ctx context.Context, path string, hosts []string, log *slog.Logger) error {
	for isFirst := true; ; isFirst = false {
		keyStore, err := keystore.ReadFile(path)
		if err != nil {
			return err
		}
		chain, err := chainOf(keyStore)
		if err != nil {
			return fmt.Errorf("%s: %w", path, err)
		}
		missing := missingHosts(chain[0], hosts)
		if len(missing) == 0 {
			return nil
		}
		if isFirst {
			log.Warn("the broker waits for a certificate with its outside addresses. A generated one follows shortly; add them to that of security.certificateSecret", "missing", missing)
		}
		retry.Sleep(ctx, time.Second)
		if ctx.Err() != nil {
			return fmt.Errorf("stopped while the certificate lacks %s", strings.Join(missing, ", "))
		}
	}
}
