package registry

import (
	"slices"
	"strings"

	"barnabas/internal/httpd"
	"barnabas/internal/services/registry/catalog"
)

type modeBody struct {
	Mode catalog.Mode `json:"mode" openapi:"required"`
}

type clusterIDs struct {
	Scope struct {
		Path     []string          `json:"path"`
		Clusters map[string]string `json:"clusters"`
	} `json:"scope"`
	ID string `json:"id"`
}

type serverVersion struct {
	Version string `json:"version"`
}

func (g *registry) getConfig(r *httpd.Request) (any, error) {
	if r.Flag("defaultToGlobal") {
		return g.latest(r).ConfigInScope(scopeOf(r)), nil
	}
	return g.latest(r).Config(scopeOf(r))
}

func (g *registry) updateConfig(r *httpd.Request) (any, error) {
	var update catalog.ConfigUpdate
	members, err := g.readBody(r, &update)
	if err != nil {
		return nil, err
	}
	for name, value := range members {
		if string(value) == "null" || string(value) == `""` {
			update.Cleared = append(update.Cleared, name)
		}
	}
	return change(g, r, func(s *catalog.Snapshot) (catalog.ConfigUpdate, []catalog.Record, error) {
		records, err := s.UpdateConfig(scopeOf(r), update)
		return update, records, err
	})
}

func (g *registry) deleteConfig(r *httpd.Request) (any, error) {
	return change(g, r, func(s *catalog.Snapshot) (catalog.Config, []catalog.Record, error) { return s.DeleteConfig(scopeOf(r)) })
}

func (g *registry) getMode(r *httpd.Request) (any, error) {
	if r.Flag("defaultToGlobal") {
		return modeBody{g.latest(r).ModeInScope(scopeOf(r))}, nil
	}
	mode, err := g.latest(r).Mode(scopeOf(r))
	return modeBody{mode}, err
}

func (g *registry) setMode(r *httpd.Request) (any, error) {
	var body modeBody
	if _, err := g.readBody(r, &body); err != nil {
		return nil, err
	}
	mode, err := change(g, r, func(s *catalog.Snapshot) (catalog.Mode, []catalog.Record, error) {
		return s.SetMode(scopeOf(r), string(body.Mode), r.Flag("force"))
	})
	return modeBody{mode}, err
}

func (g *registry) deleteMode(r *httpd.Request) (any, error) {
	mode, err := change(g, r, func(s *catalog.Snapshot) (catalog.Mode, []catalog.Record, error) {
		return s.DeleteMode(scopeOf(r), r.Flag("recursive"))
	})
	return modeBody{mode}, err
}

func (g *registry) listContexts(r *httpd.Request) (any, error) {
	prefix := r.Query("contextPrefix")
	return page(r, slices.DeleteFunc(g.latest(r).Contexts(), func(name string) bool { return !strings.HasPrefix(name, prefix) }), same)
}

func (g *registry) deleteContext(r *httpd.Request) (any, error) {
	return change(g, r, func(s *catalog.Snapshot) (any, []catalog.Record, error) {
		records, err := s.DeleteContext(contextNamed(r.PathValue("context")))
		return nil, records, err
	})
}

func (g *registry) getClusterIDs(*httpd.Request) (any, error) {
	var ids clusterIDs
	ids.Scope.Path = []string{}
	ids.Scope.Clusters = map[string]string{"kafka-cluster": g.store.ClusterID(), "schema-registry-cluster": g.config.clusterName}
	return ids, nil
}

func (g *registry) getServerVersion(*httpd.Request) (any, error) {
	return serverVersion{g.version}, nil
}
