package console_test

import (
	"io/fs"
	"os"
	"path"
	"regexp"
	"slices"
	"strings"
	"testing"

	"barnabas/internal/services/console/consoletest"
	"barnabas/internal/testnode"
)

// A package that reads a query parameter must declare it for a route.
func TestQueryParametersAreDeclared(t *testing.T) {
	sources := map[string]string{} // by directory
	err := fs.WalkDir(os.DirFS("."), ".", func(file string, _ fs.DirEntry, err error) error {
		if err != nil || !strings.HasSuffix(file, ".go") || strings.HasSuffix(file, "_test.go") {
			return err
		}
		text, err := os.ReadFile(file)
		sources[path.Dir(file)] += string(text)
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	read := regexp.MustCompile(`\.(?:Query|Queries|QueryInt|Flag)\("(\w+)"`)
	for dir, text := range sources {
		for _, match := range read.FindAllStringSubmatch(text, -1) {
			if !strings.Contains(text, `{Name: "`+match[1]+`", Type: `) {
				t.Errorf("%s reads the query parameter %s and does not declare it", dir, match[1])
			}
		}
		if strings.Contains(text, "backend.Page(") && !strings.Contains(text, "backend.PageParams(") {
			t.Errorf("%s returns pages and does not declare their parameters", dir)
		}
	}
}

func TestOpenAPIRequiresTheGroupWhereARouteDoes(t *testing.T) {
	t.Parallel()
	c := consoletest.Start(t, map[string]string{"bootstrap.servers": testnode.Start(t).Addr()})
	type parameter struct {
		Name, In string
		Required bool
	}
	var document struct {
		Paths map[string]map[string]struct{ Parameters []parameter }
	}
	c.Must("GET", "/openapi.json", nil, &document)
	checked := 0
	for route, operations := range document.Paths {
		for method, operation := range operations {
			if !strings.HasPrefix(route, "/api/groups") {
				continue
			}
			checked++
			required := slices.Contains(operation.Parameters, parameter{Name: "group", In: "query", Required: true})
			if lists := method == "get" && route == "/api/groups"; required == lists {
				t.Errorf("%s %s has the parameters %+v", method, route, operation.Parameters)
			}
		}
	}
	if checked == 0 {
		t.Error("the document has no routes of groups")
	}
}
