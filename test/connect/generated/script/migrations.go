package script

import (
	"fmt"
	"slices"
	"strings"
)

const maxTables = 5

func (g *generator) newTable() *table {
	t := &table{Copy: g.plainName("copy"), KeyKind: Pick(g.Random, PrimaryKey, PrimaryKey, PrimaryKey, UniqueKey, NoKey)}
	t.Name = g.tableName(t.KeyKind)
	for range g.Between(1, 9) {
		c := g.newColumn()
		c.NotNull = !c.Type.Generated && g.OneIn(4)
		if c.Type.Volatile != "" && g.OneIn(3) {
			c.Default = c.Type.Volatile
		}
		t.Columns = append(t.Columns, c)
	}
	for range Pick(g.Random, 1, 1, 1, 2, 2, 3) {
		c := Column{Name: g.columnName(), Type: g.dialect.Type(g.Random, Key), NotNull: true}
		if t.KeyKind == NoKey {
			c.Name = g.plainName("k")
		}
		t.Key = append(t.Key, c.Name)
		t.Columns = slices.Insert(t.Columns, g.IntN(len(t.Columns)+1), c)
	}
	if t.KeyKind == NoKey {
		g.Avoid(KeylessTable)
	}
	g.dialect.TableOptions(g.Random, &t.Table)
	_, reshapes := g.dialect.(Reshaper)
	t.Partitioned = reshapes && g.OneIn(3)
	g.tables = append(g.tables, t)
	g.script.Captured = append(g.script.Captured, t.clone())
	return t
}

// tableName returns a plain name for a table that message.key.columns has to name.
func (g *generator) tableName(kind KeyKind) string {
	if kind != NoKey && g.OneIn(3) {
		return g.oddName()
	}
	return g.plainName("t")
}

func (g *generator) columnName() string {
	if g.OneIn(4) {
		if !g.script.Avro {
			return g.oddName()
		}
		g.Avoid(AvroNames)
	}
	return g.plainName("c")
}

func (g *generator) newColumn() Column {
	c := Column{Name: g.columnName(), Type: g.dialect.Type(g.Random, Value)}
	if c.Type.Default != nil && g.OneIn(3) {
		c.Default = c.Type.Default(g.Random)
	}
	return c
}

func (g *generator) migrate() {
	if !g.streaming {
		g.Avoid(MigrationInSnapshot)
		return
	}
	t := Pick(g.Random, g.tables...)
	reshaper, reshapes := g.dialect.(Reshaper)
	switch n := g.IntN(12); {
	case n == 0 && len(g.tables) < maxTables:
		t = g.newTable()
		g.mark(Step{Action: Run, SQL: g.dialect.Create(t.Table), CopySQL: g.dialect.Create(t.asCopy())})
	case n == 1:
		t.free = append(t.free, t.live...)
		t.live = nil
		g.mark(Step{Action: Run, SQL: []string{"TRUNCATE TABLE " + g.dialect.Quote(t.Name)}, CopySQL: []string{"TRUNCATE TABLE " + t.Copy}})
	case reshapes && n < 6:
		g.reshape(reshaper, t)
	default:
		g.alter(t)
	}
	if g.OneIn(2) {
		g.add(Step{Action: Run, SQL: []string{g.insert(t)}})
	}
}

func (g *generator) alter(t *table) {
	m, found := g.migration(t.Table)
	for !found {
		m, found = g.migration(t.Table)
	}
	g.apply(t, m)
}

func (g *generator) apply(t *table, m Migration) {
	evolves := m.Change == AddColumn && g.OneIn(2) && g.evolves(m.New)
	step := Step{Action: Run, SQL: g.dialect.Alter(m)}
	if m.Change != RenameTable && (step.SQL == nil || g.OneIn(4)) {
		step.SQL = g.swap(m)
		t.unread.swapped = true
		if t.Partitioned {
			g.Avoid(RenamedRoot)
			step.SQL = append(step.SQL, g.dialect.(Reshaper).AnnounceNames())
		}
	}
	g.catchUpIfRequired(t, m)
	t.Table = m.After
	switch {
	case evolves:
		// The sink adds the column with the first record that has it.
		t.Columns[m.Position].Evolved = true
		step.SQL = append(step.SQL, g.insert(t))
	case m.Change == RenameTable:
		g.script.Captured = append(g.script.Captured, t.clone())
	case m.Change != MoveColumn:
		m.Before = m.Before.asCopy()
		m.After = m.After.asCopy()
		step.CopySQL = g.dialect.Alter(m)
	}
	g.mark(step)
}

