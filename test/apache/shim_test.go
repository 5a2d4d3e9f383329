package apache

import (
	"crypto/rand"
	"crypto/rsa"
	"crypto/x509"
	"embed"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"

	"barnabas/test/kit"
)

//go:embed shim
var shimFiles embed.FS

// shim is the compiled Java code of this module, with the jars that it runs on.
type shim struct {
	jars      string // the directory of the tests and their libraries
	libraries string // the class path of Apache Kafka and of jars
	classes   string // everything but the servers
	servers   string // the classes that replace Apache Kafka's servers
}

// loadShim fetches the jars and compiles the shim, unless the user's cache has them.
var loadShim = sync.OnceValues(func() (*shim, error) {
	kafka, err := kit.InstallApache()
	if err != nil {
		return nil, err
	}
	jars, err := installJars()
	if err != nil {
		return nil, err
	}
	s := &shim{jars: jars, libraries: kafka.ClassPath() + ":" + filepath.Join(jars, "*")}
	sources, contents, err := shimSources()
	if err != nil {
		return nil, err
	}
	dir, err := kit.Derive("apache-shim", append(contents, s.libraries...), func(dir string) error { return s.compile(dir, sources) })
	s.classes = filepath.Join(dir, "shim")
	s.servers = filepath.Join(dir, "servers")
	return s, err
})

// shimSources returns the paths of the Java files, and the contents of all files.
func shimSources() (sources []string, contents []byte, err error) {
	err = fs.WalkDir(shimFiles, ".", func(path string, entry fs.DirEntry, err error) error {
		if err != nil || entry.IsDir() {
			return err
		}
		if strings.HasSuffix(path, ".java") {
			sources = append(sources, path)
		}
		text, err := shimFiles.ReadFile(path)
		contents = append(contents, text...)
		return err
	})
	return sources, contents, err
}

func (s *shim) compile(dir string, sources []string) error {
	if err := os.CopyFS(dir, shimFiles); err != nil {
		return err
	}
	flags := []string{"-J-XX:TieredStopAtLevel=1", "-J-XX:+UseSerialGC", "-proc:none", "-nowarn", "-cp", s.libraries}
	javac := exec.Command("javac", append(flags, sources...)...)
	javac.Dir = dir
	if out, err := javac.CombinedOutput(); err != nil {
		return fmt.Errorf("javac: %w\n%s", err, out)
	}
	return errors.Join(
		os.Remove(filepath.Join(dir, "shim/kafka/server/KafkaBroker.class")), // Its source says why.
		os.Mkdir(filepath.Join(dir, "servers"), 0o755),
		os.Rename(filepath.Join(dir, "shim/kafka"), filepath.Join(dir, "servers/kafka")),
	)
}

// prepareKeys returns a directory of more RSA keys than any one test uses, for PreparedKeys.java.
func prepareKeys() (string, error) {
	const count = 24
	dir, err := kit.Derive("apache-keys", fmt.Append(nil, count), func(dir string) error {
		errs := []error{os.Mkdir(filepath.Join(dir, "keys"), 0o755)}
		for i := range count {
			errs = append(errs, writeKey(filepath.Join(dir, "keys", fmt.Sprint(i))))
		}
		return errors.Join(errs...)
	})
	return filepath.Join(dir, "keys"), err
}

func writeKey(file string) error {
	key, err := rsa.GenerateKey(rand.Reader, 2048)
	if err != nil {
		return err
	}
	encoded, err := x509.MarshalPKCS8PrivateKey(key)
	if err != nil {
		return err
	}
	return os.WriteFile(file, encoded, 0o600)
}
