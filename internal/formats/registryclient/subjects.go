package registryclient

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas"
)

// codeSubjectNotFound is the registry's error code for a subject that it does not have.
const codeSubjectNotFound = 40401

// IsSubjectNotFound reports whether err is the registry's response that it lacks the requested subject, and not
// the subject of a reference.
func IsSubjectNotFound(err error) bool {
	refusal, ok := errors.AsType[*Error](err)
	return ok && errors.Unwrap(err) == nil && refusal.Code == codeSubjectNotFound
}

// Description is a registered schema as the registry has it. It is neither parsed nor cached.
type Description struct {
	// Subject and Version are not set for a schema that was found by its id.
	Subject string `json:"subject,omitempty"`
	Version int32  `json:"version,omitempty"`
	ID      int32  `json:"id"`
	Definition
	Metadata json.RawMessage `json:"metadata,omitempty"`
	RuleSet  json.RawMessage `json:"ruleSet,omitempty"`
}

// Get decodes the response to a GET request for a path with its query.
func (c *Client) Get(ctx context.Context, path string, response any) error {
	return c.call(ctx, http.MethodGet, path, nil, response)
}

// Subjects returns the sorted names of the subjects.
func (c *Client) Subjects(ctx context.Context) (names []string, err error) {
	err = c.Get(ctx, "/subjects", &names)
	sorting.Sort(names)
	return names, err
}

// Versions returns the numbers of a subject's versions.
func (c *Client) Versions(ctx context.Context, subject string) (numbers []int32, err error) {
	err = c.Get(ctx, subjectPath(subject)+"/versions", &numbers)
	return numbers, err
}

// Describe returns a version of a subject, or its Latest.
func (c *Client) Describe(ctx context.Context, subject string, version int32) (d Description, err error) {
	err = c.Get(ctx, subjectPath(subject)+"/versions/"+strconv.Itoa(int(version)), &d)
	d.Type = cmp.Or(d.Type, schemas.Avro)
	return d, err
}

// DescribeID returns the schema of an id.
func (c *Client) DescribeID(ctx context.Context, id int32) (d Description, err error) {
	err = c.Get(ctx, "/schemas/ids/"+strconv.Itoa(int(id)), &d)
	d.ID = id
	d.Type = cmp.Or(d.Type, schemas.Avro)
	return d, err
}

// Add is Register for a caller that does not use the schema, which may therefore have rules. The version is 0
// if the registry does not say it.
func (c *Client) Add(ctx context.Context, subject string, d Definition, normalize bool) (id, version int32, err error) {
	var s stored
	err = c.call(ctx, http.MethodPost, subjectPath(subject)+"/versions?normalize="+strconv.FormatBool(normalize), d.forRequest(), &s)
	return s.ID, s.Version, err
}

// Check reports whether a subject's compatibility level admits a schema, and the reasons if it does not. A
// subject that does not exist admits any.
func (c *Client) Check(ctx context.Context, subject string, d Definition, normalize bool) (compatible bool, reasons []string, err error) {
	var result struct {
		Compatible bool     `json:"is_compatible"`
		Messages   []string `json:"messages"`
	}
	path := "/compatibility" + subjectPath(subject) + "/versions?verbose=true&normalize=" + strconv.FormatBool(normalize)
	err = c.call(ctx, http.MethodPost, path, d.forRequest(), &result)
	if IsSubjectNotFound(err) {
		return true, nil, nil
	}
	// Confluent's registry appends the whole previous schema.
	return result.Compatible, slices.DeleteFunc(result.Messages, func(m string) bool { return strings.HasPrefix(m, "{oldSchema:") }), err
}

// forRequest leaves out the type Avro, because registries that know only Avro refuse the field.
func (d Definition) forRequest() Definition {
	if d.Type == schemas.Avro {
		d.Type = ""
	}
	return d
}
