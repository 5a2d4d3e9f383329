package sorting

import (
	"cmp"
	"maps"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"
)

// Stored bytes and responses depend on the order of equal elements, and on nil for no elements.
func TestResultsEqualThoseOfSlices(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 1))
	byTens := func(a, b int) int { return cmp.Compare(a/10, b/10) }
	descending := func(a, b int) int { return cmp.Compare(b, a) }
	for _, size := range []int{0, 1, 2, 12, 13, 50, 1000} {
		numbers := random.Perm(size)
		set := map[int]bool{}
		for _, n := range numbers {
			set[n] = true
		}
		all := slices.Values(numbers)
		for name, c := range map[string]struct{ got, want []int }{
			"Sorted":           {Sorted(all), slices.Sorted(all)},
			"SortedFunc":       {SortedFunc(all, byTens), slices.SortedFunc(all, byTens)},
			"SortedStableFunc": {SortedStableFunc(all, byTens), slices.SortedStableFunc(all, byTens)},
			"Keys":             {Keys(set), slices.Sorted(maps.Keys(set))},
			"KeysFunc":         {KeysFunc(set, descending), slices.SortedFunc(maps.Keys(set), descending)},
		} {
			if !reflect.DeepEqual(c.got, c.want) {
				t.Errorf("%s of %d elements: got %#v, want %#v", name, size, c.got, c.want)
			}
		}
	}
}
