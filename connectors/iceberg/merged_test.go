package iceberg

import "testing"

// of returns the source for another table with the same columns.
func (s source) of(table string) source {
	s.table = table
	return s
}

func TestAColumnStaysWhileShardsAreAlteredOneByOne(t *testing.T) {
	withNote := newSource(1, "id", integer, "name", text, "note", text)
	l := newLake(t, nil)

	l.start().commit(numbered(0, fruit.of("a").insert(1, "one"), withNote.of("a").update(1, "one", "paid"))...)
	l.start().commit(numbered(2, fruit.of("b").insert(2, "two"))...)
	l.start().commit(numbered(3, fruit.of("a").insert(3, "three"))...)

	l.wantRows("1|one|paid", "2|two|NULL", "3|three|NULL")
}

func TestTheTruncationOfOneShardDoesNotEmptyTheTable(t *testing.T) {
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbered(0, fruit.of("a").insert(1, "one"), fruit.of("b").insert(2, "two"))...)

	task.refuse(fruit.of("a").event("t", nil, nil).at(0, 2, 0), "the rows come from several")
	task.commit()

	l.wantRows("1|one", "2|two")
}

func TestATruncationEmptiesAllTablesThatAFieldRoutesTo(t *testing.T) {
	l := newLake(t, config{
		"iceberg.tables":                   "shop.a,shop.b",
		"iceberg.tables.route-field":       "after.name",
		"iceberg.table.shop.a.route-regex": "a.*",
		"iceberg.table.shop.b.route-regex": "b.*",
	})
	task := l.start()
	task.commit(numbered(0, fruit.insert(1, "apple"), fruit.insert(2, "banana"))...)

	task.commit(numbered(2, fruit.event("t", nil, nil), fruit.insert(3, "apricot"))...)

	l.wantRowsIn("shop.a", "3|apricot")
	l.wantRowsIn("shop.b")
}
