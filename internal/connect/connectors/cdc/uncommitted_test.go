package cdc

import (
	"errors"
	"strings"
	"testing"

	"barnabas/connect"
)

// shopStream has carts (c) with lines (l), which have notes (n) in a partition (p). Bonuses (b) refer to the code of a
// voucher (v). Nothing refers to x. It logs a mark as "|" and a commit as "!".
type shopStream struct {
	connect.Batch
	log     []string
	failure error
}

func (s *shopStream) ForeignKeys() (rows [][]string, err error) {
	for _, text := range []string{"s,c,s,l,k,ID", "s,l,s,n,k,id", "s,n,s,p,,", "s,v,s,b,k,code"} {
		rows = append(rows, strings.Split(text, ","))
	}
	return rows, s.failure
}

func (s *shopStream) MarkBeforeChange(connect.Batch) error {
	s.log = append(s.log, "|")
	return nil
}

func (s *shopStream) Commit() error {
	s.log[len(s.log)-1] += "!"
	return nil
}

func (*shopStream) Add(*connect.Record) error { return nil }

// emit takes "+c1" for an insert, "-c1" for a delete, "~c1" for an update without the old row, "~c1>2" for one with it,
// and "*c" for a truncation. A row is its key and perhaps a code, as in "1:5". It ignores "|!".
func (s *shopStream) emit(f *fixture, changes string) string {
	e := f.emitter
	e.Stream = s
	rowOf := func(text string) []connect.Value {
		id, code, _ := strings.Cut(text, ":")
		return row(id, code)
	}
	columns := f.newTable("id", "code").Columns
	for text := range strings.FieldsSeq(strings.ReplaceAll(changes, "|!", "")) {
		t, err := e.NewTable(TableID{Namespace: "s", Name: text[1:2]}, columns, []string{"id"})
		f.check(err)
		first, second, hasBefore := strings.Cut(text[2:], ">")
		switch {
		case text[0] == '+':
			err = e.Create(s, t, rowOf(first))
		case text[0] == '-':
			err = e.Delete(s, t, rowOf(first))
		case text[0] == '*':
			err = e.Truncate(s, t)
		case hasBefore:
			err = e.Update(s, t, rowOf(first), rowOf(second))
		default:
			err = e.Update(s, t, nil, rowOf(first))
		}
		f.check(err)
		s.log = append(s.log, text)
	}
	return strings.Join(s.log, " ")
}

func TestCommitsSeparateTheChangesThatACascadeConfuses(t *testing.T) {
	both := []string{
		"~l1 |! -c1 -c2", "~n1 |! -c1", "~p1 |! -c1", "~l1 |! *c", "~l1 |! ~c1>2", "+l1 |! ~c1>2",
		"-c1 |! +c1 +c1", "-cA |! +ca", "-c1 |! ~c2>1", "~c1>2 |! +c1", "*c |! +c1", "-v1:5 |! +v2:5",
		"-c1 +c2 +l1 ~l1", "~x1 ~b1 ~c1 -c1", "~l1 -x1 +x1", "~p1 -n1 +n1", "-l1 -c1", "~l1 ~c1:5>1:6",
	}
	for name, c := range map[string]struct {
		connector Connector
		histories []string
	}{
		"PostgreSQL": {connector: Connector{LogsActions: true}, histories: []string{"+l1 -c1", "~b1 ~v1:5>1:6", "-v1:5 |! +v2:6"}},
		"MySQL": {connector: Connector{HasWholeRows: true},
			histories: []string{"+l1 |! -c1", "~b1 |! ~v1:5>1:6", "~b1 ~v1:5>1:5", "~v1:5>1:6 |! +v2:5", "-v1:5 +v2:6"}},
	} {
		for _, want := range append(c.histories, both...) {
			f := newFixture(t, nil)
			f.emitter = NewEmitter(t.Context(), f.task.Task(), f.emitter.config, c.connector)
			if got := new(shopStream).emit(f, want); got != want {
				t.Errorf("%s: got %s, want %s", name, got, want)
			}
		}
	}
}

func TestNoCommitIsAddedWhereNoneIsNeededOrKnown(t *testing.T) {
	for name, prepare := range map[string]func(*fixture, *shopStream){
		"with transactions":   func(f *fixture, _ *shopStream) { f.task.Transactional = true },
		"before the offset":   func(f *fixture, _ *shopStream) { f.emitter.Replaying = true },
		"without the catalog": func(_ *fixture, s *shopStream) { s.failure = errors.New("timeout") },
	} {
		f := newFixture(t, nil)
		s := new(shopStream)
		prepare(f, s)
		const want = "~l1 -c1 +c1"
		if got := s.emit(f, want); got != want {
			t.Errorf("%s: got %s", name, got)
		}
	}
}

func TestReleasedKeysAreBounded(t *testing.T) {
	f := newFixture(t, nil)
	for i := range uint64(maxReleasedNames - 1) {
		f.emitter.uncommitted.releasedNames[i] = true
	}
	const want = "-c1 |! -c2 -c3"
	if got := new(shopStream).emit(f, want); got != want {
		t.Errorf("got %s", got)
	}
}
