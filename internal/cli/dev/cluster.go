package dev

import (
	"crypto/rand"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"barnabas/internal/base/properties"
	"barnabas/internal/base/vfs"
	"barnabas/internal/cli/secure"
	"barnabas/internal/config"
	"barnabas/internal/protocol/kafka"
	"barnabas/internal/storage/logdir"
)

const stateFile = "dev.properties"

// shape is the part of the command line that is fixed when a cluster is created. The
// port belongs to it because the metadata log records the voters' addresses.
type shape struct {
	nodes, port, logDirs int
	secure               bool
}

// shapeField describes a field of shape. Its name is both a flag and a key of stateFile.
type shapeField struct {
	name      string
	value     *int
	low, high int
}

func (s *shape) fields() []shapeField {
	return []shapeField{{"nodes", &s.nodes, 1, maxNodes}, {"port", &s.port, 0, maxPort}, {"log-dirs", &s.logDirs, 1, maxLogDirs}}
}

func parseShape(get func(name string) string) (shape, error) {
	var s shape
	for _, f := range s.fields() {
		n, err := strconv.Atoi(get(f.name))
		if err != nil || n < f.low || n > f.high {
			return s, fmt.Errorf("%s must be a number from %d to %d, not %q", f.name, f.low, f.high, get(f.name))
		}
		*f.value = n
	}
	if last := s.adminPort(s.nodes); last > maxPort {
		return s, fmt.Errorf("port %d is too high: node %d would need port %d", s.port, s.nodes, last)
	}
	return s, nil
}

// cluster is the content of stateFile. Node ids start at 1.
type cluster struct {
	shape
	dir         string
	id          string
	directories []string // the id of each node's metadata directory
	formatted   bool     // every node has been formatted (invariant 2)
	tiering     tiering
	demo        demoMode
	backup      bool
	// logins is not stored.
	logins logins
}

func (c *cluster) nodeDir(id int) string    { return filepath.Join(c.dir, fmt.Sprintf("node-%d", id)) }
func (c *cluster) configFile(id int) string { return filepath.Join(c.nodeDir(id), "server.properties") }
func (c *cluster) logFile(id int) string    { return filepath.Join(c.nodeDir(id), "server.log") }

// join lists one item per node, separated by commas.
func (c *cluster) join(item func(id int) string) string {
	items := make([]string, c.nodes)
	for i := range items {
		items[i] = item(i + 1)
	}
	return strings.Join(items, ",")
}

// checkDirectory refuses a directory that holds something other than a dev cluster.
func checkDirectory(dir string) error {
	entries, err := os.ReadDir(dir)
	if err != nil || slices.ContainsFunc(entries, func(e fs.DirEntry) bool { return e.Name() == stateFile }) {
		return err
	}
	for _, e := range entries {
		if name := e.Name(); name != logdir.LockFile && name != "lost+found" && !strings.HasPrefix(name, stateFile) {
			return fmt.Errorf("%s contains %s but no %s: --dir must be new, empty, or made by barnabas dev", dir, name, stateFile)
		}
	}
	return nil
}

// openCluster reads the cluster in a.dir, or plans a new one. It writes nothing.
func openCluster(a arguments) (*cluster, error) {
	path := filepath.Join(a.dir, stateFile)
	text, err := os.ReadFile(path)
	if errors.Is(err, fs.ErrNotExist) {
		return newCluster(a.dir, a.shape)
	}
	if err != nil {
		return nil, err
	}
	c, err := parseCluster(a.dir, text)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if a.shape.secure && !c.secure {
		return nil, fmt.Errorf("%s holds a cluster created without --secure: choose another --dir", a.dir)
	}
	for i, stored := range c.fields() {
		wanted := *a.shape.fields()[i].value // 0 is any port
		if slices.Contains(a.given, stored.name) && wanted != 0 && wanted != *stored.value {
			return nil, fmt.Errorf("%s holds a cluster created with --%s %d, not %d: omit the flag to resume it, or choose another --dir",
				a.dir, stored.name, *stored.value, wanted)
		}
	}
	return c, nil
}

func newCluster(dir string, s shape) (c *cluster, err error) {
	if s.port == 0 {
		s.port, err = findFreePort(s)
		if err != nil {
			return nil, err
		}
	}
	ids := make([]string, s.nodes+1)
	for i := range ids {
		id, err := kafka.RandomUUID(rand.Reader)
		if err != nil {
			return nil, err
		}
		ids[i] = id.String()
	}
	return &cluster{shape: s, dir: dir, id: ids[0], directories: ids[1:]}, nil
}

