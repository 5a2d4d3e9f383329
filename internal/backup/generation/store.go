package generation

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"barnabas/internal/base/sorting"
	"barnabas/internal/remotelog/bucket"
)

// Dir begins the names of all objects of this package.
const Dir = "_backup/"

const indexFile = "index.json.gz"

func dirOf(number int64) string { return fmt.Sprintf("%s%010d/", Dir, number) }

// List returns the numbers of the generations that have an index, newest first.
func List(ctx context.Context, b *bucket.Bucket) ([]int64, error) {
	var numbers []int64
	// The zero leaves out the journal, which has many more objects.
	for entry, err := range b.List(ctx, Dir+"0") {
		if err != nil {
			return nil, err
		}
		if number, ok := numberOf(entry.Key); ok && entry.Key == dirOf(number)+indexFile {
			numbers = append(numbers, number)
		}
	}
	sorting.Sort(numbers)
	slices.Reverse(numbers)
	return numbers, nil
}

func numberOf(name string) (int64, bool) {
	text, _, _ := strings.Cut(strings.TrimPrefix(name, Dir), "/")
	number, err := strconv.ParseInt(text, 10, 64)
	return number, err == nil && number > 0 && strings.HasPrefix(name, dirOf(number))
}

// Read downloads the index of a generation. One that cannot be understood is a bucket.ErrDamaged.
func Read(ctx context.Context, b *bucket.Bucket, number int64) (*Index, error) {
	name := dirOf(number) + indexFile
	data, err := b.GetObject(ctx, name, maxIndexSize)
	if err != nil {
		return nil, err
	}
	x, err := decodeIndex(data)
	if err == nil && x.Number != number {
		err = fmt.Errorf("it is the index of generation %d", x.Number)
	}
	if err != nil {
		return nil, damaged(b, name, err)
	}
	return x, nil
}

func damaged(b *bucket.Bucket, name string, cause error) error {
	return fmt.Errorf("%q: %w: %w", b.Prefix()+name, bucket.ErrDamaged, cause)
}
