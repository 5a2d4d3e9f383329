package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"slices"
	"strings"
	"sync"

	"github.com/jcmturner/gokrb5/v8/types"

	"barnabas/internal/base/posix"
	"barnabas/internal/base/sorting"
)

// keytabEntry is one long-term key.
type keytabEntry struct {
	principal Principal
	version   uint32
	key       types.EncryptionKey
}

// parseKeytab reads version 2 of the format, and returns the newest keys first.
func parseKeytab(data []byte) (entries []keytabEntry, err error) {
	file := fields{data: data}
	if file.number(2) != 0x0502 {
		return nil, errors.New("it is not a keytab of format version 2; a keytab is binary, so decode it if it is in Base64")
	}
	for len(file.data) > 0 {
		size := int32(file.number(4))
		if size == 0 {
			break
		}
		if size < 0 {
			file.bytes(uint32(-size)) // This is the hole that a removed entry leaves.
			continue
		}
		f := fields{data: file.bytes(uint32(size))}
		e := keytabEntry{principal: f.principal(2)}
		f.bytes(8) // name type and timestamp
		e.version = f.number(1)
		e.key.KeyType = int32(f.number(2))
		e.key.KeyValue = f.counted(2)
		if len(f.data) >= 4 {
			e.version = cmp.Or(f.number(4), e.version)
		}
		if f.short || e.principal.IsZero() {
			return nil, fmt.Errorf("entry %d is truncated or damaged", len(entries)+1)
		}
		entries = append(entries, e)
	}
	if file.short {
		return nil, errors.New("it is truncated")
	}
	sorting.SortStableFunc(entries, func(a, b keytabEntry) int { return cmp.Compare(b.version, a.version) })
	return entries, nil
}

// keytab is the usable keys of one principal, or of all, in a file that may change.
type keytab struct {
	path      string
	principal Principal // zero for all
	permitted []int32
	log       *slog.Logger

	mu      sync.Mutex
	entries []keytabEntry // guarded by mu; the slice is replaced, never changed
	read    fs.FileInfo   // guarded by mu; of the file that entries are from
	failing bool          // guarded by mu
}

func openKeytab(name string, principal Principal, permitted []int32, log *slog.Logger) (*keytab, error) {
	for _, prefix := range []string{"FILE:", "WRFILE:", "file://", "file:"} {
		name = strings.TrimPrefix(name, prefix)
	}
	k := &keytab{path: posix.PathOfURL(name), principal: principal, permitted: permitted, log: cmp.Or(log, slog.New(slog.DiscardHandler))}
	if err := k.reload(); err != nil {
		return nil, fmt.Errorf("keytab %s: %w", name, err)
	}
	return k, nil
}

// keys returns the current keys, newest first. While the file is unusable, as it may be during a
// rotation, the previous keys remain.
func (k *keytab) keys() []keytabEntry {
	k.mu.Lock()
	defer k.mu.Unlock()
	err := k.reload()
	if err != nil && !k.failing {
		k.log.Warn("the keytab cannot be read again; its previous keys remain in use", "path", k.path, "error", err)
	}
	k.failing = err != nil
	return k.entries
}

func (k *keytab) reload() error {
	info, err := statFile(k.path)
	if err != nil {
		return err
	}
	if k.read != nil && os.SameFile(info, k.read) && info.Size() == k.read.Size() && info.ModTime().Equal(k.read.ModTime()) {
		return nil
	}
	data, err := os.ReadFile(k.path)
	if err != nil {
		return err
	}
	all, err := parseKeytab(data)
	if err != nil {
		return err
	}
	usable, err := k.selectKeys(all)
	if err != nil {
		return err
	}
	k.entries = usable
	k.read = info
	return nil
}

// selectKeys returns at least one key, or why there is none.
func (k *keytab) selectKeys(all []keytabEntry) (usable []keytabEntry, err error) {
	var others []string
	for _, e := range all {
		if !k.principal.IsZero() && !e.principal.equalFold(k.principal) {
			others = append(others, e.principal.String())
		} else if why := checkKey("the key of "+e.principal.String(), e.key, k.permitted); why != nil {
			err = why
		} else {
			usable = append(usable, e)
		}
	}
	switch {
	case len(usable) > 0:
		return usable, nil
	case err != nil:
		return nil, err
	case len(all) == 0:
		return nil, errors.New("it has no keys")
	}
	sorting.Sort(others)
	others = slices.Compact(others)
	return nil, fmt.Errorf("it has no key of %s, but keys of %q", k.principal, others[:min(len(others), 5)])
}
