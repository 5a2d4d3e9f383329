package protofiles

import (
	"encoding/base64"
	"errors"
	"fmt"
	"path"
	"strings"

	"github.com/bufbuild/protocompile/parser/fastscan"
	"google.golang.org/protobuf/encoding/protowire"

	"barnabas/internal/base/textfile"
	"barnabas/internal/formats/schemas/limits"
	"barnabas/internal/formats/schemas/protobuf"
)

// The field numbers of FileDescriptorSet and FileDescriptorProto.
const (
	fieldFile                                                 = 1
	fieldName, fieldPackage, fieldDependency, fieldSourceInfo = 1, 2, 3, 9
)

// source is one .proto file.
type source struct {
	path, packageName string
	imports           []string
	text              string // as uploaded, or a FileDescriptorProto in base64
}

func (s source) isStandard() bool {
	return s.packageName == "google.protobuf" && protobuf.IsBuiltIn("google/protobuf/"+path.Base(s.path))
}

func fileError(name string, err error) error { return fmt.Errorf("%s: %w", limits.Quote(name), err) }

func read(f File) ([]source, error) {
	if strings.EqualFold(path.Ext(f.Name), ".proto") {
		s, err := readText(f)
		return []source{s}, err
	}
	var sources []source
	whole := eachField(f.Content, func(number protowire.Number, value, _ []byte) bool {
		if number != fieldFile {
			return true
		}
		s, ok := readDescriptor(value)
		sources = append(sources, s)
		return ok && len(sources) <= MaxFiles
	})
	if len(sources) > MaxFiles {
		return nil, errTooManyFiles
	}
	if !whole || len(sources) == 0 {
		return nil, errors.New("it is not a descriptor set, and its name does not end in .proto")
	}
	return sources, nil
}

func readText(f File) (source, error) {
	text, err := textfile.Decode(f.Content)
	if err != nil {
		return source{}, err
	}
	s := source{path: f.Name, text: string(text)}
	if strings.TrimSpace(s.text) == "" {
		return source{}, errors.New("the file is empty")
	}
	scanned, _ := fastscan.Scan(s.path, strings.NewReader(s.text)) // the compiler reports syntax errors
	s.packageName = scanned.PackageName
	for _, i := range scanned.Imports {
		s.imports = append(s.imports, i.Path)
	}
	return s, nil
}

// readDescriptor drops comments and positions, which would count towards the compiler's limits.
func readDescriptor(data []byte) (s source, ok bool) {
	var kept []byte
	ok = eachField(data, func(number protowire.Number, value, field []byte) bool {
		switch number {
		case fieldName:
			s.path = string(value)
		case fieldPackage:
			s.packageName = string(value)
		case fieldDependency:
			s.imports = append(s.imports, string(value))
		case fieldSourceInfo:
			return true
		}
		kept = append(kept, field...)
		return true
	})
	s.text = base64.StdEncoding.EncodeToString(kept)
	return s, ok && s.path != ""
}

// eachField visits the fields of a message until visit returns false, and reports whether it
// reached the end. value is the content of a length-delimited field.
func eachField(data []byte, visit func(number protowire.Number, value, field []byte) bool) bool {
	for len(data) > 0 {
		number, wireType, size := protowire.ConsumeField(data)
		if size < 0 {
			return false
		}
		var value []byte
		if wireType == protowire.BytesType {
			_, _, tag := protowire.ConsumeTag(data)
			value, _ = protowire.ConsumeBytes(data[tag:])
		}
		if !visit(number, value, data[:size]) {
			return false
		}
		data = data[size:]
	}
	return true
}
