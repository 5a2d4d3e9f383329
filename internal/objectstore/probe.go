package objectstore

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"sync/atomic"
	"time"

	"barnabas/internal/base/sorting"
)

// probeLifetime is the age after which an object of a probe belongs to none that still runs.
const probeLifetime = time.Hour

// Probed is an Archive for a writer that can do without IfAbsent. Once Probe has found that the store
// refuses that condition, Put omits it, so the store acts like one that ignores it. Nothing else makes
// Put omit it. A Probed must not be copied.
type Probed struct {
	Archive
	refuses atomic.Bool
}

// Put implements Store.
func (p *Probed) Put(ctx context.Context, key string, body Body, o PutOptions) error {
	o.IfAbsent = o.IfAbsent && !p.refuses.Load()
	return p.Archive.Put(ctx, key, body, o)
}

// Probe tests whether IfAbsent protects an existing object. If not, or if that stays unknown, it returns
// a weakness, which continues the words "the store". It fails only if it cannot write a new object.
//
// It writes small objects whose keys begin with a prefix, and deletes them if it may. Each has a new
// name, because an existing one proves nothing: Linux reports that a name is taken before it asks whether
// the file system can create it exclusively. Several processes may probe one prefix at once.
func (p *Probed) Probe(ctx context.Context, prefix string) (weakness string, err error) {
	key := prefix + rand.Text()
	written := []string{key}
	err = p.writeProbe(ctx, key, PutOptions{IfAbsent: true})
	if Permanent(err) {
		// The condition is the cause only if a write without it succeeds, and the next one with it fails too.
		if err := p.writeProbe(ctx, key, PutOptions{}); err != nil {
			return "", err
		}
		key = prefix + rand.Text()
		written = append(written, key)
		err = p.writeProbe(ctx, key, PutOptions{IfAbsent: true})
	}
	switch {
	case Permanent(err):
		p.refuses.Store(true)
		weakness = fmt.Sprintf("refuses conditional writes (%v)", err)
	case err == nil || errors.Is(err, ErrExists): // After a lost response, the object is our own.
		weakness = p.writeAgain(ctx, key)
	default:
		return "", err
	}
	p.deleteProbes(ctx, prefix, written)
	if err := ctx.Err(); err != nil {
		return "", err
	}
	return weakness, nil
}

func (p *Probed) writeProbe(ctx context.Context, key string, o PutOptions) error {
	return p.Archive.Put(ctx, key, Body{[]byte("This object tests conditional writes.\n")}, o)
}

// writeAgain returns the weakness that a second write of a key shows. On a store that ignores the
// condition this is an overwrite, which a retention policy or a limit on the writes to one name can forbid.
func (p *Probed) writeAgain(ctx context.Context, key string) (weakness string) {
	switch err := p.writeProbe(ctx, key, PutOptions{IfAbsent: true}); {
	case errors.Is(err, ErrExists):
		return ""
	case err == nil:
		return "ignores conditional writes"
	default:
		return fmt.Sprintf("may ignore conditional writes (their test has failed: %v)", err)
	}
}

// deleteProbes deletes the objects of this probe, and then those that earlier ones have left. Failures
// are not reported: a retention policy forbids the deletion for a while, and a later probe repeats it.
func (p *Probed) deleteProbes(ctx context.Context, prefix string, own []string) {
	for _, key := range own {
		_ = p.Delete(ctx, key)
	}
	page, _ := p.List(ctx, prefix, "")
	sorting.SortFunc(page.Entries, func(a, b Entry) int { return a.Modified.Compare(b.Modified) })
	for _, entry := range page.Entries {
		if time.Since(entry.Modified) < probeLifetime || p.Delete(ctx, entry.Key) != nil {
			return
		}
	}
}
