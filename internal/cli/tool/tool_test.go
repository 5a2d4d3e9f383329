package tool

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"testing"
)

func TestPropertiesOfTheCommandLineGoBeforeTheFile(t *testing.T) {
	file := filepath.Join(t.TempDir(), "p")
	if err := os.WriteFile(file, []byte("a=1\nb=2\n"), 0o644); err != nil {
		t.Fatal(err)
	}
	props, err := ReadProperties(file, []string{"b=3", "c=d=e", "empty"})
	if err != nil || fmt.Sprint(props) != "map[a:1 b:3 c:d=e empty:]" {
		t.Errorf("%v, %v", props, err)
	}
	if _, err := ReadProperties("", []string{"=x"}); err == nil {
		t.Error("a property without a name is taken")
	}
	if _, err := ReadProperties(file+".none", nil); !errors.Is(err, os.ErrNotExist) {
		t.Errorf("no file: %v", err)
	}
}