func parseCluster(dir string, text []byte) (*cluster, error) {
	list, err := properties.Parse(text)
	if err != nil {
		return nil, err
	}
	values := properties.Map(list)
	c := &cluster{dir: dir, id: values["cluster.id"], directories: strings.Split(values["directory.ids"], ",")}
	c.shape, err = parseShape(func(name string) string { return values[name] })
	if err != nil {
		return nil, err
	}
	c.secure = values["secure"] == "true"
	c.backup = values[backupName] == "true"
	if values["tiered"] == "true" {
		c.tiering = tieringOn
	}
	if values[demoName] == "true" {
		c.demo = demoResumed
	}
	c.formatted, err = strconv.ParseBool(values["formatted"])
	if err != nil {
		return nil, fmt.Errorf("formatted must be true or false, not %q", values["formatted"])
	}
	if c.id == "" || c.port == 0 || len(c.directories) != c.nodes {
		return nil, errors.New("cluster.id, port or one of directory.ids is missing")
	}
	return c, nil
}

func (c *cluster) save() error {
	values := map[string]string{"cluster.id": c.id, "directory.ids": strings.Join(c.directories, ","), "formatted": strconv.FormatBool(c.formatted)}
	if c.secure {
		values["secure"] = "true"
	}
	if c.tiering == tieringOn {
		values["tiered"] = "true"
	}
	if c.backup {
		values[backupName] = "true"
	}
	if c.demo != demoOff {
		values[demoName] = "true"
	}
	for _, f := range c.fields() {
		values[f.name] = strconv.Itoa(*f.value)
	}
	return vfs.WriteFileAtomic(vfs.NewOS(nil), filepath.Join(c.dir, stateFile), properties.Store(values, time.Now()))
}

// prepare makes the nodes ready to start. Settings and ports are checked before anything
// is written, so a rejected command line does not fix the shape of a new cluster.
func (c *cluster) prepare(l launcher, overrides map[string]string) error {
	for id := 1; id <= c.nodes; id++ {
		var pairs []string
		for key, value := range c.settings(id, overrides) {
			pairs = append(pairs, key+"="+value)
		}
		if _, _, err := config.Load(config.Options{Environ: l.environ, Overrides: pairs}); err != nil {
			return err
		}
	}
	if err := c.checkPorts(); err != nil {
		if c.formatted {
			return fmt.Errorf("%w; the cluster in %s needs this port", err, c.dir)
		}
		return fmt.Errorf("%w; choose other ports with --port (0 picks free ones)", err)
	}
	if err := c.createStore(); err != nil {
		return err
	}
	if c.formatted {
		return c.writeNodeFiles(overrides)
	}
	// The ids are saved first, so that an interrupted creation continues with them.
	if err := c.save(); err != nil {
		return err
	}
	if err := c.writeNodeFiles(overrides); err != nil {
		return err
	}
	if err := c.createCredentials(); err != nil {
		return err
	}
	voters := c.join(func(id int) string {
		return fmt.Sprintf("%d@%s:%s", id, address(c.controllerPort(id)), c.directories[id-1])
	})
	for id := 1; id <= c.nodes; id++ {
		var users []string
		if c.secure {
			users = []string{"--add-scram", "@" + c.security().NodeFile(id, secure.ScramFile)}
		}
		if err := l.format(c.configFile(id), c.id, voters, users...); err != nil {
			return fmt.Errorf("formatting node %d: %w", id, err)
		}
	}
	c.formatted = true
	return c.save()
}

// writeNodeFiles writes each node's configuration and rotates its log.
func (c *cluster) writeNodeFiles(overrides map[string]string) error {
	for id := 1; id <= c.nodes; id++ {
		if err := os.MkdirAll(c.nodeDir(id), 0o755); err != nil {
			return err
		}
		text := append([]byte("# barnabas dev rewrites this file at every start. Use its --override flag.\n"),
			properties.Store(c.settings(id, overrides), time.Now())...)
		if err := os.WriteFile(c.configFile(id), text, 0o600); err != nil {
			return err
		}
		if err := os.Rename(c.logFile(id), c.logFile(id)+".1"); err != nil && !errors.Is(err, fs.ErrNotExist) {
			return err
		}
	}
	return nil
}
