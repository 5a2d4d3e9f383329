package registry

import (
	"cmp"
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

func getConfig(in view) (any, error) {
	if in.r.Flag("defaultToGlobal") {
		return in.State.ConfigInScope(scopeOf(in.r)), nil
	}
	return in.State.Config(scopeOf(in.r))
}

func (g *registry) updateConfig(r *httpd.Request) (decision, error) {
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
	return func(in view) (any, []catalog.Record, error) {
		records, err := in.State.UpdateConfig(scopeOf(r), update)
		return update, records, cmp.Or(err, in.CheckAlias(scopeOf(r), update.Alias))
	}, nil
}

func deleteConfig(in view) (any, []catalog.Record, error) {
	return in.State.DeleteConfig(scopeOf(in.r))
}

func getMode(in view) (any, error) {
	if in.r.Flag("defaultToGlobal") {
		return modeBody{in.State.ModeInScope(scopeOf(in.r))}, nil
	}
	mode, err := in.State.Mode(scopeOf(in.r))
	return modeBody{mode}, err
}

func (g *registry) setMode(r *httpd.Request) (decision, error) {
	var body modeBody
	_, err := g.readBody(r, &body)
	return func(in view) (any, []catalog.Record, error) {
		mode, records, err := in.State.SetMode(scopeOf(r), string(body.Mode), r.Flag("force"))
		if mode == catalog.Import {
			err = cmp.Or(in.CheckImport(), err)
		}
		return modeBody{mode}, records, err
	}, err
}

func deleteMode(in view) (any, []catalog.Record, error) {
	mode, records, err := in.State.DeleteMode(scopeOf(in.r), in.r.Flag("recursive"))
	return modeBody{mode}, records, err
}

func listContexts(in view) (any, error) {
	prefix := in.r.Query("contextPrefix")
	return page(in.r, slices.DeleteFunc(in.Contexts(), func(name string) bool { return !strings.HasPrefix(name, prefix) }), same)
}

func deleteContext(r *httpd.Request) (decision, error) {
	context := contextNamed(r.PathValue("context"))
	r.Resource = "CONTEXT:" + context
	return func(in view) (any, []catalog.Record, error) {
		records, err := in.State.DeleteContext(context)
		return nil, records, err
	}, nil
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
