package commitlog

import (
	"crypto/sha256"
	"errors"
	"fmt"
	"io"
	"io/fs"

	"barnabas/internal/base/vfs"
)

// CutSuffix ends the names of files with bytes that recovery took off and kept.
const CutSuffix = ".cut"

// CutPath names a file for bytes that recovery keeps: stem and CutSuffix, with a number between
// them if that name is taken. An earlier file may hold the only copy of its records, so its name
// is given out again only if all its bytes are the start of content, as after an interrupted
// copy. content may be nil.
func CutPath(fsys vfs.FS, stem string, content *io.SectionReader) (string, error) {
	path := stem + CutSuffix
	for n := 2; ; n++ {
		f, err := fsys.Open(path, vfs.Read)
		if errors.Is(err, fs.ErrNotExist) {
			return path, nil
		}
		if err != nil {
			return "", err
		}
		replaceable, err := isStartOf(f, content)
		if err := errors.Join(err, f.Close()); err != nil || replaceable {
			return path, err
		}
		path = fmt.Sprintf("%s-%d%s", stem, n, CutSuffix)
	}
}

func isStartOf(f vfs.File, content *io.SectionReader) (bool, error) {
	size, err := f.Size()
	if err != nil || content == nil || size > content.Size() {
		return false, err
	}
	var sums [2]string
	for i, r := range []io.ReaderAt{f, content} {
		h := sha256.New()
		if _, err := io.Copy(h, io.NewSectionReader(r, 0, size)); err != nil {
			return false, err
		}
		sums[i] = string(h.Sum(nil))
	}
	return sums[0] == sums[1], nil
}
