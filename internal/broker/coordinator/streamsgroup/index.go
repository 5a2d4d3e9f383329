package streamsgroup

import (
	"cmp"
	"strings"

	"barnabas/internal/base/immut"
)

// index has what follows from the members. Tasks are counted, because a log that is
// compacted during a load can show a task with its next holder before its last one.
type index struct {
	static immut.Map[string, string] // member ids by instance id
	stable immut.Map[int32, int]     // stable members by epoch
	active immut.Map[Task, int]      // holders of an active task
	local  immut.Map[localTask, int] // holders of a task in any role, by process
	bytes  int64
}

type localTask struct {
	task    Task
	process string
}

func newIndex() index {
	return index{
		static: immut.New[string, string](strings.Compare),
		stable: immut.New[int32, int](cmp.Compare[int32]),
		active: immut.New[Task, int](compareTasks),
		local: immut.New[localTask, int](func(a, b localTask) int {
			return cmp.Or(compareTasks(a.task, b.task), strings.Compare(a.process, b.process))
		}),
	}
}

// replace moves the index from one version of a member to the next. Either may be nil.
func (x *index) replace(o *immut.Owner, old, next *Member) {
	sameTasks := old != nil && next != nil && old.Process == next.Process &&
		old.Assigned.Equal(next.Assigned) && old.Revoking.Equal(next.Revoking)
	if old != nil {
		x.countMember(o, old, -1)
		if !sameTasks {
			x.countTasks(o, old, -1)
		}
	}
	if next != nil {
		x.countMember(o, next, +1)
		if !sameTasks {
			x.countTasks(o, next, +1)
		}
	}
}

func (x *index) countMember(o *immut.Owner, m *Member, by int) {
	x.bytes += int64(by) * m.bytes()
	if m.State == Stable {
		count(o, &x.stable, m.Epoch, by)
	}
	if m.Instance == nil {
		return
	}
	if by > 0 {
		immut.Set(&x.static, o, *m.Instance, m.ID)
	} else if id, _ := immut.Get(x.static, *m.Instance); id == m.ID {
		immut.Delete(&x.static, o, *m.Instance)
	}
}

func (x *index) countTasks(o *immut.Owner, m *Member, by int) {
	for _, held := range []Assignment{m.Assigned, m.Revoking} {
		for role, t := range held.All() {
			count(o, &x.local, localTask{task: t, process: m.Process}, by)
			if role == Active {
				count(o, &x.active, t, by)
			}
		}
	}
}

func count[K any](o *immut.Owner, counts *immut.Map[K, int], key K, by int) {
	n, _ := immut.Get(*counts, key)
	if n+by == 0 {
		immut.Delete(counts, o, key)
		return
	}
	immut.Set(counts, o, key, n+by)
}

func (x *index) isActive(t Task) bool {
	_, ok := immut.Get(x.active, t)
	return ok
}

func (x *index) isInProcess(t Task, process string) bool {
	_, ok := immut.Get(x.local, localTask{task: t, process: process})
	return ok
}
