package recordline

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"barnabas/internal/base/textfile"
	"barnabas/internal/clientkit/recordtext"
	"barnabas/internal/formats/protofiles"
)

// definitionFile is a file to compile. name is the path by which other files import it.
type definitionFile struct{ path, name string }

// ReadDefinitions compiles .proto files, descriptor sets, and the .proto files in and below directories. It
// returns nil for no paths.
func ReadDefinitions(paths []string) (*protofiles.Set, error) {
	if len(paths) == 0 {
		return nil, nil
	}
	found, err := findDefinitions(paths)
	if err != nil {
		return nil, err
	}
	var files []protofiles.File
	for _, f := range found {
		content, err := textfile.ReadBytes(f.path)
		if err != nil {
			return nil, err
		}
		files = append(files, protofiles.File{Name: f.name, Content: content})
	}
	return protofiles.Compile(files)
}

// findDefinitions lists each file once, because under a second name it would declare its messages again. The
// name within a directory wins, since imports use that one.
func findDefinitions(paths []string) ([]definitionFile, error) {
	var inDirectories, named []definitionFile
	for _, path := range paths {
		if info, err := os.Stat(path); err != nil || !info.IsDir() { // reading the file reports the error
			named = append(named, definitionFile{path: path, name: filepath.ToSlash(path)})
			continue
		}
		files, err := protoFilesIn(path)
		if err != nil {
			return nil, fmt.Errorf("%s: %w", path, err)
		}
		inDirectories = append(inDirectories, files...)
	}
	var distinct []definitionFile
	seen := map[string]bool{}
	for _, f := range slices.Concat(inDirectories, named) {
		absolute, err := filepath.Abs(f.path)
		if err != nil {
			return nil, err
		}
		if !seen[absolute] {
			distinct = append(distinct, f)
		}
		seen[absolute] = true
	}
	return distinct, nil
}

// protoFilesIn skips hidden files and directories, in which editors and build tools keep copies.
func protoFilesIn(directory string) (files []definitionFile, err error) {
	err = fs.WalkDir(os.DirFS(directory), ".", func(name string, entry fs.DirEntry, err error) error {
		if err != nil {
			return err
		}
		hidden := name != "." && strings.HasPrefix(entry.Name(), ".")
		switch {
		case hidden && entry.IsDir():
			return fs.SkipDir
		case hidden, entry.IsDir(), !strings.EqualFold(filepath.Ext(name), ".proto"):
			return nil
		case len(files) == protofiles.MaxFiles:
			return fmt.Errorf("the directory has more than %d .proto files; name a subdirectory, or the files that you need", protofiles.MaxFiles)
		}
		files = append(files, definitionFile{path: filepath.Join(directory, name), name: name})
		return nil
	})
	if err == nil && len(files) == 0 {
		return nil, errors.New("the directory has no .proto file")
	}
	return files, err
}

// MessageCodec returns the codec of a message of the definitions. message is a full name, or else the end of only
// one full name, such as Order for shop.Order. The codec has the full name.
func MessageCodec(set *protofiles.Set, message string) (*recordtext.Codec, error) {
	name, err := recordtext.FullMessageName(set.Messages, message)
	if err != nil {
		return nil, err
	}
	if name == "" {
		return nil, fmt.Errorf("the Protobuf definitions have no message %.100q; they have %.500s", message, strings.Join(set.Messages, ", "))
	}
	return &recordtext.Codec{Format: "protobuf", Protobuf: set.Schema, Message: name}, nil
}
