package schema

import (
	"encoding/json"
	"fmt"
	"io"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/textfile"
	"barnabas/internal/cli/short"
	"barnabas/internal/cli/tool"
	"barnabas/internal/formats/registryclient"
	"barnabas/internal/formats/schemas"
)

func register(c *short.Call) error {
	d, registry, err := prepare(c)
	if err != nil {
		return err
	}
	r := row{Subject: c.Args[0], Type: d.Type}
	r.ID, r.Version, err = registry.Add(c.Context, r.Subject, d, c.Has("normalize"))
	if err != nil {
		return err
	}
	if r.Version == 0 {
		r.Version, _ = registry.VersionOf(c.Context, r.ID, r.Subject) // the schema is registered even if this fails
	}
	switch {
	case c.JSON():
		return c.PrintJSON(r)
	case r.Version == 0:
		c.Printf("%s has the schema, with the id %d.\n", tool.Printable(r.Subject), r.ID)
	default:
		c.Printf("%s has the schema as version %d, with the id %d.\n", tool.Printable(r.Subject), r.Version, r.ID)
	}
	return nil
}

func check(c *short.Call) error {
	d, registry, err := prepare(c)
	if err != nil {
		return err
	}
	subject := c.Args[0]
	compatible, reasons, err := registry.Check(c.Context, subject, d, c.Has("normalize"))
	if err != nil {
		return err
	}
	// A mistyped subject accepts any schema.
	if isAbsent(c, registry, subject) {
		c.Warnf("The subject %s does not exist yet, so the schema was compared with nothing.", subject)
	}
	switch {
	case c.JSON():
		err = c.PrintJSON(map[string]any{"subject": subject, "compatible": compatible, "reasons": append([]string{}, reasons...)})
	case compatible:
		c.Printf("The schema is compatible with %s.\n", tool.Printable(subject))
	default:
		for _, reason := range reasons {
			c.Printf("%s\n", tool.Printable(reason))
		}
	}
	if err == nil && !compatible {
		return short.WithExit(short.ExitConflict, fmt.Errorf("the schema is not compatible with %s", subject))
	}
	return err
}

// prepare reads the schema of the command line.
func prepare(c *short.Call) (d registryclient.Definition, _ *registryclient.Client, err error) {
	if c.Args[0] == "" {
		return d, nil, errEmptySubject()
	}
	text, err := readText(c, c.Args[1])
	if err != nil {
		return d, nil, short.WithExit(short.ExitUsage, err)
	}
	d.Text = strings.ReplaceAll(string(text), "\r\n", "\n")
	d.Type = schemas.Type(strings.ToUpper(c.Get("type")))
	if d.Type == "" {
		d.Type = guessType(c.Args[1], text)
	}
	if d.Type == "" {
		return d, nil, short.Usagef("the name %s does not say the type of the schema; add --type avro, protobuf or json", c.Args[1])
	}
	for _, text := range c.All("reference") {
		reference, ok := parseReference(text)
		if !ok {
			return d, nil, short.Usagef("--reference must have the form NAME:SUBJECT:VERSION, not %q", text)
		}
		d.References = append(d.References, reference)
	}
	registry, err := c.Registry()
	return d, registry, err
}

func readText(c *short.Call, path string) ([]byte, error) {
	if path != "-" {
		return textfile.Read(path)
	}
	data, err := io.ReadAll(io.LimitReader(c.Stdin, textfile.MaxSize)) // a registry refuses far less
	if err != nil {
		return nil, err
	}
	return textfile.Decode(data)
}

// guessType returns "" if the file's name does not say the type.
func guessType(path string, text []byte) schemas.Type {
	switch strings.ToLower(filepath.Ext(path)) {
	case ".avsc", ".avro":
		return schemas.Avro
	case ".proto":
		return schemas.Protobuf
	case ".json":
		// Avro schemas are often saved as .json, and JSON Schema has none of these types.
		var top struct{ Type string }
		if json.Unmarshal(text, &top) == nil && slices.Contains([]string{"record", "enum", "fixed"}, top.Type) {
			return schemas.Avro
		}
		return schemas.JSON
	}
	return ""
}

// parseReference splits at the last two colons, because the name of a JSON Schema is often a URL.
func parseReference(text string) (r registryclient.Reference, ok bool) {
	parts := strings.Split(text, ":")
	n := len(parts)
	if n < 3 {
		return r, false
	}
	version, err := strconv.ParseUint(parts[n-1], 10, 31)
	r = registryclient.Reference{Name: strings.Join(parts[:n-2], ":"), Subject: parts[n-2], Version: int32(version)}
	return r, err == nil && r.Name != "" && r.Subject != ""
}
