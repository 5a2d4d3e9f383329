package journal

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"io"
	"iter"
	"regexp"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"barnabas/internal/base/retry"
	"barnabas/internal/objectstore"
)

// Location is a store and the key prefix before "_backup/".
type Location struct {
	Store  objectstore.Archive
	Prefix string
}

// The classes of errors, for errors.Is.
var (
	ErrNoBackup = errors.New("there is no backup")
	// ErrDamaged is also the class of an object that is missing.
	ErrDamaged     = errors.New("the backup is damaged")
	ErrOtherWriter = errors.New("another instance writes this backup")
	ErrNoPoint     = errors.New("there is no such restore point")
)

// Dir begins the keys of all objects, after the prefix of the location.
const Dir = "_backup/journal/"

// The directories below Dir.
const (
	entriesDir = "entries/"
	packsDir   = "packs/"
	pointsDir  = "points/"
	spansDir   = "spans/"
)

var objectName = sync.OnceValue(func() *regexp.Regexp {
	return regexp.MustCompile(`^(?:(entries/)([0-9a-f]{12})|(packs/|points/|spans/)([0-9a-f]{12})-[0-9a-f]{16})$`)
})

func entryName(number int64) string { return fmt.Sprintf("%s%012x", entriesDir, number) }

// newName returns a name that no other writer chooses. The number is that of the entry that is next when the object
// is written. A sweep uses it to tell leftovers from uploads that still wait for their entry; see sweepLimit.
func newName(dir string, number int64) string {
	var random [8]byte
	_, _ = rand.Read(random[:]) // It never fails.
	return fmt.Sprintf("%s%012x-%x", dir, number, random)
}

// parseName returns the directory and the number of a name. The directory is empty for a foreign name.
func parseName(name string) (dir string, number int64) {
	parts := objectName().FindStringSubmatch(name)
	if parts == nil {
		return "", 0
	}
	number, _ = strconv.ParseInt(parts[2]+parts[4], 16, 64) // Twelve digits always fit.
	return parts[1] + parts[3], number
}

// The clients of the stores repeat requests too. These tries cover the failures that they
// do not repeat, such as a response that ends early.
const (
	maxTries   = 4
	firstPause = 200 * time.Millisecond
)

// objects sends the requests of a reader or a writer, and counts them. Its names begin after Dir.
type objects struct {
	Location
	requests, written atomic.Int64
}

func (o *objects) key(name string) string { return o.Prefix + Dir + name }

func (o *objects) damaged(name string, cause error) error {
	return fmt.Errorf("%w: %q: %w", ErrDamaged, o.key(name), cause)
}

// isLost reports whether an error shows that an object is not as it was written.
func isLost(err error) bool {
	return errors.Is(err, objectstore.ErrNotFound) || errors.Is(err, objectstore.ErrTruncated) || errors.Is(err, objectstore.ErrWrongSize)
}

// isRetriable reports whether a request that has failed with err may succeed if it is sent again.
func isRetriable(err error) bool {
	return !isLost(err) && !objectstore.Permanent(err) && !errors.Is(err, objectstore.ErrExists)
}

// send makes a request, and repeats it after transient errors.
func (o *objects) send(ctx context.Context, request func() error) error {
	for try := 1; ctx.Err() == nil; try++ {
		o.requests.Add(1)
		err := request()
		if err == nil || try == maxTries || !isRetriable(err) {
			return err
		}
		if !retry.Sleep(ctx, firstPause<<(try-1)) {
			return errors.Join(ctx.Err(), err)
		}
	}
	return ctx.Err()
}

// read is send for an object that must exist.
func (o *objects) read(ctx context.Context, name string, request func() error) error {
	err := o.send(ctx, request)
	if isLost(err) {
		return o.damaged(name, err)
	}
	return err
}

func (o *objects) put(ctx context.Context, name string, body objectstore.Body, options objectstore.PutOptions) error {
	err := o.send(ctx, func() error { return o.Store.Put(ctx, o.key(name), body, options) })
	if err == nil {
		o.written.Add(body.Size())
	}
	return err
}

func (o *objects) get(ctx context.Context, name string) (data []byte, err error) {
	err = o.read(ctx, name, func() error {
		data, err = o.Store.Get(ctx, o.key(name), maxDocumentSize)
		return err
	})
	return data, err
}

// readAt fills p from an offset of an object that must have a size.
func (o *objects) readAt(ctx context.Context, name string, size int64, p []byte, offset int64) error {
	if len(p) == 0 {
		return nil
	}
	return o.read(ctx, name, func() error {
		body, err := o.Store.OpenRange(ctx, o.key(name), objectstore.Range{Offset: offset, Length: int64(len(p)), ObjectSize: size})
		if err != nil {
			return err
		}
		_, err = io.ReadFull(body, p)
		return errors.Join(err, body.Close())
	})
}

func (o *objects) exists(ctx context.Context, name string) (bool, error) {
	err := o.send(ctx, func() error {
		_, err := o.Store.Head(ctx, o.key(name))
		return err
	})
	if errors.Is(err, objectstore.ErrNotFound) {
		return false, nil
	}
	return err == nil, err
}

func (o *objects) delete(ctx context.Context, name string) error {
	return o.send(ctx, func() error { return o.Store.Delete(ctx, o.key(name)) })
}

// deleteAll deletes objects in no particular order.
func (o *objects) deleteAll(ctx context.Context, names []string) error {
	deleteOne := func(ctx context.Context, i int) (struct{}, error) { return struct{}{}, o.delete(ctx, names[i]) }
	for _, err := range parallelInOrder(ctx, len(names), smallRequests, deleteOne) {
		if err != nil {
			return err
		}
	}
	return nil
}

// listed is an object in a listing.
type listed struct {
	name, dir    string
	number, size int64
}

// list yields the objects of a directory, or all if it is empty, in the order of their names. It skips foreign names.
func (o *objects) list(ctx context.Context, dir string) iter.Seq2[listed, error] {
	return func(yield func(listed, error) bool) {
		for token := ""; ; {
			var page objectstore.Page
			err := o.send(ctx, func() (err error) {
				page, err = o.Store.List(ctx, o.key(dir), token)
				return err
			})
			if err != nil {
				yield(listed{}, err)
				return
			}
			for _, found := range page.Entries {
				object := listed{name: strings.TrimPrefix(found.Key, o.key("")), size: found.Size}
				object.dir, object.number = parseName(object.name)
				if object.dir != "" && !yield(object, nil) {
					return
				}
			}
			if page.Next == "" {
				return
			}
			token = page.Next
		}
	}
}

// entryNumbers returns the numbers of the entries, in ascending order.
func (o *objects) entryNumbers(ctx context.Context) (numbers []int64, err error) {
	for object, err := range o.list(ctx, entriesDir) {
		if err != nil {
			return nil, err
		}
		numbers = append(numbers, object.number)
	}
	return numbers, nil
}

// Newest returns the number of the newest entry, or 0 if there is none. It only lists the entries.
func Newest(ctx context.Context, at Location) (number int64, err error) {
	numbers, err := (&objects{Location: at}).entryNumbers(ctx)
	if len(numbers) == 0 {
		return 0, err
	}
	return numbers[len(numbers)-1], nil
}
