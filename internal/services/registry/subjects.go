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
	"barnabas/internal/services/registry/rights"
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

func listSubjects(in view) (any, error) {
	s := in.State
	prefix := cmp.Or(in.r.Query("subjectPrefix"), ":*:")
	filter := filterOf(in.r)
	subjects := subjectsOf(in.Keep(rights.Describe, s.WithPrefix(prefix, filter)))
	if filter == catalog.DeletedOnly {
		subjects = slices.DeleteFunc(subjects, func(subject string) bool { return len(s.Versions(subject, catalog.Live)) > 0 })
	}
	return page(in.r, subjects, same)
}

func listVersions(in view) (any, error) {
	s := in.State
	filter := filterOf(in.r)
	negative := in.r.Flag("deletedAsNegative")
	if negative && filter == catalog.Live {
		filter = catalog.All
	}
	subject := in.subject()
	if _, err := s.ExistingVersions(subject, min(filter, catalog.All)); err != nil {
		return nil, err
	}
	return page(in.r, s.Versions(subject, filter), func(v *catalog.Version) int32 {
		if negative && v.Deleted {
			return -v.Version
		}
		return v.Version
	})
}

// findVersion returns the version that the path names.
func findVersion(in view, filter catalog.Filter) (*catalog.Version, error) {
	number, err := versionOf(in.r)
	if err != nil {
		return nil, err
	}
	return in.State.VersionInAnyContext(in.subject(), number, filter)
}

func getVersion(in view) (any, error) {
	v, err := findVersion(in, filterOf(in.r))
	return formatted(in.r, in.State, v, err)
}

func getVersionText(in view) (any, error) {
	v, err := findVersion(in, filterOf(in.r))
	response, err := formatted(in.r, in.State, v, err)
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

func listReferrers(in view) (any, error) {
	v, err := findVersion(in, catalog.All)
	if err != nil {
		return nil, err
	}
	var ids []int32
	for _, referrer := range in.Keep(rights.Describe, in.State.Referrers(v, filterOf(in.r))) {
		ids = append(ids, referrer.ID)
	}
	sorting.Sort(ids)
	return page(in.r, slices.Compact(ids), same)
}

func latestWithMetadata(in view) (any, error) {
	keys := in.r.Queries("key")
	values := in.r.Queries("value")
	if len(keys) != len(values) {
		return nil, httpd.Errorf(400, "Each key needs a value.")
	}
	s := in.State
	versions, err := s.ExistingVersions(in.subject(), filterOf(in.r))
	for _, v := range slices.Backward(versions) {
		matches := v.Metadata != nil
		for i, key := range keys {
			matches = matches && v.Metadata.Properties[key] == values[i]
		}
		if matches {
			return formatted(in.r, s, v, nil)
		}
	}
	return nil, cmp.Or(err, catalog.SchemaNotFound())
}

func lookUp(in view) (any, error) {
	v, err := in.State.Search(in.subject(), in.schema, filterOf(in.r))
	return formatted(in.r, in.State, v, err)
}

func register(in view) (any, []catalog.Record, error) {
	subject := in.changedSubject()
	v, records, err := in.State.Register(subject, in.Limit(subject, in.schema), in.takenID(catalog.ContextOf(subject)))
	return registered(in, v, records, err)
}

func (g *registry) tagVersion(r *httpd.Request) (decision, error) {
	var request catalog.TagRequest
	_, bodyErr := g.readBody(r, &request)
	number, err := versionOf(r)
	return func(in view) (any, []catalog.Record, error) {
		subject := in.changedSubject()
		v, records, err := in.State.TagVersion(subject, number, request, in.takenID(catalog.ContextOf(subject)))
		return registered(in, v, records, err)
	}, cmp.Or(bodyErr, err)
}

// registered completes the decision of a registration. v is new if there are records.
func registered(in view, v *catalog.Version, records []catalog.Record, err error) (any, []catalog.Record, error) {
	if err == nil && len(records) > 0 {
		err = in.CheckNewVersion(v, in.schema)
	}
	response, err := formatted(in.r, in.State, v, err)
	return registerResponse{
		ID:         response.ID,
		Version:    response.Version,
		GUID:       response.GUID,
		Definition: response.Definition,
	}, records, err
}

func check(in view) (_ any, err error) {
	number := int32(catalog.AllVersions)
	if in.r.PathValue("version") != "" {
		number, err = versionOf(in.r)
	}
	if err != nil {
		return nil, err
	}
	problems, err := in.State.Check(in.subject(), in.Limit(in.subject(), in.schema), number)
	if !in.r.Flag("verbose") {
		return verdict{Compatible: len(problems) == 0}, err
	}
	// With verbose, Confluent's registry reports an invalid schema as incompatible, not as an error.
	if failure, ok := errors.AsType[*httpd.Error](err); ok && failure.Code == catalog.CodeInvalidSchema {
		problems = []string{failure.Message}
		err = nil
	}
	return verdict{Compatible: len(problems) == 0, Messages: append([]string{}, problems...)}, err
}

func deleteVersion(r *httpd.Request) (decision, error) {
	number, err := versionOf(r)
	return func(in view) (any, []catalog.Record, error) {
		v, records, err := in.State.DeleteVersion(in.changedSubject(), number, r.Flag("permanent"))
		if err == nil {
			number = v // a retry after an unknown outcome must not delete the version before it
		}
		return v, records, err
	}, err
}

func deleteSubject(in view) (any, []catalog.Record, error) {
	return in.State.DeleteSubject(in.changedSubject(), in.r.Flag("permanent"))
}
