package protofiles

import (
	"fmt"
	"path"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/formats/schemas/limits"
	"barnabas/internal/formats/schemas/protobuf"
)

const header = "syntax = \"proto3\";\n"

func importStatement(modifier, path string) string {
	return "import " + modifier + " " + strconv.Quote(path) + ";\n"
}

// resolveImports returns the texts by path. A browser does not know the root from which imports are
// written, so an import can name a file by another path. That path gets a file that only forwards,
// which compiles the definitions once and keeps the user's file names in errors.
func resolveImports(sources []source) (map[string]string, error) {
	texts := map[string]string{}
	for _, s := range sources {
		texts[s.path] = s.text
	}
	builtIn := map[string]bool{}
	for _, s := range sources {
		for _, imported := range s.imports {
			if texts[imported] != "" || builtIn[imported] {
				continue
			}
			found := candidates(sources, s, imported)
			if protobuf.IsBuiltIn(imported) { // a user's own money.proto is not google/type/money.proto
				found = inPackageOf(imported, found)
				builtIn[imported] = len(found) == 0
			}
			switch {
			case builtIn[imported]:
			case len(found) == 0:
				return nil, s.importError(imported, "is not among the files; add it")
			case len(found) > 1:
				return nil, s.importError(imported, "can mean "+limits.Quote(found[0].path)+" or "+limits.Quote(found[1].path))
			case len(texts) >= limits.References:
				return nil, s.importError(imported, "is one too many; the limit is "+strconv.Itoa(limits.References))
			default:
				texts[imported] = header + importStatement("public", found[0].path)
			}
		}
	}
	return texts, nil
}

// candidates returns the other files whose path ends with the import, or else is the end of it.
func candidates(sources []source, importer source, imported string) []source {
	var longer, shorter []source
	for _, s := range sources {
		switch {
		case s.path == importer.path:
		case strings.HasSuffix(s.path, "/"+imported):
			longer = append(longer, s)
		case strings.HasSuffix(imported, "/"+s.path):
			shorter = append(shorter, s)
		}
	}
	if len(longer) == 0 {
		return shorter
	}
	// Of root/types.proto and root/shop/types.proto, "types.proto" means the first: its root has the importer too.
	beside := slices.DeleteFunc(slices.Clone(longer), func(s source) bool {
		return !strings.HasPrefix(importer.path, strings.TrimSuffix(s.path, imported))
	})
	if len(beside) > 0 {
		return beside
	}
	return longer
}

// inPackageOf keeps the files whose package is the import's directory.
func inPackageOf(imported string, sources []source) []source {
	name := strings.ReplaceAll(path.Dir(imported), "/", ".")
	return slices.DeleteFunc(sources, func(s source) bool { return s.packageName != name })
}

func (s source) importError(imported, problem string) error {
	place := ""
	for i, line := range strings.Split(s.text, "\n") {
		if strings.HasPrefix(strings.TrimSpace(line), "import") && strings.Contains(line, imported) {
			place = fmt.Sprintf("line %d: ", i+1)
			break
		}
	}
	return fileError(s.path, fmt.Errorf("%sthe import %s %s", place, limits.Quote(imported), problem))
}
