package state

import (
	"bytes"
	"encoding/binary"
	"fmt"
	"slices"
)

// Local keys of a Timed store begin with one of these bytes.
const (
	tagValue = 0
	tagTime  = 1
)

// headKeys bounds the index keys that a Timed store keeps in memory.
const headKeys = 128

// Timed is the Layout of a suppression buffer. Each value ends with a time in 8 bytes, and an
// index orders the keys by that time. The local entries are
//
//	tagValue, key        the value
//	tagTime, time, key   empty
type Timed struct {
	w    Writer
	undo *Undo
	// head is the beginning of the index, so that First seldom reads the store. whole is true if
	// it is all of the index.
	head  [][]byte
	whole bool
	// floor is at most the first index key while head is empty. Starting a scan there skips
	// the tombstones of the keys that were removed.
	floor []byte
	key   []byte
	// scanErr is the error of a scan of the index. First keeps returning it, so a caller that only
	// looks whether an entry is due can leave it to the next one.
	scanErr error
}

// OpenTimed is the OpenLayout of Timed.
func OpenTimed(w Writer, undo *Undo) (Layout, error) {
	s := &Timed{w: w, undo: undo}
	s.forget()
	return s, nil
}

func (s *Timed) forget() {
	s.head = nil
	s.whole = false
	s.floor = []byte{tagTime}
}

// Get returns the value of key, or nil.
func (s *Timed) Get(key []byte) ([]byte, error) {
	s.key = append(append(s.key[:0], tagValue), key...)
	return s.w.Get(s.key)
}

// Put sets the value of key. A nil value deletes the key.
func (s *Timed) Put(key, value []byte) error {
	old, err := s.Get(key)
	if err != nil {
		return err
	}
	return s.Replace(key, old, value)
}

// Replace is Put for a caller that has the result of Get.
func (s *Timed) Replace(key, old, value []byte) error {
	if value != nil && len(value) < 8 {
		return fmt.Errorf("a buffered value of %d bytes has no time", len(value))
	}
	if before, after := timeSuffix(old), timeSuffix(value); !bytes.Equal(before, after) {
		if s.undo != nil {
			s.undo.Add(s.forget)
		}
		if before != nil {
			if err := s.unindex(s.indexKey(before, key)); err != nil {
				return err
			}
		}
		if after != nil {
			if err := s.index(s.indexKey(after, key)); err != nil {
				return err
			}
		}
	}
	s.key = append(append(s.key[:0], tagValue), key...)
	return s.w.Put(s.key, value)
}

func timeSuffix(value []byte) []byte {
	if len(value) < 8 {
		return nil
	}
	return value[len(value)-8:]
}

func (s *Timed) indexKey(time, key []byte) []byte {
	s.key = append(append(append(s.key[:0], tagTime), time...), key...)
	return s.key
}

func (s *Timed) index(key []byte) error {
	if i, _ := slices.BinarySearchFunc(s.head, key, bytes.Compare); i < len(s.head) || s.whole {
		s.head = slices.Insert(s.head, i, bytes.Clone(key))
		if len(s.head) > headKeys {
			s.head = s.head[:headKeys]
			s.whole = false
		}
	} else if len(s.head) == 0 && bytes.Compare(key, s.floor) < 0 {
		s.floor = bytes.Clone(key)
	}
	return s.w.Put(key, []byte{})
}

func (s *Timed) unindex(key []byte) error {
	if i, found := slices.BinarySearchFunc(s.head, key, bytes.Compare); found {
		s.floor = s.head[i]
		s.head = slices.Delete(s.head, i, i+1)
	}
	return s.w.Put(key, nil)
}

// First returns the key with the smallest time, and the smallest such key. It is nil if the
// store is empty. The caller may keep the key but must not change it.
func (s *Timed) First() (key []byte, time int64, err error) {
	if s.scanErr == nil && len(s.head) == 0 && !s.whole {
		s.scanErr = s.w.Scan(s.floor, []byte{tagTime + 1}, func(key, _ []byte) bool {
			s.head = append(s.head, bytes.Clone(key))
			return len(s.head) < headKeys
		})
		s.whole = s.scanErr == nil && len(s.head) < headKeys
	}
	if s.scanErr != nil || len(s.head) == 0 {
		return nil, 0, s.scanErr
	}
	return s.head[0][9:], int64(binary.BigEndian.Uint64(s.head[0][1:])), nil
}

// Expire does nothing: entries stay until they are deleted.
func (*Timed) Expire() error { return nil }