// catchUpIfRequired lets the connectors catch up before a migration, if the manual asks for that.
func (g *generator) catchUpIfRequired(t *table, m Migration) {
	u := &t.unread
	u.renamed = u.renamed || m.Change == RenameTable
	u.keyRenamed = u.keyRenamed || !slices.Equal(m.Before.Key, m.After.Key)
	t.lostColumns = t.lostColumns || m.Change == DropColumn
	switch {
	case t.PartialRows && u.keyChanged:
		g.Avoid(UnreadKeyChange)
	case t.KeyFromCatalog && ((u.swapped && (u.renamed || u.keyRenamed)) || (u.keyRenamed && t.lostColumns)):
		g.Avoid(UnknownKey)
	default:
		return
	}
	g.compare()
}

// evolves reports whether a new column can be left to auto.evolve.
func (g *generator) evolves(c Column) bool {
	switch {
	case c.Default != "":
		g.Avoid(EvolvedDefault)
	case !c.Type.Evolves:
		g.Avoid(EvolvedType)
	default:
		return true
	}
	return false
}

// migration draws a migration, which may not apply to the column that is drawn.
func (g *generator) migration(t Table) (m Migration, found bool) {
	at := g.IntN(len(t.Columns))
	m = Migration{Change: Pick(g.Random, AddColumn, RetypeColumn, Change(g.IntN(int(changeCount))), Change(g.IntN(int(changeCount)))),
		Before: t.clone(), After: t.clone(), Old: t.Columns[at], New: t.Columns[at], Position: at}
	part := slices.Index(t.Key, m.Old.Name)
	ordinary := part < 0 && !m.Old.Type.Generated
	m.After.Columns = slices.Delete(m.After.Columns, at, at+1)
	switch m.Change {
	case AddColumn:
		m.After = t.clone()
		m.Old = Column{}
		m.New = g.newColumn()
		m.New.NotNull = m.New.Default != "" && g.OneIn(2)
		m.Position = Pick(g.Random, at, len(t.Columns))
		found = true
	case DropColumn:
		m.New = Column{}
		return m, part < 0
	case RenameColumn:
		m.New.Name = g.columnName()
		if part >= 0 {
			m.After.Key[part] = m.New.Name
		}
		found = part < 0 || t.KeyKind != NoKey
	case RetypeColumn:
		m.New.Type, found = g.dialect.Retype(g.Random, m.Old.Type)
		m.New.Default = ""
		found = found && ordinary
	case MoveColumn:
		m.Position = g.IntN(len(t.Columns))
		found = m.Position != at
	case SetDefault:
		found = ordinary && g.setDefault(&m.New)
	case DropNotNull:
		m.New.NotNull = false
		found = ordinary && m.Old.NotNull
	case RenameTable:
		m.After.Name = g.tableName(t.KeyKind)
		found = true
	}
	m.After.Columns = slices.Insert(m.After.Columns, m.Position, m.New)
	return m, found
}

func (g *generator) setDefault(c *Column) (found bool) {
	switch {
	case c.Type.Default == nil:
		return false
	case c.Evolved:
		g.Avoid(EvolvedDefault)
		return false
	case c.Default != "" && g.OneIn(2):
		c.Default = ""
	default:
		c.Default = c.Type.Default(g.Random)
	}
	return true
}

// swap migrates as online migration tools do: it fills a table that is not captured and swaps that in.
func (g *generator) swap(m Migration) []string {
	name := m.Before.Name
	shadow := g.plainName("_new")
	retired := g.plainName("_old")
	var columns []string
	for _, c := range m.Before.Columns {
		if !c.Type.Generated {
			columns = append(columns, g.dialect.Quote(c.Name))
		}
	}
	m.Before = m.Before.named(shadow)
	m.After = m.After.named(shadow)
	alter := g.dialect.Alter(m)
	create := g.dialect.Create(m.Before)
	if alter == nil {
		create = g.dialect.Create(m.After)
	}
	fill := fmt.Sprintf("INSERT INTO %s (%s) SELECT %[2]s FROM %s", shadow, strings.Join(columns, ", "), g.dialect.Quote(name))
	return slices.Concat(create, []string{fill}, alter, g.dialect.Swap(name, shadow, retired), []string{"DROP TABLE " + retired})
}
