// Package schemas serves the console's pages about a schema registry with Confluent's API. All
// requests go to the registry as the signed-in user.
package schemas

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/base/workers"
	"barnabas/internal/httpd"
	"barnabas/internal/services/console/backend"
)

// parallelRequests bounds the concurrent requests to the registry for one page.
const parallelRequests = 8

// Routes returns the routes below /api/schemas. The query parameter subject names a subject.
func Routes() []backend.Route {
	name := httpd.Param{Name: "subject", Type: "string", Required: true}
	version := httpd.Param{Name: "version", Type: "integer"}
	return []backend.Route{
		{Method: "GET", Path: "/api/schemas", Summary: "List subjects", Response: backend.Paged[Row]{}, Handle: list,
			Params: backend.PageParams(httpd.Param{Name: "q", Type: "string"})},
		{Method: "POST", Path: "/api/schemas", Summary: "Register a schema", Change: "RegisterSchema", Body: Definition{}, Response: Registered{}, Handle: ofSubject(register),
			Params: []httpd.Param{name, {Name: "create", Type: "boolean", Description: "Refuse the request if the subject exists."}}},
		{Method: "DELETE", Path: "/api/schemas", Summary: "Soft-delete a subject, or the version in the parameter version", Change: "DeleteSubject", Handle: ofSubject(softDelete),
			Params: []httpd.Param{name, version}},
		{Method: "GET", Path: "/api/schemas/subject", Summary: "Describe a subject and one of its versions", Response: Subject{}, Handle: ofSubject(describe),
			Params: []httpd.Param{name, version}},
		{Method: "GET", Path: "/api/schemas/diff", Summary: "Compare the versions in the parameters from and to", Response: Diff{}, Handle: ofSubject(compare),
			Params: []httpd.Param{name, {Name: "from", Type: "integer"}, {Name: "to", Type: "integer"}}},
		{Method: "POST", Path: "/api/schemas/check", Summary: "Check the compatibility of a schema", Safe: true, Body: Definition{}, Response: Check{}, Handle: ofSubject(check),
			Params: []httpd.Param{name}},
		{Method: "PUT", Path: "/api/schemas/compatibility", Summary: "Set a subject's compatibility level", Change: "SetCompatibility", Body: Level{}, Handle: ofSubject(setLevel),
			Params: []httpd.Param{name}},
	}
}

// subject is a request about one subject.
type subject struct {
	*backend.Request
	name string
}

func ofSubject(handle func(subject) (any, error)) func(*backend.Request) (any, error) {
	return func(r *backend.Request) (any, error) {
		// Without a name, the paths of a subject would be those of the whole registry.
		if r.Query("subject") == "" {
			return nil, httpd.Errorf(400, "The subject needs a name.")
		}
		r.Resource = "SUBJECT:" + r.Query("subject")
		return handle(subject{Request: r, name: r.Query("subject")})
	}
}

// do sends a request to a path in which %s stands for the subject.
func (s subject) do(method, path string, body, response any) error {
	return s.Registry.Do(s.Context(), method, fmt.Sprintf(path, backend.Segment(s.name)), body, response)
}

// Reference names a schema that another one imports.
type Reference struct {
	Name    string `json:"name"`
	Subject string `json:"subject"`
	Version int    `json:"version"`
}

// Definition is a schema as the registry takes it.
type Definition struct {
	Type       string      `json:"schemaType"`
	Schema     string      `json:"schema" openapi:"required"`
	References []Reference `json:"references,omitempty"`
}

// Version is a registered schema.
type Version struct {
	Definition
	Version int `json:"version"`
	ID      int `json:"id"`
	// Metadata and RuleSet are as the registry has them.
	Metadata json.RawMessage `json:"metadata,omitempty"`
	RuleSet  json.RawMessage `json:"ruleSet,omitempty"`
}

// version takes a number, or "" for the latest.
func (s subject) version(number string) (v Version, err error) {
	if n, err := strconv.Atoi(number); number != "" && (err != nil || n < 1) {
		return v, httpd.Errorf(400, "A version is a positive number, not %q.", number)
	}
	err = s.do("GET", "/subjects/%s/versions/"+cmp.Or(number, "latest"), nil, &v)
	v.Type = cmp.Or(v.Type, "AVRO")
	return v, err
}

