package protofiles

import (
	"fmt"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"
)

const (
	order = header + `package shop;
import "common/money.proto";
import "google/protobuf/timestamp.proto";
message Order { common.Money total = 1; google.protobuf.Timestamp at = 2; map<string, string> tags = 3; message Line {} }`
	money = header + "package common;\nmessage Money { int32 cents = 1; }"
)

// files takes names and contents in turn.
func files(parts ...string) (all []File) {
	for i := 0; i < len(parts); i += 2 {
		all = append(all, File{Name: parts[i], Content: []byte(parts[i+1])})
	}
	return all
}

// descriptorSet returns what protoc writes for order and money with --include_imports.
func descriptorSet(t testing.TB) string {
	t.Helper()
	data, err := os.ReadFile("testdata/shop.desc")
	if err != nil {
		t.Fatal(err)
	}
	return string(data)
}

func TestImportsAreFoundHoweverTheFilesWereChosen(t *testing.T) {
	for name, given := range map[string][]File{
		"exact paths":      files("shop/order.proto", order, "common/money.proto", money),
		"base names":       files("order.proto", order, "money.proto", money),
		"a directory":      files("protos/shop/order.proto", order, "protos/common/money.proto", money, "protos/old/common/money.proto", header),
		"two spellings":    files("order.proto", order, "money.proto", money, "other.proto", header+`import "money.proto";`),
		"a standard file":  files("order.proto", order, "money.proto", money, "timestamp.proto", header+"package google.protobuf; message Timestamp {}"),
		"a built-in name":  files("order.proto", order, "money.proto", money, "x.proto", header+`import "google/type/money.proto"; service S { rpc R(google.type.Money) returns (google.type.Money); }`),
		"Windows":          files("ORDER.PROTO", "\ufeff"+strings.ReplaceAll(order, "\n", "\r\n"), "money.proto", money+" // in €"),
		"a descriptor set": files("shop.desc", descriptorSet(t)),
		"the same twice":   files("a.pb", descriptorSet(t), "b.binpb", descriptorSet(t)),
	} {
		set, err := Compile(given)
		if err != nil {
			t.Errorf("%s: %v", name, err)
			continue
		}
		text, _, err := set.Schema.DecodeTyped(nil, "shop.Order", []byte{0x0a, 2, 8, 7, 0x12, 0}, nil)
		const want = `[common.Money shop.Order shop.Order.Line] {"total":{"cents":7},"at":"1970-01-01T00:00:00Z","tags":{}} <nil>`
		if got := fmt.Sprintf("%v %s %v", set.Messages, text, err); got != want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestErrorsNameTheFileAndTheLine(t *testing.T) {
	onDisk := filepath.Join(t.TempDir(), "money.proto")
	if err := os.WriteFile(onDisk, []byte(money), 0o600); err != nil {
		t.Fatal(err)
	}
	var many []File
	for i := range MaxFiles + 1 {
		many = append(many, files(strconv.Itoa(i)+".proto", header)...)
	}
	for want, given := range map[string][]File{
		`"money.proto": line 3, column 33: syntax error`:                        files("order.proto", order, "money.proto", strings.Replace(money, "1;", "1", 1)),
		`"order.proto": line 5, column 17: field shop.Order.total: unknown`:     files("order.proto", order, "money.proto", header),
		`"order.proto": line 3: the import "common/money.proto" is not among`:   files("order.proto", order),
		`"a.proto": line 2: the import ` + strconv.Quote(onDisk) + ` is not`:    files("a.proto", header+importStatement("", onDisk)),
		`can mean "a/common/money.proto" or "b/common/money.proto"`:             files("order.proto", order, "a/common/money.proto", money, "b/common/money.proto", header),
		`"b.proto": the imports form a cycle`:                                   files("a.proto", header+`import "b.proto";`, "b.proto", header+`import "a.proto";`),
		`"a.proto": nested more than`:                                           files("a.proto", header+strings.Repeat("message M {", 50_000)),
		`"a.proto": two different files`:                                        files("a.proto", order, "a.proto", money),
		`"a.proto": line 2: the import "google/api/annotations.proto" is not`:   files("a.proto", header+`import "google/api/annotations.proto"; message M {}`),
		`"a.proto": line 2, column 26: field M.a: unknown extension`:            files("a.proto", header+`message M { int32 a = 1 [(rule) = 1]; }`),
		`"a.proto": the file is empty`:                                          files("a.proto", "\n"),
		`"a.desc": it is not a descriptor set`:                                  files("a.desc", descriptorSet(t)[:40]),
		`"notes.txt": it is not a descriptor set, and its name does not end in`: files("notes.txt", money),
		"the limit is 1048576":                                                  files("a.proto", money+strings.Repeat(" ", MaxBytes)),
		"more than 200 files":                                                   many,
		"no message":                                                            nil,
	} {
		if _, err := Compile(given); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("got %v\nwant %s", err, want)
		}
	}
}

func FuzzCompiledMessagesCanBeUsed(f *testing.F) {
	f.Add("money.proto", money)
	f.Add("shop.desc", descriptorSet(f))
	f.Fuzz(func(t *testing.T, name, content string) {
		set, err := Compile(files(name, content))
		if err != nil {
			return
		}
		for _, message := range set.Messages {
			if _, _, err := set.Schema.DecodeTyped(nil, message, nil, nil); err != nil && strings.Contains(err.Error(), "has no message") {
				t.Error(err)
			}
		}
	})
}
