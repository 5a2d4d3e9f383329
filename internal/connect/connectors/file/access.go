package file

import "barnabas/internal/connect/localfs"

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
