package schema

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"strings"

	"barnabas/internal/base/workers"
	"barnabas/internal/cli/short"
	"barnabas/internal/clientkit/recordline"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

// parallelRequests is as many as the registry's client keeps connections for.
const parallelRequests = 4

// row is a version in a list. It has only the subject if the user may not read that.
type row struct {
	Subject string       `json:"subject"`
	Version int32        `json:"version,omitempty"`
	ID      int32        `json:"id,omitempty"`
	Type    schemas.Type `json:"schemaType,omitempty"`
}

func list(c *short.Call) error {
	registry, err := c.Registry()
	if err != nil {
		return err
	}
	rows, err := findVersions(c, registry)
	if err != nil {
		return err
	}
	errs := make([]error, len(rows))
	workers.Each(len(rows), parallelRequests, func(i int) {
		var d registryclient.Description
		d, errs[i] = registry.Describe(c.Context, rows[i].Subject, rows[i].Version)
		rows[i] = row{Subject: rows[i].Subject}
		if errs[i] == nil {
			rows[i] = row{Subject: rows[i].Subject, Version: d.Version, ID: d.ID, Type: d.Type}
		}
	})
	var cells [][]string
	for i, r := range rows {
		// A subject may be denied to the user, or have been deleted since it was listed.
		refusal, refused := errors.AsType[*registryclient.Error](errs[i])
		switch {
		case errs[i] == nil:
			cells = append(cells, []string{r.Subject, fmt.Sprint(r.Version), fmt.Sprint(r.ID), string(r.Type)})
		case refused && (refusal.Status == http.StatusForbidden || refusal.Status == http.StatusNotFound):
			cells = append(cells, []string{r.Subject, "", "", ""})
		default:
			return errs[i]
		}
	}
	return c.Print(rows, []string{"SUBJECT", "VERSION", "ID", "TYPE"}, cells)
}

// findVersions returns all versions of the subjects on the command line, or else the latest of every subject.
func findVersions(c *short.Call, registry *registryclient.Client) ([]row, error) {
	rows := []row{}
	if len(c.Args) == 0 {
		subjects, err := registry.Subjects(c.Context)
		for _, subject := range subjects {
			rows = append(rows, row{Subject: subject, Version: registryclient.Latest})
		}
		return rows, err
	}
	for _, subject := range c.Args {
		versions, err := registry.Versions(c.Context, subject)
		if err != nil {
			return nil, explainAbsence(c, registry, subject, err)
		}
		for _, version := range versions {
			rows = append(rows, row{Subject: subject, Version: version})
		}
	}
	return rows, nil
}

func get(c *short.Call) error {
	d, err := describe(c)
	if err != nil {
		return err
	}
	if c.JSON() {
		return c.PrintJSON(d)
	}
	text := []byte(d.Text)
	var indented bytes.Buffer
	if d.Type != schemas.Protobuf && json.Indent(&indented, text, "", "  ") == nil {
		text = indented.Bytes()
	}
	var out []byte
	for line := range strings.Lines(string(text)) {
		out = recordline.AppendText(out, recordtext.Decoded{Format: "text", Text: []byte(strings.TrimRight(line, "\r\n"))})
		out = append(out, '\n')
	}
	_, err = c.Stdout.Write(out)
	return err
}

func describe(c *short.Call) (d registryclient.Description, err error) {
	if c.Has("id") == (len(c.Args) > 0) || (c.Has("id") && c.Has("version")) {
		return d, short.Usagef("name either a subject, with or without --version, or --id")
	}
	registry, err := c.Registry()
	if err != nil {
		return d, err
	}
	if c.Has("id") {
		id, err := c.Int("id", 1, math.MaxInt32)
		if err != nil {
			return d, err
		}
		return registry.DescribeID(c.Context, int32(id))
	}
	version, err := versionOption(c)
	if err != nil {
		return d, err
	}
	d, err = registry.Describe(c.Context, c.Args[0], version)
	return d, explainAbsence(c, registry, c.Args[0], err)
}
