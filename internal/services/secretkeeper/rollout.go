package secretkeeper

import (
	"context"
	"net/http"
	"net/url"
	"slices"
	"time"
)

const (
	componentLabel = "app.kubernetes.io/component"
	// loginsLabel marks the pods of the services in config.kafkaLogins.
	loginsLabel = "barnabas/logins"
	// startKey is an entry of a service's Secret without which Kubernetes does not start its container.
	startKey = "may-start"
	// restartKey is an entry of a service's Secret from a change of its password until its pods are replaced.
	restartKey = "must-restart"
	// restartAnnotation is the one that kubectl rollout restart sets.
	restartAnnotation = "kubectl.kubernetes.io/restartedAt"
)

// readOutdated returns the services of config.kafkaLogins that still have a pod from before they used Kafka's logins.
func (k *keeper) readOutdated(ctx context.Context, now time.Time) (services []string, err error) {
	pods, err := k.listPods(ctx, k.selector)
	for _, p := range pods {
		service := p.Metadata.Labels[componentLabel]
		if k.usesKafkaLogins(service) && p.Metadata.Labels[loginsLabel] == "" && p.mayRun(now) {
			services = append(services, service)
		}
	}
	return services, err
}

// mayRun is false for a pod that has ended. One on a lost machine stays listed after its time to stop.
func (p pod) mayRun(now time.Time) bool {
	deadline := p.Metadata.DeletionTimestamp
	isOverdue := !deadline.IsZero() && now.After(deadline)
	return p.Status.Phase != "Failed" && p.Status.Phase != "Succeeded" && !isOverdue
}

// hasOwnLogins reports whether some pod of a service needs a file of users or, for the proxy, its own login.
func (k *keeper) hasOwnLogins(service string, r round) bool {
	return k.has(service) && (!k.usesKafkaLogins(service) || slices.Contains(r.outdated, service))
}

// mayStart orders the change to Kafka's logins (invariant 5). Kubernetes replaces the pods of all Deployments
// at once, but a registry with a file knows neither the proxy's callers nor Connect's second login, and one
// with Kafka's logins knows the outdated proxy only once Kafka has that user. So Kafka comes first, then the
// registry, and then its clients. Meanwhile the outdated pods serve.
func (k *keeper) mayStart(service string, r round) bool {
	awaitsKafka := len(r.outdated) > 0 && !k.hasSyncedAccess
	awaitsRegistry := service != registry && slices.Contains(r.outdated, registry)
	awaitsAddress := k.outside.serves(service) && r.outside.pending != nil
	return !awaitsKafka && !awaitsRegistry && !awaitsAddress
}

// restartServices replaces the pods that have an earlier password in their variables.
func (k *keeper) restartServices(ctx context.Context, services []string) error {
	for _, service := range services {
		err := k.changeSecret(ctx, k.secretOf(service), func(data entries) error {
			annotations := map[string]string{restartAnnotation: string(data[restartKey])}
			patch := map[string]any{"spec": map[string]any{"template": map[string]any{"metadata": map[string]any{"annotations": annotations}}}}
			delete(data, restartKey)
			path := "/apis/apps/v1/namespaces/" + k.namespace + "/deployments/" + url.PathEscape(k.name+"-"+service)
			return k.api.Send(ctx, http.MethodPatch, path, patch, nil)
		})
		if err != nil {
			return err
		}
		k.log.Info("replacing the pods of a service whose password has changed", "service", service)
	}
	return nil
}
