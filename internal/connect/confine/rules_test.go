package confine

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// unconfined matches what reaches a file, a variable or the network without Limits.
var unconfined = regexp.MustCompile(`^(` + strings.Join([]string{
	`(os|exec|user|ioutil|syscall|unix|posix|cloudclient|awskeys|azurestore|cloud|provider)\.\w+`,
	`filepath\.(Glob|Walk|WalkDir|EvalSymlinks)`,
	`(net|tls|amqp091-go)\.(Dial|Listen)\w*`,
	`tls\.LoadX509KeyPair`,
	`http\.(Default(Client|Transport)|Get|Head|Post|PostForm|ProxyFromEnvironment|Transport|Client\{)`,
	`(httpclient|s3store|client|kgo|httpstore)\.New(Admin|Producer|Consumer|ShareConsumer|Client|WithClient)?`,
	`client\.Options|objectstore\.Files|keystore\.ReadFile|tlsconfig\.Load|textfile\.Read\w*|oauth\.FromFile|localfs\.(Within|Home)`,
	`(mongo|pgconn|pgx)\.(Connect|ParseConfig)\w*`,
}, "|") + `)$`)

// inert matches the names in those packages that reach nothing.
var inert = regexp.MustCompile(`^\w+\.(O_\w+|Err\w+|\w+Error|E[A-Z]+|File|FileStat|SameFile|PathOfURL)$`)

// exceptions lists, by file, the uses that keep the limits in the way that their comments state.
var exceptions = map[string]string{
	// These are the drivers that apply the limits.
	"drivers/kafkaconn/kafkaconn.go": "cloudclient.Check cloudclient.Constructor cloudclient.NewAdmin cloudclient.NewProducer cloudclient.NewConsumer",
	"drivers/s3conn/s3conn.go":       "s3store.NewWithClient",
	"drivers/dbconn/connect.go":      "pgconn.ParseConfig pgconn.ConnectConfig",
	"drivers/mongoconn/client.go":    "mongo.Connect",
	// The path has been checked.
	"connectors/cdc/mysql/schema_history_store.go": "os.Stat",
	"connectors/datagen/file.go":                   "os.Lstat",
	"connectors/iceberg/storage.go":                "objectstore.Files",
	"connectors/file/plugins.go":                   "posix.SyncDir",
	"connectors/file/stat_linux.go":                "unix.Statx unix.Statx_t unix.AT_FDCWD unix.STATX_BTIME",
	// An owner must name a file.
	"connectors/file/stream_sink.go":   "os.Stdout",
	"connectors/file/stream_source.go": "os.Stdin os.Stat",
	// An owner cannot choose the provider that reads variables.
	"connectors/s3/config.go": "os.Getenv",
}

// A key that is added later cannot escape the limits, because the code behind it has no other way to open anything.
func TestClassesReachNothingButThroughTheLimits(t *testing.T) {
	used := map[string]bool{}
	for _, file := range sourcesOfClasses(t) {
		for _, name := range namesUsedIn(t, filepath.Join("..", file)) {
			if !unconfined.MatchString(name) || inert.MatchString(name) {
				continue
			}
			used[file+" "+name] = true
			if !slices.Contains(strings.Fields(exceptions[file]), name) {
				t.Errorf("%s uses %s; use a method of confine.Limits, kafkaconn or s3conn", file, name)
			}
		}
	}
	for file, names := range exceptions {
		for name := range strings.FieldsSeq(names) {
			if !used[file+" "+name] {
				t.Errorf("%s does not need its exception for %s", file, name)
			}
		}
	}
}

func sourcesOfClasses(t *testing.T) (files []string) {
	t.Helper()
	for _, root := range []string{"../connectors", "../drivers", "../transform"} {
		err := filepath.WalkDir(root, func(name string, entry fs.DirEntry, err error) error {
			switch {
			case err != nil:
				return err
			case entry.IsDir() && (entry.Name() == "mirror" || strings.HasSuffix(name, "test")): // for administrators, or for tests
				return fs.SkipDir
			case strings.HasSuffix(name, ".go") && !strings.HasSuffix(name, "_test.go"):
				files = append(files, strings.TrimPrefix(filepath.ToSlash(name), "../"))
			}
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	return files
}

// namesUsedIn returns the imported names that a file uses, each after the last part of its package's path. A literal
// also appears with a brace. It leaves out the argument of Limits.Dialer, and a tls.Dialer that is given a dialer.
func namesUsedIn(t *testing.T, name string) (names []string) {
	t.Helper()
	file, err := parser.ParseFile(token.NewFileSet(), name, nil, parser.SkipObjectResolution)
	if err != nil {
		t.Fatal(err)
	}
	packages := map[string]string{}
	for _, spec := range file.Imports {
		imported, _ := strconv.Unquote(spec.Path.Value) // The parser has checked it.
		local := path.Base(imported)
		if spec.Name != nil {
			local = spec.Name.Name
		}
		packages[local] = path.Base(imported)
	}
	add := func(node ast.Node, suffix string) {
		if selector, ok := node.(*ast.SelectorExpr); ok {
			if from, ok := selector.X.(*ast.Ident); ok && packages[from.Name] != "" {
				names = append(names, packages[from.Name]+"."+selector.Sel.Name+suffix)
			}
		}
	}
	ast.Inspect(file, func(node ast.Node) bool {
		add(node, "")
		if literal, ok := node.(*ast.CompositeLit); ok {
			add(literal.Type, "{")
		}
		return !isCheckedDialer(node)
	})
	return names
}

func isCheckedDialer(node ast.Node) bool {
	switch node := node.(type) {
	case *ast.CallExpr:
		method, ok := node.Fun.(*ast.SelectorExpr)
		if !ok || method.Sel.Name != "Dialer" || len(node.Args) != 1 {
			return false
		}
		_, isLiteral := node.Args[0].(*ast.CompositeLit)
		return isLiteral
	case *ast.CompositeLit:
		return slices.ContainsFunc(node.Elts, func(element ast.Expr) bool {
			pair, ok := element.(*ast.KeyValueExpr)
			if !ok {
				return false
			}
			key, ok := pair.Key.(*ast.Ident)
			return ok && key.Name == "NetDialer"
		})
	}
	return false
}
