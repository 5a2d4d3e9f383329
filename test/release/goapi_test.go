package release

import (
	"bytes"
	"go/token"
	"go/types"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/exp/apidiff"
	"golang.org/x/tools/go/gcexportdata"
	"golang.org/x/tools/go/packages"
)

// exportFile holds the released types of a public package as compiler export data.
func exportFile(name string) string { return filepath.Join("testdata", name+".export") }

func TestGoAPIIsCompatible(t *testing.T) {
	config := &packages.Config{Dir: tree(), Mode: packages.NeedName | packages.NeedTypes}
	loaded, err := packages.Load(config, "barnabas/client", "barnabas/kafkatest")
	check(t, err)
	if packages.PrintErrors(loaded) > 0 || len(loaded) != 2 {
		t.Fatalf("the public packages do not load: %v", loaded)
	}
	for _, p := range loaded {
		t.Run(p.Name, func(t *testing.T) {
			if *record != "" {
				var data bytes.Buffer
				check(t, gcexportdata.Write(&data, nil, p.Types)) // without source positions
				check(t, os.WriteFile(exportFile(p.Name), data.Bytes(), 0o644))
			}
			data, err := os.ReadFile(exportFile(p.Name))
			check(t, err)
			released, err := gcexportdata.Read(bytes.NewReader(data), token.NewFileSet(), map[string]*types.Package{}, p.PkgPath)
			check(t, err)
			if released.Scope().Len() == 0 {
				t.Fatal("the baseline is empty")
			}
			for _, change := range apidiff.Changes(released, p.Types).Changes {
				if !change.Compatible {
					t.Error(strings.TrimSpace(change.Message))
				}
			}
		})
	}
}
