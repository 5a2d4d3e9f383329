package registry

import (
	"cmp"
	"encoding/json"
	"errors"
	"slices"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/tags"
	"barnabas/internal/httpd"
	"barnabas/internal/services/registry/catalog"
)

// schemaRequest is the body of a registration, a lookup or a check.
type schemaRequest struct {
	catalog.Request
}

type versionResponse struct {
	Subject string `json:"subject"`
	Version int32  `json:"version"`
	ID      int32  `json:"id"`
	GUID    string `json:"guid"`
	catalog.Definition
	Deleted bool `json:"deleted,omitempty"`
	// These are present only if a query parameter asks for them.
	SchemaTags []tags.Tagged `json:"schemaTags,omitempty"`
	Aliases    []string      `json:"aliases,omitempty"`
}

func responseOf(v *catalog.Version) versionResponse {
	return versionResponse{Subject: v.Subject, Version: v.Version, ID: v.ID, GUID: v.GUID(), Definition: v.Served(), Deleted: v.Deleted}
}

type registerResponse struct {
	ID      int32  `json:"id"`
	Version int32  `json:"version"`
	GUID    string `json:"guid"`
	catalog.Definition
}

// verdict is the response to a compatibility check. Only a verbose request gets Messages. The name of the
// type is public: /openapi.json has it as the name of a component schema.
type verdict struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages,omitzero"`
}

func (g *registry) readSchema(r *httpd.Request) (catalog.Request, error) {
	var body schemaRequest
	_, err := g.readBody(r, &body)
	body.Normalize = r.Flag("normalize")
	body.Force = r.Flag("force")
	return body.Request, err
}

// formatted returns a version with its schema in the format that the request asks for.
func formatted(r *httpd.Request, s *catalog.Snapshot, v *catalog.Version, err error) (response versionResponse, _ error) {
	if err != nil {
		return response, err
	}
	response = responseOf(v)
	switch format := r.Query("referenceFormat"); format {
	case "":
	case "qualified":
		response.References = v.QualifiedReferences()
	default:
		return response, httpd.Errorf(catalog.CodeNotPermitted, "The referenceFormat %.100q is not supported; use qualified.", format)
	}
	response.SchemaTags, err = s.FindTags(v, r.Queries("findTags"))
	if err != nil {
		return response, err
	}
	response.Schema, err = s.Formatted(v, r.Query("format"))
	return response, cmp.Or(err, reserveResponse(r, len(response.Schema)))
}

func subjectsOf(versions []*catalog.Version) []string {
	subjects := convertAll(versions, func(v *catalog.Version) string { return v.Subject })
	return slices.Compact(subjects)
}

func (g *registry) listSubjects(r *httpd.Request) (any, error) {
	s := g.latest(r)
	prefix := cmp.Or(r.Query("subjectPrefix"), ":*:")
	filter := filterOf(r)
	subjects := subjectsOf(s.WithPrefix(prefix, filter))
	if filter == catalog.DeletedOnly {
		subjects = slices.DeleteFunc(subjects, func(subject string) bool { return len(s.Versions(subject, catalog.Live)) > 0 })
	}
	return page(r, subjects, same)
}

func (g *registry) listVersions(r *httpd.Request) (any, error) {
	s := g.latest(r)
	filter := filterOf(r)
	negative := r.Flag("deletedAsNegative")
	if negative && filter == catalog.Live {
		filter = catalog.All
	}
	subject := s.Resolve(scopeOf(r))
	if _, err := s.ExistingVersions(subject, min(filter, catalog.All)); err != nil {
		return nil, err
	}
	return page(r, s.Versions(subject, filter), func(v *catalog.Version) int32 {
		if negative && v.Deleted {
			return -v.Version
		}
		return v.Version
	})
}

// findVersion returns the version that the path names.
func (g *registry) findVersion(r *httpd.Request, filter catalog.Filter) (*catalog.Snapshot, *catalog.Version, error) {
	number, err := versionOf(r)
	if err != nil {
		return nil, nil, err
	}
	s := g.latest(r)
	v, err := s.VersionInAnyContext(s.Resolve(scopeOf(r)), number, filter)
	return s, v, err
}

func (g *registry) getVersion(r *httpd.Request) (any, error) {
	s, v, err := g.findVersion(r, filterOf(r))
	return formatted(r, s, v, err)
}

func (g *registry) getVersionText(r *httpd.Request) (any, error) {
	s, v, err := g.findVersion(r, filterOf(r))
	response, err := formatted(r, s, v, err)
	return rawText(response.Schema), err
}

