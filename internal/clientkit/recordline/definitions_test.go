package recordline

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"testing/fstest"

	"barnabas/internal/formats/protofiles"
)

// directoryWith returns a new directory with files, whose texts follow the syntax statement.
func directoryWith(t *testing.T, texts map[string]string) string {
	files := fstest.MapFS{}
	for name, text := range texts {
		files[name] = &fstest.MapFile{Data: []byte(`syntax = "proto3"; ` + text)}
	}
	directory := t.TempDir()
	if err := os.CopyFS(directory, files); err != nil {
		t.Fatal(err)
	}
	return directory
}

func TestImportsResolveAgainstADirectory(t *testing.T) {
	directory := directoryWith(t, map[string]string{
		"shop/order.proto":    `package shop; import "types.proto"; message Order { common.Money total = 1; }`,
		"shop/types.proto":    `package shop; message Item {}`,
		"types.proto":         `package common; message Money { int32 cents = 1; }`,
		".copy/types.proto":   `package common; message Money {}`,
		".hidden.proto":       `package common; message Money {}`,
		"old.proto/README.md": "",
		"README.md":           "This is no definition.",
	})
	order := filepath.Join(directory, "shop", "order.proto")
	for _, paths := range [][]string{{directory}, {order, directory}, {directory, filepath.Dir(order)}} {
		set, err := ReadDefinitions(paths)
		if err != nil {
			t.Fatalf("%q: %v", paths, err)
		}
		codec, err := MessageCodec(set, "Order")
		if err != nil {
			t.Fatal(err)
		}
		data, err := codec.Append(nil, []byte(`{"total":{"cents":7}}`))
		if codec.Message != "shop.Order" || string(data) != "\x0a\x02\x08\x07" || err != nil {
			t.Errorf("%q: %s is %q, %v", paths, codec.Message, data, err)
		}
	}
}

func TestADirectoryThatCannotBeUsedIsExplained(t *testing.T) {
	tooMany := map[string]string{}
	for i := range protofiles.MaxFiles + 1 {
		tooMany[fmt.Sprint(i, ".proto")] = ""
	}
	for want, texts := range map[string]map[string]string{
		"has no .proto file":         {"README.md": ""},
		"more than 200 .proto files": tooMany,
		`"shop/order.proto"`:         {"shop/order.proto": `import "absent.proto";`},
	} {
		if _, err := ReadDefinitions([]string{directoryWith(t, texts)}); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v, want %s", err, want)
		}
	}
}
