package updater

import (
	"context"
	"encoding/json"
	"net/http"
	"net/url"

	"barnabas/internal/services/kubeapi"
)

type metadata struct {
	Name, UID, ResourceVersion string
	Generation                 int64
	DeletionTimestamp          string
	Labels, Annotations        map[string]string
}

type statefulSet struct {
	Metadata metadata
	Spec     struct {
		Replicas       int
		Ordinals       struct{ Start int }
		Selector       struct{ MatchLabels map[string]string }
		UpdateStrategy struct{ Type string }
	}
	Status struct {
		ObservedGeneration int64
		UpdateRevision     string
	}
}

type pod struct {
	Metadata metadata
	Spec     struct{ Containers []container }
	Status   struct {
		PodIP                 string
		Conditions            []condition
		InitContainerStatuses kubeapi.InitContainers
	}
}

type container struct {
	Ports          []containerPort
	ReadinessProbe struct{ HTTPGet struct{ Scheme string } }
}

type containerPort struct {
	Name          string
	ContainerPort int
}

type condition struct{ Type, Status string }

// apiClient has the requests of the updater and the locator.
type apiClient struct{ *kubeapi.Client }

// newAPIClient returns a client with the service account of this process's pod.
func newAPIClient() (*apiClient, error) {
	client, err := kubeapi.InPod()
	return &apiClient{Client: client}, err
}

func (c *apiClient) setPath(name string) string {
	return "/apis/apps/v1/namespaces/" + c.Namespace + "/statefulsets/" + url.PathEscape(name)
}

func (c *apiClient) podsPath() string { return "/api/v1/namespaces/" + c.Namespace + "/pods" }

func (c *apiClient) getSet(ctx context.Context, name string) (set statefulSet, err error) {
	err = c.Send(ctx, http.MethodGet, c.setPath(name), nil, &set)
	return set, err
}

// listPods returns the matching pods as they were at one moment after the call began.
func (c *apiClient) listPods(ctx context.Context, selector string) ([]pod, error) {
	var list struct{ Items []pod }
	err := c.Send(ctx, http.MethodGet, c.podsPath()+"?labelSelector="+url.QueryEscape(selector), nil, &list)
	return list.Items, err
}

// evictPod deletes a pod if its disruption budget allows it, and if it has not been replaced.
func (c *apiClient) evictPod(ctx context.Context, p metadata) error {
	eviction := map[string]any{"apiVersion": "policy/v1", "kind": "Eviction", "metadata": map[string]string{"name": p.Name},
		"deleteOptions": map[string]any{"preconditions": map[string]string{"uid": p.UID}}}
	return c.Send(ctx, http.MethodPost, c.podsPath()+"/"+url.PathEscape(p.Name)+"/eviction", eviction, nil)
}

// deletePod deletes a pod unless it has changed since it was listed, as by becoming ready.
func (c *apiClient) deletePod(ctx context.Context, p metadata) error {
	options := map[string]any{"preconditions": map[string]string{"uid": p.UID, "resourceVersion": p.ResourceVersion}}
	return c.Send(ctx, http.MethodDelete, c.podsPath()+"/"+url.PathEscape(p.Name), options, nil)
}

func (c *apiClient) clearRollingUpdate(ctx context.Context, set string) error {
	return c.Send(ctx, http.MethodPatch, c.setPath(set), json.RawMessage(`{"spec":{"updateStrategy":{"rollingUpdate":null}}}`), nil)
}