// rawText returns a schema's text as the whole body. Only Protobuf's is not JSON.
func rawText(text string) httpd.Raw {
	raw := httpd.Raw{Body: []byte(text)}
	if !json.Valid(raw.Body) {
		raw.ContentType = "text/plain; charset=utf-8"
	}
	return raw
}

func (g *registry) listReferrers(r *httpd.Request) (any, error) {
	s, v, err := g.findVersion(r, catalog.All)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, referrer := range s.Referrers(v, filterOf(r)) {
		ids = append(ids, referrer.ID)
	}
	sorting.Sort(ids)
	return page(r, slices.Compact(ids), same)
}

func (g *registry) latestWithMetadata(r *httpd.Request) (any, error) {
	keys := r.Queries("key")
	values := r.Queries("value")
	if len(keys) != len(values) {
		return nil, httpd.Errorf(400, "Each key needs a value.")
	}
	s := g.latest(r)
	versions, err := s.ExistingVersions(s.Resolve(scopeOf(r)), filterOf(r))
	for _, v := range slices.Backward(versions) {
		matches := v.Metadata != nil
		for i, key := range keys {
			matches = matches && v.Metadata.Properties[key] == values[i]
		}
		if matches {
			return formatted(r, s, v, nil)
		}
	}
	return nil, cmp.Or(err, catalog.SchemaNotFound())
}

func (g *registry) lookUp(r *httpd.Request) (any, error) {
	request, err := g.readSchema(r)
	if err != nil {
		return nil, err
	}
	s := g.latest(r)
	v, err := s.Search(s.Resolve(scopeOf(r)), request, filterOf(r))
	return formatted(r, s, v, err)
}

func (g *registry) register(r *httpd.Request) (any, error) {
	request, err := g.readSchema(r)
	if err != nil {
		return nil, err
	}
	return g.addVersion(r, func(s *catalog.Snapshot, subject string, takenID int32) (*catalog.Version, []catalog.Record, error) {
		return s.Register(subject, request, takenID)
	})
}

func (g *registry) tagVersion(r *httpd.Request) (any, error) {
	var request catalog.TagRequest
	_, bodyErr := g.readBody(r, &request)
	number, err := versionOf(r)
	if err := cmp.Or(bodyErr, err); err != nil {
		return nil, err
	}
	return g.addVersion(r, func(s *catalog.Snapshot, subject string, takenID int32) (*catalog.Version, []catalog.Record, error) {
		return s.TagVersion(subject, number, request, takenID)
	})
}

func (g *registry) addVersion(r *httpd.Request,
	register func(s *catalog.Snapshot, subject string, takenID int32) (*catalog.Version, []catalog.Record, error)) (any, error) {
	return changeWithIDs(g, r, func(s *catalog.Snapshot, takenID func(string) int32) (registerResponse, []catalog.Record, error) {
		subject := s.Resolve(scopeOf(r))
		v, records, err := register(s, subject, takenID(catalog.ContextOf(subject)))
		response, err := formatted(r, s, v, err)
		return registerResponse{
			ID:         response.ID,
			Version:    response.Version,
			GUID:       response.GUID,
			Definition: response.Definition,
		}, records, err
	})
}

func (g *registry) check(r *httpd.Request) (any, error) {
	request, err := g.readSchema(r)
	number := int32(catalog.AllVersions)
	if err == nil && r.PathValue("version") != "" {
		number, err = versionOf(r)
	}
	if err != nil {
		return nil, err
	}
	s := g.latest(r)
	problems, err := s.Check(s.Resolve(scopeOf(r)), request, number)
	if !r.Flag("verbose") {
		return verdict{Compatible: len(problems) == 0}, err
	}
	// With verbose, Confluent's registry reports an invalid schema as incompatible, not as an error.
	if failure, ok := errors.AsType[*httpd.Error](err); ok && failure.Code == catalog.CodeInvalidSchema {
		problems = []string{failure.Message}
		err = nil
	}
	return verdict{Compatible: len(problems) == 0, Messages: append([]string{}, problems...)}, err
}

func (g *registry) deleteVersion(r *httpd.Request) (any, error) {
	number, err := versionOf(r)
	if err != nil {
		return nil, err
	}
	return change(g, r, func(s *catalog.Snapshot) (int32, []catalog.Record, error) {
		v, records, err := s.DeleteVersion(s.Resolve(scopeOf(r)), number, r.Flag("permanent"))
		if err == nil {
			number = v // a retry after an unknown outcome must not delete the version before it
		}
		return v, records, err
	})
}

func (g *registry) deleteSubject(r *httpd.Request) (any, error) {
	return change(g, r, func(s *catalog.Snapshot) ([]int32, []catalog.Record, error) {
		return s.DeleteSubject(s.Resolve(scopeOf(r)), r.Flag("permanent"))
	})
}
