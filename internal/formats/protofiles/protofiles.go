// Package protofiles compiles the Protobuf definitions that a user uploads: .proto files with their
// imports, and descriptor sets. An import is another of these files or a built-in one. Nothing is
// read from a disk or the network.
//
// Files:
//
//	protofiles.go  Compile and its limits
//	source.go      reading a .proto file or a descriptor set
//	fit.go         noticing data of another message
//	imports.go     finding the file that an import means
package protofiles

import (
	"encoding/base64"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"google.golang.org/protobuf/reflect/protoreflect"

	"barnabas/internal/base/sorting"
	"barnabas/internal/formats/schemas/protobuf"
)

// The limits of one upload. The compiler's own limits apply too.
const (
	MaxBytes     = 1 << 20
	MaxFiles     = 200
	maxNameBytes = 500
)

// File is an uploaded file. Name is a base name or a path with slashes.
type File struct {
	Name    string  `json:"name"`
	Content content `json:"content"`
}

// content is base64 in JSON, with an error that names its field.
type content []byte

func (c *content) UnmarshalText(text []byte) (err error) {
	*c, err = base64.StdEncoding.AppendDecode(nil, text)
	if err != nil {
		return fmt.Errorf("the content of a file must be base64: %w", err)
	}
	return nil
}

// Set is compiled definitions. It is immutable.
type Set struct {
	// Schema imports all files, so it can convert each of their messages by name.
	Schema *protobuf.Schema
	// Messages are the sorted full names of the messages in the files.
	Messages []string
}

// Compile compiles all files together. An error names the file, and the line if there is one.
func Compile(files []File) (*Set, error) {
	sources, err := readAll(files)
	if err != nil {
		return nil, err
	}
	texts, err := resolveImports(sources)
	if err != nil {
		return nil, err
	}
	var root strings.Builder
	root.WriteString(header)
	for _, s := range sources {
		root.WriteString(importStatement("", s.path))
	}
	schema, err := protobuf.ParseAsWritten(root.String(), maps.All(texts))
	if err != nil {
		return nil, errors.New(strings.TrimPrefix(err.Error(), "reference "))
	}
	set := &Set{Schema: schema}
	imports := schema.File().Imports()
	for i := range imports.Len() {
		set.addMessages(imports.Get(i).Messages())
	}
	if len(set.Messages) == 0 {
		return nil, errors.New("the files declare no message")
	}
	sorting.Sort(set.Messages)
	return set, nil
}

func (s *Set) addMessages(messages protoreflect.MessageDescriptors) {
	for i := range messages.Len() {
		if m := messages.Get(i); !m.IsMapEntry() {
			s.Messages = append(s.Messages, string(m.FullName()))
			s.addMessages(m.Messages())
		}
	}
}

// Size returns the bytes of the files' contents.
func Size(files []File) (size int) {
	for _, f := range files {
		size += len(f.Content)
	}
	return size
}

var errTooManyFiles = fmt.Errorf("there are more than %d files", MaxFiles)

// readAll leaves out repetitions of a file, and copies of the standard files, which are built in.
func readAll(files []File) (all []source, err error) {
	if size := Size(files); size > MaxBytes {
		return nil, fmt.Errorf("the files have %d bytes; the limit is %d", size, MaxBytes)
	}
	if len(files) > MaxFiles {
		return nil, errTooManyFiles
	}
	for _, f := range files {
		sources, err := read(f)
		if err != nil {
			return nil, fileError(f.Name, err)
		}
		for _, s := range sources {
			switch same := slices.IndexFunc(all, func(other source) bool { return other.path == s.path }); {
			case s.path == "" || len(s.path) > maxNameBytes:
				return nil, fileError(s.path, fmt.Errorf("a file name must have 1 to %d bytes", maxNameBytes))
			case same >= 0 && all[same].text != s.text:
				return nil, fileError(s.path, errors.New("two different files have this name"))
			case same < 0 && !s.isStandard():
				all = append(all, s)
			}
		}
		if len(all) > MaxFiles {
			return nil, errTooManyFiles
		}
	}
	return all, nil
}
