package krb5conf

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"

	"barnabas/internal/base/textfile"
)

// maxFiles bounds the files that one configuration includes, and so ends a cycle.
const maxFiles = 256

// profile holds the values of each setting in the order of the files. A key is the section, the
// enclosing subsections and the name, joined by line feeds.
type profile struct {
	values map[string][]string
	files  int
}

func (p *profile) all(path ...string) []string { return p.values[strings.Join(path, "\n")] }

// words returns the items of a list. As in Java, it may have several lines, and commas or spaces within a line.
func (p *profile) words(path ...string) []string {
	return strings.Fields(strings.ReplaceAll(strings.Join(p.all(path...), " "), ",", " "))
}

// first returns the value that counts for a setting with one value, or "".
func (p *profile) first(path ...string) string {
	if values := p.all(path...); len(values) > 0 {
		return values[0]
	}
	return ""
}

func (p *profile) readFile(path string) error {
	p.files++
	if p.files > maxFiles {
		return fmt.Errorf("more than %d files are included", maxFiles)
	}
	data, err := textfile.ReadBytes(path)
	if err != nil {
		return err
	}
	text, err := textfile.Convert(data) // a comment may have any bytes, as in MIT Kerberos
	if err == nil {
		err = p.parse(string(text), p.include)
	}
	if err != nil {
		return fmt.Errorf("%s: %w", path, err)
	}
	return nil
}

// include follows a directive. Of a directory it reads the files that MIT Kerberos reads, which
// leaves out the backups of editors and package managers.
func (p *profile) include(directive, path string) error {
	if directive == "include" {
		return p.readFile(path)
	}
	entries, err := os.ReadDir(path)
	if err != nil {
		return err
	}
	const plain = "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789-_"
	for _, entry := range entries {
		name := entry.Name()
		if entry.IsDir() || name[0] == '.' || (!strings.HasSuffix(name, ".conf") && strings.Trim(name, plain) != "") {
			continue
		}
		if err := p.readFile(filepath.Join(path, name)); err != nil {
			return err
		}
	}
	return nil
}

// parser is the position in one file.
type parser struct {
	*profile
	include func(directive, path string) error
	path    []string // the section and the open subsections
	empty   string   // the name on the previous line if it had no value; a brace may follow
}

// maxDepth bounds the nesting of subsections.
const maxDepth = 16

// parse adds the settings of one file. Errors give a line number and do not quote the text.
func (p *profile) parse(text string, include func(directive, path string) error) error {
	r := parser{profile: p, include: include}
	text = strings.NewReplacer("\r\n", "\n", "\r", "\n").Replace(text)
	for i, line := range strings.Split(text, "\n") {
		if err := r.parseLine(strings.TrimSpace(strings.TrimPrefix(line, textfile.Mark))); err != nil {
			return fmt.Errorf("line %d: %w", i+1, err)
		}
	}
	if len(r.path) > 1 {
		return errors.New("a closing brace is missing")
	}
	return nil
}

func (r *parser) parseLine(line string) error {
	if line == "" || line[0] == '#' || line[0] == ';' {
		return nil
	}
	if strings.Contains(line, "\x00") {
		return errors.New(textfile.HasNUL)
	}
	previous := r.empty
	r.empty = ""
	word := strings.Fields(line)[0]
	rest := strings.TrimSpace(line[len(word):])
	isDirective := rest != "" && rest[0] != '='
	switch {
	case isDirective && (word == "include" || word == "includedir"):
		return r.include(word, rest)
	case isDirective && word == "module" && len(r.path) == 0:
		return errors.New("configuration modules cannot be loaded")
	case line[0] == '[':
		section, _, closed := strings.Cut(line[1:], "]")
		if !closed || len(r.path) > 1 {
			return errors.New("a closing bracket or brace is missing")
		}
		r.path = []string{strings.ToLower(strings.TrimSpace(section))}
		return nil
	case len(r.path) == 0:
		return nil // Text before the first section is a comment.
	case line[0] == '{' && previous != "":
		if err := r.open(previous); err != nil {
			return err
		}
		return r.parseLine(strings.TrimSpace(line[1:])) // Java takes a setting after the brace.
	case line[0] == '}' && len(r.path) > 1:
		r.path = r.path[:len(r.path)-1]
		return nil
	}
	name, value, found := strings.Cut(line, "=")
	name = strings.TrimRight(name, "* \t")
	value = valueOf(value)
	switch {
	case !found || name == "":
		return errors.New("expected name = value")
	case value == "{":
		return r.open(name)
	case value == "":
		r.empty = name
	default:
		key := strings.Join(r.path, "\n") + "\n" + name
		r.values[key] = append(r.values[key], value)
	}
	return nil
}

func (r *parser) open(subsection string) error {
	if len(r.path) == maxDepth {
		return errors.New("the braces are nested too deeply")
	}
	r.path = append(r.path, subsection)
	return nil
}

// valueOf removes the quotes around a value, or else a comment after it.
func valueOf(text string) string {
	text = strings.TrimSpace(text)
	if quoted, ok := strings.CutPrefix(text, `"`); ok {
		value, _, _ := strings.Cut(quoted, `"`)
		return value
	}
	for _, comment := range []string{" #", "\t#", " ;", "\t;"} {
		text, _, _ = strings.Cut(text, comment)
	}
	return strings.TrimSpace(text)
}
