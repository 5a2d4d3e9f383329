package state

import (
	"bytes"
	"fmt"
	"math"
	"math/rand/v2"
	"testing"
)

func TestEarlierHasEachValueThatARecordCanStillNeed(t *testing.T) {
	type update struct {
		time  int64
		value []byte
	}
	check := func(err error) {
		t.Helper()
		if err != nil {
			t.Fatal(err)
		}
	}
	for seed := range uint64(6) {
		random := rand.New(rand.NewPCG(seed, 0))
		keys := []string{"", "a", "a\x00", "\x01a", "b"}
		store := NewMemory()
		earlier, err := OpenEarlier(store.Aside(), nil)
		check(err)
		updates := map[string][]update{}
		valueAt := func(key string, time int64) (value []byte) {
			for _, u := range updates[key] {
				if u.time <= time {
					value = u.value
				}
			}
			return value
		}
		var now, watermark int64
		// The last seeds fill a generation past maxSingleDeletes.
		commitEvery := []int{5, 5, 40, 40, 2000, 2000}[seed]
		for i := 1; i <= 6000; i++ {
			now += random.Int64N(3)
			key := keys[random.IntN(len(keys))]
			value := [][]byte{nil, {}, fmt.Append(nil, i)}[random.IntN(3)]
			if now > watermark {
				check(earlier.Save([]byte(key), now, valueAt(key, math.MaxInt64)))
			}
			updates[key] = append(updates[key], update{time: now, value: value})

			key = keys[random.IntN(len(keys))]
			time := watermark + random.Int64N(now-watermark+1)
			got, _, replaced, err := earlier.At([]byte(key), time)
			check(err)
			if !replaced {
				got = valueAt(key, math.MaxInt64)
			}
			if want := valueAt(key, time); !bytes.Equal(got, want) || (got == nil) != (want == nil) {
				t.Fatalf("seed %d, step %d: key %q has %q at %d, want %q", seed, i, key, got, time, want)
			}

			if i%commitEvery == 0 {
				watermark += random.Int64N(now - watermark + 1)
				check(earlier.Expire(watermark))
				check(store.Commit(nil))
				earlier, err = OpenEarlier(store.Aside(), nil)
				check(err)
			}
		}
		check(earlier.Expire(now))
		check(store.Aside().Scan(nil, generationsKey, func(key, _ []byte) bool {
			t.Errorf("seed %d: the entry %q remains after the watermark has passed it", seed, key)
			return false
		}))
	}
}
