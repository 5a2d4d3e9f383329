package release

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golang.org/x/sys/unix"

	"barnabas/test/kit"
)

// attributeRecord begins the PAX record of an extended attribute, as in GNU tar.
const attributeRecord = "SCHILY.xattr."

// pack writes some files and directories of dir to a .tar.gz file, with their times of
// modification and their extended attributes. A node keeps checksums in those.
func pack(t *testing.T, archive, dir string, names ...string) {
	var packed bytes.Buffer
	z, err := gzip.NewWriterLevel(&packed, gzip.BestCompression)
	check(t, err)
	w := tar.NewWriter(z)
	for _, name := range names {
		check(t, fs.WalkDir(os.DirFS(dir), name, func(path string, entry fs.DirEntry, err error) error {
			if err == nil {
				packEntry(t, w, dir, path)
			}
			return err
		}))
	}
	check(t, w.Close())
	check(t, z.Close())
	check(t, os.WriteFile(archive, packed.Bytes(), 0o644))
}

func packEntry(t *testing.T, w *tar.Writer, dir, name string) {
	path := filepath.Join(dir, name)
	info, err := os.Stat(path)
	check(t, err)
	header := &tar.Header{Name: name, Typeflag: tar.TypeDir, Mode: int64(info.Mode().Perm()), ModTime: info.ModTime(), Format: tar.FormatPAX}
	var data []byte
	if !info.IsDir() {
		data, err = os.ReadFile(path)
		check(t, err)
		header.Typeflag = tar.TypeReg
		header.Size = int64(len(data))
		header.PAXRecords = attributeRecords(t, path)
	}
	if bytes.Contains(data, []byte(repository)) {
		t.Fatalf("%s contains the path of the source tree", name)
	}
	check(t, w.WriteHeader(header))
	_, err = w.Write(data)
	check(t, err)
}

func attributeRecords(t *testing.T, path string) map[string]string {
	records := map[string]string{}
	buffer := make([]byte, 64<<10) // the limit of Linux
	size, err := unix.Listxattr(path, buffer)
	check(t, err)
	for name := range strings.SplitSeq(string(buffer[:size]), "\x00") {
		if strings.HasPrefix(name, "user.") {
			size, err := unix.Getxattr(path, name, buffer)
			check(t, err)
			records[attributeRecord+name] = string(buffer[:size])
		}
	}
	return records
}

// unpack restores an archive in dir and returns the number of its extended attributes. It fails
// on a file system without them.
func unpack(t *testing.T, archive, dir string) (attributes int) {
	check(t, kit.Untar(archive, dir))
	packed, err := os.ReadFile(archive)
	check(t, err)
	z, err := gzip.NewReader(bytes.NewReader(packed))
	check(t, err)
	for r := tar.NewReader(z); ; {
		header, err := r.Next()
		if errors.Is(err, io.EOF) {
			return attributes
		}
		check(t, err)
		for key, value := range header.PAXRecords {
			name, ok := strings.CutPrefix(key, attributeRecord)
			if !ok {
				continue
			}
			if err := unix.Setxattr(filepath.Join(dir, header.Name), name, []byte(value), 0); err != nil {
				t.Fatalf("%s: %v; set TMPDIR to a file system with extended attributes", header.Name, err)
			}
			attributes++
		}
	}
}

// packCluster packs the log directory of each node.
func packCluster(t *testing.T, archive string, c *kit.Cluster) {
	var directories []string
	for _, n := range c.Nodes {
		directories = append(directories, filepath.Join(filepath.Base(n.Dir), "data"))
	}
	pack(t, archive, filepath.Dir(c.Nodes[0].Dir), directories...)
}

// unpackCluster replaces the log directory of each node.
func unpackCluster(t *testing.T, archive string, c *kit.Cluster) {
	for _, n := range c.Nodes {
		check(t, os.RemoveAll(n.DataDir()))
	}
	if unpack(t, archive, filepath.Dir(c.Nodes[0].Dir)) == 0 {
		t.Fatal("the archive has no checksums")
	}
}

// requireFile fails if an archive lacks a file that its test is about.
func requireFile(t *testing.T, path string) {
	t.Helper()
	_, err := os.Stat(path)
	check(t, err)
}
