package objectstore

import (
	"context"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"barnabas/internal/base/sorting"
)

// The file of an unfinished upload is hidden, and its name begins with a hash of its object's name.
const temporarySuffix = ".tmp"

func temporaryPrefix(path string) string {
	return fmt.Sprintf(".%08x", crc32.ChecksumIEEE([]byte(filepath.Base(path))))
}

func isTemporary(name string) bool {
	return strings.HasPrefix(name, ".") && strings.HasSuffix(name, temporarySuffix)
}

// CheckRoot keeps a directory that is missing, as after a failed mount, from passing for an empty one.
func (f Files) CheckRoot() error {
	info, err := os.Stat(string(f))
	if errors.Is(err, fs.ErrNotExist) || (err == nil && !info.IsDir()) {
		return fmt.Errorf("%w: create the directory %s, or correct its name", ErrNoBucket, string(f))
	}
	return fileError(err)
}

// OpenRange implements Archive.
func (f Files) OpenRange(_ context.Context, key string, r Range) (io.ReadCloser, error) {
	path, err := f.path(key)
	if err := errors.Join(err, r.Check()); err != nil {
		return nil, err
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, fileError(err)
	}
	info, err := file.Stat()
	if err == nil {
		err = r.CheckObject(info.Size())
		if err != nil {
			err = fmt.Errorf("%s: %w", path, err)
		}
	}
	if err == nil {
		_, err = file.Seek(r.Offset, io.SeekStart)
	}
	if err != nil {
		return nil, errors.Join(err, file.Close())
	}
	return Exactly(file, key, r.Length), nil
}

// PutFrom implements Archive. It does not create the store's own directory.
func (f Files) PutFrom(ctx context.Context, key string, content io.ReaderAt, size int64) error {
	if err := f.CheckRoot(); err != nil {
		return err
	}
	u, err := f.Begin(ctx, key, PutOptions{})
	if err != nil {
		return err
	}
	err = appendContent(ctx, u, content, size)
	if err == nil {
		err = u.Complete(ctx)
	}
	if err != nil {
		return errors.Join(err, u.Abort(ctx))
	}
	return nil
}

func appendContent(ctx context.Context, u Upload, content io.ReaderAt, size int64) error {
	buffer := make([]byte, min(size, 256<<10))
	for offset := int64(0); offset < size; offset += int64(len(buffer)) {
		buffer = buffer[:min(int64(len(buffer)), size-offset)]
		if err := ctx.Err(); err != nil {
			return err
		}
		if err := ReadContent(content, buffer, offset); err != nil {
			return err
		}
		if err := u.Append(ctx, Body{buffer}); err != nil {
			return err
		}
	}
	return nil
}

// Copy implements Archive.
func (f Files) Copy(ctx context.Context, key string, from Source) error {
	return Transfer(ctx, f, key, from)
}

// AbortUploads implements Archive.
func (f Files) AbortUploads(_ context.Context, key string) error {
	path, err := f.path(key)
	if err != nil {
		return err
	}
	entries, err := os.ReadDir(filepath.Dir(path))
	if errors.Is(err, fs.ErrNotExist) {
		return f.CheckRoot()
	}
	prefix := temporaryPrefix(path)
	for _, entry := range entries {
		if isTemporary(entry.Name()) && strings.HasPrefix(entry.Name(), prefix) {
			err = errors.Join(err, remove(filepath.Join(filepath.Dir(path), entry.Name())))
		}
	}
	return fileError(err)
}

// List implements Archive. Its token is the last key of the page before.
func (f Files) List(_ context.Context, prefix, token string) (Page, error) {
	if err := errors.Join(CheckPrefix(prefix), f.CheckRoot()); err != nil {
		return Page{}, err
	}
	l := fileListing{root: string(f), prefix: prefix, after: token}
	if err := l.walk(prefix[:strings.LastIndexByte(prefix, '/')+1]); err != nil {
		return Page{}, fileError(err)
	}
	return l.page, nil
}

// fileListing collects one page.
type fileListing struct {
	root, prefix, after string
	page                Page
}

// walk visits a directory, which is given as a key that is empty or ends in a slash.
func (l *fileListing) walk(dir string) error {
	entries, err := os.ReadDir(filepath.Join(l.root, filepath.FromSlash(dir)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	var keys []string
	for _, entry := range entries {
		switch key := dir + entry.Name(); {
		case !strings.HasPrefix(key, l.prefix) || isTemporary(entry.Name()):
		case entry.IsDir():
			keys = append(keys, key+"/")
		default:
			keys = append(keys, key)
		}
	}
	sorting.Sort(keys)
	for _, key := range keys {
		if err := l.visit(key); err != nil || l.page.Next != "" {
			return err
		}
	}
	return nil
}

func (l *fileListing) visit(key string) error {
	if strings.HasSuffix(key, "/") && (key > l.after || strings.HasPrefix(l.after, key)) {
		return l.walk(key)
	}
	if key <= l.after {
		return nil
	}
	info, err := os.Stat(filepath.Join(l.root, filepath.FromSlash(key)))
	if errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if err != nil {
		return err
	}
	if info.IsDir() { // To skip it would hide objects.
		return fmt.Errorf("%w: %q is a link to a directory, which a listing does not follow", ErrInvalid, key)
	}
	l.page.Entries = append(l.page.Entries, Entry{Key: key, Size: info.Size(), Modified: info.ModTime()})
	if len(l.page.Entries) == PageSize {
		l.page.Next = key
	}
	return nil
}
