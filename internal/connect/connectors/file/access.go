package file

import (
	"barnabas/connect"
	"barnabas/internal/connect/confine"
	"barnabas/internal/connect/localfs"
)

// files says which files a connector may open.
type files struct {
	access localfs.Access
	limits *confine.Limits
}

// Confine implements confine.Plugin.
func (f *files) Confine(limits *confine.Limits) {
	f.limits = limits
	f.access = limits.Files
}

// defineFile defines the key whose empty value stands for the worker's standard input or output.
func (f *files) defineFile(k *connect.Keys, path *string, doc string) *connect.Key {
	k.Validate(func() error {
		if *path != "" {
			return nil
		}
		return f.limits.Refuse("file", "the worker's standard input or output, so it needs this key")
	})
	return f.limits.DefinePath(k, path, "file", doc)
}

// UseFiles implements localfs.User.
func (c *streamSourceConnector) UseFiles(access localfs.Access) (key string, err error) {
	c.access = access
	return "file", checkUnlessEmpty(access, c.path)
}

// UseFiles implements localfs.User.
func (c *streamSinkConnector) UseFiles(access localfs.Access) (key string, err error) {
	c.access = access
	return "file", checkUnlessEmpty(access, c.path)
}

// UseFiles implements localfs.User.
func (c *directoryConnector) UseFiles(access localfs.Access) (key string, err error) {
	c.access = access
	return "directory", checkUnlessEmpty(access, c.directory)
}

// checkUnlessEmpty allows the empty path, which stands for standard input or output.
func checkUnlessEmpty(access localfs.Access, path string) error {
	if path == "" {
		return nil
	}
	return access.Check(path)
}
