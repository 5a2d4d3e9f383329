package secretkeeper

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"maps"
	"net/http"
	"net/url"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/services/kubeapi"
)

// The label of the keeper's Secrets. They must not have app.kubernetes.io/instance, because Argo CD
// prunes objects with that label that are not in the manifests.
const (
	managerLabel = "app.kubernetes.io/managed-by"
	manager      = "barnabas"
)

// entries is the content of a Secret.
type entries map[string][]byte

type secret struct {
	Metadata struct {
		Name, ResourceVersion string
		Labels, Annotations   map[string]string
	}
	Data entries
}

func (k *keeper) secretPath(name string) string {
	return "/api/v1/namespaces/" + k.namespace + "/secrets/" + url.PathEscape(name)
}

// readSecret returns a Secret, which has no resource version if it does not exist.
func (k *keeper) readSecret(ctx context.Context, name string) (s secret, err error) {
	err = k.api.Send(ctx, http.MethodGet, k.secretPath(name), nil, &s)
	if errors.Is(err, kubeapi.ErrNotFound) {
		return secret{}, nil
	}
	return s, err
}

func (s secret) exists() bool { return s.Metadata.ResourceVersion != "" }

// readUsersSecret returns the content of a Secret that the chart's value names.
func (k *keeper) readUsersSecret(ctx context.Context, value, name string) (entries, error) {
	s, err := k.readSecret(ctx, name)
	if err == nil && !s.exists() {
		err = fmt.Errorf("%s: the namespace %s has no Secret %s", value, k.namespace, name)
	}
	return s.Data, err
}

// changeSecret lets edit change a copy of a Secret's content, and stores the result if it differs. It
// fails if the Secret has changed since it was read, so two keepers cannot both generate a value.
func (k *keeper) changeSecret(ctx context.Context, name string, edit func(entries) error) error {
	s, err := k.openSecret(ctx, name)
	if err != nil {
		return err
	}
	next := entries{}
	maps.Copy(next, s.Data)
	if err := edit(next); err != nil {
		return err
	}
	changes := entries{} // nil removes an entry
	for _, key := range slices.Concat(slices.Collect(maps.Keys(s.Data)), slices.Collect(maps.Keys(next))) {
		if !bytes.Equal(s.Data[key], next[key]) {
			changes[key] = next[key]
		}
	}
	if len(changes) == 0 {
		return nil
	}
	patch := map[string]any{"metadata": map[string]string{"resourceVersion": s.Metadata.ResourceVersion}, "data": changes}
	if err := k.api.Send(ctx, http.MethodPatch, k.secretPath(name), patch, nil); err != nil {
		return err
	}
	k.log.Info("changed a Secret", "secret", name, "keys", sorting.Keys(changes))
	return nil
}

// replaceSecret gives a Secret exactly this content.
func (k *keeper) replaceSecret(ctx context.Context, name string, content entries) error {
	return k.changeSecret(ctx, name, func(data entries) error {
		clear(data)
		maps.Copy(data, content)
		return nil
	})
}

// openSecret returns one of the keeper's Secrets, and creates it empty if it is absent. It creates by
// server-side apply, because a Role can limit that to certain names, unlike a POST.
func (k *keeper) openSecret(ctx context.Context, name string) (secret, error) {
	s, err := k.readSecret(ctx, name)
	if err == nil && !s.exists() {
		empty := map[string]any{"apiVersion": "v1", "kind": "Secret",
			"metadata": map[string]any{"name": name, "labels": map[string]string{managerLabel: manager}}}
		err = k.api.Apply(ctx, k.secretPath(name), "barnabas-create", empty, &s)
	}
	if err == nil && s.Metadata.Labels[managerLabel] != manager {
		err = fmt.Errorf("the Secret %s lacks the label %s=%s, so it is not overwritten: give that Secret another name", name, managerLabel, manager)
	}
	return s, err
}