// Row is a subject in the list. Only the name is set if it cannot be read.
type Row struct {
	Subject       string `json:"subject"`
	Type          string `json:"schemaType"`
	Version       int    `json:"version"`
	ID            int    `json:"id"`
	Compatibility string `json:"compatibility"`
}

// list takes the parameters q (part of a name), offset and limit.
func list(r *backend.Request) (any, error) {
	var names []string
	if err := r.Registry.Do(r.Context(), "GET", "/subjects", nil, &names); err != nil {
		return nil, err
	}
	text := strings.ToLower(r.Query("q"))
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.Contains(strings.ToLower(name), text) })
	sorting.Sort(names)
	page, err := backend.Page(r, names)
	if err != nil {
		return nil, err
	}
	rows := make([]Row, len(page.Rows))
	errs := make([]error, len(page.Rows))
	workers.Each(len(rows), parallelRequests, func(i int) {
		rows[i], errs[i] = subject{Request: r, name: page.Rows[i]}.row()
	})
	out := backend.Paged[Row]{Rows: rows, Total: page.Total}
	for i, err := range errs {
		if err != nil {
			out.Lacks("the subject "+page.Rows[i], err)
		}
	}
	return out, nil
}

func (s subject) row() (Row, error) {
	v, err := s.version("")
	if httpd.HasStatus(err, 403, 404) {
		return Row{Subject: s.name}, nil
	} else if err != nil {
		return Row{Subject: s.name}, err
	}
	effective, err := s.config(s.name, inherited)
	return Row{Subject: s.name, Type: v.Type, Version: v.Version, ID: v.ID, Compatibility: effective.level}, err
}

// Subject describes a subject and one of its versions.
type Subject struct {
	backend.Partial
	Versions []int   `json:"versions"`
	Selected Version `json:"selected"`
	// Compatibility is empty if the subject follows DefaultCompatibility.
	Compatibility        string `json:"compatibility"`
	DefaultCompatibility string `json:"defaultCompatibility"`
	// Settings has the subject's own configuration without the level. InheritedSettings has the rest
	// of what applies to it.
	Settings          map[string]json.RawMessage `json:"settings"`
	InheritedSettings map[string]json.RawMessage `json:"inheritedSettings"`
	// Mode is empty if the registry does not report it.
	Mode  string        `json:"mode"`
	Basis backend.Basis `json:"basis"`
}

func describe(s subject) (_ any, err error) {
	var out Subject
	if err := s.do("GET", "/subjects/%s/versions", nil, &out.Versions); err != nil {
		return nil, err
	}
	out.Selected, err = s.version(s.Query("version"))
	if err != nil {
		return nil, err
	}
	out.Selected.Schema = pretty(out.Selected.Schema)
	latest := out.Selected
	if s.Query("version") != "" {
		latest, err = s.version("")
		if err != nil {
			return nil, err
		}
	}
	err = s.addSettings(&out)
	out.Basis = backend.BasisOf(state{Versions: out.Versions, LatestID: latest.ID, Level: out.Compatibility})
	return out, err
}

func compare(s subject) (any, error) {
	from, err := s.version(s.Query("from"))
	if err != nil {
		return nil, err
	}
	to, err := s.version(s.Query("to"))
	if err != nil {
		return nil, err
	}
	return diff(from.Schema, to.Schema), nil
}

// Check is the result of a compatibility check.
type Check struct {
	Compatible bool     `json:"is_compatible"`
	Messages   []string `json:"messages"`
	// Diff compares the schema with the latest version. It is null for a new subject.
	Diff *Diff `json:"diff"`
}

func check(s subject) (any, error) {
	var d Definition
	if err := s.ReadJSON(&d); err != nil {
		return nil, err
	}
	d.Type = cmp.Or(d.Type, "AVRO")
	var c Check
	if err := s.do("POST", "/compatibility/subjects/%s/versions?verbose=true", d, &c); err != nil {
		return nil, err
	}
	// Confluent's registry appends the whole previous schema, which the diff shows better.
	c.Messages = slices.DeleteFunc(append([]string{}, c.Messages...), func(m string) bool { return strings.HasPrefix(m, "{oldSchema:") })
	latest, err := s.version("")
	if httpd.HasStatus(err, 404) {
		return c, nil
	}
	c.Diff = new(diff(latest.Schema, d.Schema))
	return c, err
}
