package recordline

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/textfile"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/protofiles"
)

// ReadDefinitions compiles .proto files or descriptor sets. It returns nil for no paths.
func ReadDefinitions(paths []string) (*protofiles.Set, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	var files []protofiles.File
	for _, path := range paths {
		content, err := textfile.ReadBytes(path)
		if err != nil {
			return nil, err
		}
		files = append(files, protofiles.File{Name: filepath.ToSlash(path), Content: content})
	}
	return protofiles.Compile(files)
}

// MessageCodec returns the codec of a message of the definitions.
func MessageCodec(set *protofiles.Set, message string) (*recordtext.Codec, error) {
	if !slices.Contains(set.Messages, message) {
		return nil, fmt.Errorf("the Protobuf definitions have no message %.100q; they have %.500s", message, strings.Join(set.Messages, ", "))
	}
	return &recordtext.Codec{Format: "protobuf", Protobuf: set.Schema, Message: message}, nil
}
