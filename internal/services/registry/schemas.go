package registry

import (
	"cmp"
	"context"
	"slices"
	"strconv"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas"
	"barnabas/internal/formats/schemas/tags"
	"barnabas/internal/httpd"
	"barnabas/internal/services/registry/catalog"
	"barnabas/internal/services/registry/rights"
)

// schemaResponse has no GUID, because older Java clients refuse unknown fields in this response.
type schemaResponse struct {
	catalog.Definition
	SchemaTags []tags.Tagged `json:"schemaTags,omitempty"`
	MaxID      int32         `json:"maxId,omitempty"`
}

type subjectVersion struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
}

type contextID struct {
	Context string `json:"context"`
	ID      int32  `json:"id"`
}

func listTypes(*httpd.Request) (any, error) {
	return []schemas.Type{schemas.JSON, schemas.Protobuf, schemas.Avro}, nil
}

func listSchemas(in view) (any, error) {
	if err := refuseParams(in.r, "resourceType", "associationType", "lifecycle"); err != nil {
		return nil, err
	}
	s := in.State
	versions := s.WithPrefix(in.r.Query("subjectPrefix"), filterOf(in.r))
	var aliases map[string][]string
	if in.r.Flag("aliases") {
		aliases = visibleAliases(in)
		for subject := range aliases {
			versions = append(versions, s.Versions(subject, filterOf(in.r))...)
		}
		sorting.SortFunc(versions, func(a, b *catalog.Version) int {
			return cmp.Or(cmp.Compare(a.Subject, b.Subject), cmp.Compare(a.Version, b.Version))
		})
		versions = slices.Compact(versions)
	}
	versions = in.Keep(rights.Read, versions)
	if in.r.Flag("latestOnly") {
		slices.Reverse(versions)
		versions = slices.CompactFunc(versions, func(a, b *catalog.Version) bool { return a.Subject == b.Subject })
		slices.Reverse(versions)
	}
	if ruleType := in.r.Query("ruleType"); ruleType != "" {
		versions = slices.DeleteFunc(versions, func(v *catalog.Version) bool { return !v.HasRuleType(ruleType) })
	}
	versions, err := window(in.r, versions)
	size := 0
	for _, v := range versions {
		size += len(v.Schema) + versionBytes
	}
	err = cmp.Or(err, reserveResponse(in.r, size))
	if err != nil {
		return nil, err
	}
	return convertAll(versions, func(v *catalog.Version) versionResponse {
		response := responseOf(v)
		response.Aliases = aliases[v.Subject]
		return response
	}), nil
}

// visibleAliases returns the aliases with the request's prefix that the caller may describe, by their targets.
func visibleAliases(in view) map[string][]string {
	visible := map[string][]string{}
	for target, aliases := range in.State.Aliases(in.r.Query("subjectPrefix")) {
		for _, alias := range aliases {
			if in.May(rights.Describe, alias) {
				visible[target] = append(visible[target], alias)
			}
		}
	}
	return visible
}

// versionBytes is about the JSON of a version beside its schema.
const versionBytes = 200

// reserveResponse charges a response with so much text to the request, since a client can be slow
// to read it. No response is refused for its size alone.
func reserveResponse(r *httpd.Request, size int) error {
	if r.ContentLength != 0 {
		return nil // the response repeats the body, which has been charged
	}
	return r.Reserve(min(2*int64(size), r.MaxBodyBytes()))
}

// findByID returns a version with the id in the path.
func (g *registry) findByID(r *httpd.Request) (*catalog.Snapshot, *catalog.Version, error) {
	id, err := strconv.ParseInt(r.PathValue("id"), 10, 32)
	if err != nil {
		return nil, nil, catalog.SchemaNotFound()
	}
	return g.findID(r.Context(), int32(id), catalog.Canonical(r.Query("subject")))
}

// findID waits for the changes of other instances only if they can alter the result. An id never
// changes its schema, so that is a miss, or an id that the subject may have in another context.
func (g *registry) findID(ctx context.Context, id int32, subject string) (*catalog.Snapshot, *catalog.Version, error) {
	s := g.store.Snapshot()
	v := s.Find(id, s.Resolve(subject))
	if v == nil || s.MayMeanOtherContext(v, s.Resolve(subject)) {
		var current bool
		s, current = g.store.Latest(ctx)
		v = s.Find(id, s.Resolve(subject))
		if v == nil && !current {
			return nil, nil, mayExist()
		}
	}
	if v == nil {
		return nil, nil, httpd.Errorf(catalog.CodeSchemaNotFound, "Schema %d not found.", id)
	}
	return s, v, nil
}

// mayExist replaces "not found", which would let a consumer skip a valid record.
func mayExist() error {
	return httpd.Errorf(catalog.CodeTimeout, "This instance does not have the schema, and cannot read the schemas topic to see whether another has registered it.")
}

func (g *registry) getByID(r *httpd.Request) (any, error) {
	s, v, err := g.findByID(r)
	found, err := formatted(r, s, v, err)
	response := schemaResponse{Definition: found.Definition, SchemaTags: found.SchemaTags}
	if err == nil && r.Flag("fetchMaxId") {
		response.MaxID = g.latest(r).MaxID(catalog.ContextOf(v.Subject))
	}
	return response, err
}

func (g *registry) getTextByID(r *httpd.Request) (any, error) {
	s, v, err := g.findByID(r)
	found, err := formatted(r, s, v, err)
	return rawText(found.Schema), err
}

func (g *registry) usersOfID(in view) ([]*catalog.Version, error) {
	s, v, err := g.findByID(in.r)
	if err != nil {
		return nil, err
	}
	return in.Keep(rights.Describe, s.UsersOf(catalog.ContextOf(v.Subject), v.ID, filterOf(in.r))), nil
}

func (g *registry) listSubjectsOfID(in view) (any, error) {
	versions, err := g.usersOfID(in)
	if err != nil {
		return nil, err
	}
	return page(in.r, subjectsOf(versions), same)
}

func (g *registry) listVersionsOfID(in view) (any, error) {
	versions, err := g.usersOfID(in)
	if err != nil {
		return nil, err
	}
	return page(in.r, versions, func(v *catalog.Version) subjectVersion { return subjectVersion{Subject: v.Subject, Version: v.Version} })
}

func (g *registry) getByGUID(r *httpd.Request) (any, error) {
	s := g.store.Snapshot()
	versions := s.ByGUID(r.PathValue("guid"))
	if len(versions) == 0 {
		var current bool
		s, current = g.store.Latest(r.Context())
		versions = s.ByGUID(r.PathValue("guid"))
		if len(versions) == 0 && !current {
			return nil, mayExist()
		}
	}
	if len(versions) == 0 {
		return nil, catalog.SchemaNotFound()
	}
	found, err := formatted(r, s, versions[0], nil)
	return schemaResponse{Definition: found.Definition, SchemaTags: found.SchemaTags}, err
}

func listIDsOfGUID(in view) (any, error) {
	ids := []contextID{}
	for _, v := range in.Keep(rights.Describe, in.State.ByGUID(in.r.PathValue("guid"))) {
		ids = append(ids, contextID{Context: catalog.ContextOf(v.Subject), ID: v.ID})
	}
	sorting.SortFunc(ids, func(a, b contextID) int { return cmp.Or(cmp.Compare(a.Context, b.Context), cmp.Compare(a.ID, b.ID)) })
	return slices.Compact(ids), nil
}
