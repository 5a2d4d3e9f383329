package offsets

import (
	"math"
	"math/rand/v2"
	"reflect"
	"slices"
	"testing"

	"barnabas/connect"
	"barnabas/internal/base/vfs"
)

func TestStoreHoldsTheLastOffsetOfEachPartition(t *testing.T) {
	// "Aa" and "BB" have the same hash in Java, so only their names can order them.
	partitions := []connect.Position{nil, {}, {"p": int64(1)}, {"p": 1.0}, {"p": "1"}, {"Aa": true, "BB": false}}
	values := []any{nil, true, false, int64(math.MinInt64), 2.0, 0.1234567890123, 1e300, "", "é\\\"\n"}
	r := rand.New(rand.NewPCG(1, 1))
	disk := vfs.NewMem(nil)
	f, err := openFile(disk, "/offsets")
	must(t, err)
	model := map[string]map[int]connect.Position{"a": {}, `a",`: {}}
	for step := range 500 {
		connector := []string{"a", `a",`}[r.IntN(2)]
		partition := r.IntN(len(partitions))
		var offset connect.Position
		delete(model[connector], partition)
		if r.IntN(2) == 0 {
			offset = connect.Position{"v": values[r.IntN(len(values))]}
			model[connector][partition] = offset
		}
		set, err := f.Load(t.Context(), connector)
		must(t, err)
		id, err := AppendPosition(nil, partitions[partition])
		must(t, err)
		_, changes, err := set.Update(connector, string(id), offset)
		must(t, err)
		must(t, f.Write(t.Context(), changes))
		clear(set) // A loaded set belongs to the caller.
		if r.IntN(5) == 0 {
			disk = disk.Crash()
			f, err = openFile(disk, "/offsets")
			must(t, err)
		}
		for connector, want := range model {
			set, err := f.Load(t.Context(), connector)
			must(t, err)
			got := map[int]connect.Position{}
			for _, entry := range set {
				got[slices.IndexFunc(partitions, func(p connect.Position) bool { return reflect.DeepEqual(p, entry.Partition) })] = entry.Offset
			}
			if len(set) != len(want) || !reflect.DeepEqual(got, want) {
				t.Fatalf("step %d: %s has %v, want %v", step, connector, set, want)
			}
		}
	}
}
