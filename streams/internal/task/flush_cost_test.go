package task

import (
	"testing"
	"time"
)

// slowCache has one dirty entry for each record. Flushing one advances the fixture's clock.
type slowCache struct {
	noting
	account *Account
	each    time.Duration
}

func (c *slowCache) Process() { c.account.AddDirty(1) }
func (c *slowCache) Evict()   {}

func (c *slowCache) Flush() error {
	c.f.now = c.f.now.Add(time.Duration(c.account.entries) * c.each)
	c.account.AddDirty(-c.account.entries)
	return nil
}

func TestDirtyEntriesAreBoundedByTheMeasuredTimeOfAFlush(t *testing.T) {
	const limit = 3 * time.Second
	for _, each := range []time.Duration{time.Microsecond, time.Millisecond, 15 * time.Millisecond, time.Second} {
		f := newFixture(t, true, nil)
		f.config.Cache.LimitFlush(limit)
		f.plan.Stores = []*StoreSpec{{}}
		f.caches = make([]*cacheHandle, 1)
		c := &slowCache{f: f, each: each}
		c.account = f.AddCache(f.plan.Stores[0], c)
		f.queue("s").decoder = c
		f.add("s", make([]int64, 50_000)...)
		cycle := func() (records int, took time.Duration) {
			records, err := f.Process(5000)
			succeed(t, err)
			before := f.now
			succeed(t, f.Flush())
			return records, f.now.Sub(before)
		}
		for i := range 7 {
			records, took := cycle()
			if took > limit+each || (i == 6 && records < 5000 && took < limit*9/10) {
				t.Errorf("at %v each, flush %d has %d entries and takes %v", each, i, records, took)
			}
		}
		c.each = time.Second
		cycle()
		if _, took := cycle(); took != limit {
			t.Errorf("after the step of %v has become slow, the second flush takes %v", each, took)
		}
		_, err := f.Process(1)
		succeed(t, err)
		f.Close()
		if left := f.config.Cache.flushTime; left != 0 {
			t.Errorf("a closed task leaves %v to flush", left)
		}
	}
}
