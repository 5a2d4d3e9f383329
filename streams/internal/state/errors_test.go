package state

import (
	"errors"
	"testing"
)

var errUnreadable = errors.New("the disk has failed")

// brokenWriter fails the method of its name.
type brokenWriter struct {
	Writer
	method string
}

func (w *brokenWriter) Get(key []byte) ([]byte, error) {
	if w.method == "Get" {
		return nil, errUnreadable
	}
	return w.Writer.Get(key)
}

func (w *brokenWriter) Put(key, value []byte) error {
	if w.method == "Put" {
		return errUnreadable
	}
	return w.Writer.Put(key, value)
}

func (w *brokenWriter) Scan(from, to []byte, yield func(key, value []byte) bool) error {
	if w.method == "Scan" {
		return errUnreadable
	}
	return w.Writer.Scan(from, to, yield)
}

func TestErrorsOfTheWriterReachTheCaller(t *testing.T) {
	w := &brokenWriter{Writer: NewMemory()}
	undo := new(Undo)
	key := make([]byte, 1+WindowSuffix)
	layout, err := OpenSegmented(WindowSuffix, 1000)(w, nil)
	if err != nil {
		t.Fatal(err)
	}
	if err := errors.Join(layout.Put(key, key), undo.Wrap(w).Put(key, key)); err != nil {
		t.Fatal(err)
	}
	for _, c := range []struct {
		method string
		call   func() error
	}{
		{method: "Scan", call: func() error { return layout.(*Segmented).Fetch(key[:1], 0, 0, func(_, _ []byte) bool { return true }) }},
		{method: "Get", call: func() error { return undo.Wrap(w).Put(key, nil) }},
		{method: "Get", call: func() error {
			timed, err := OpenTimed(w, nil)
			if err != nil {
				return err
			}
			return timed.Put(key, nil)
		}},
		{method: "Put", call: undo.Revert},
	} {
		w.method = c.method
		if err := c.call(); !errors.Is(err, errUnreadable) {
			t.Errorf("%s fails, and the caller gets %v", c.method, err)
		}
	}
}
