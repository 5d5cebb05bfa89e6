package iceberg

import (
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
)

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

// inShard returns a record with the field that ByLogicalTableRouter adds to its key.
func (r record) inShard(name string) record {
	field, _ := r.key.Field("id")
	id, _ := field.Int64()
	r.key = valueOf(keyWithShard, id, name)
	return r
}

var keyWithShard = structOf("fruit.Key", "id", integer, "__dbz__physicalTableIdentifier", connectapi.StringSchema)

func TestAFieldThatOnlyTheKeyHasBecomesAColumn(t *testing.T) {
	a, b := fruit.of("a"), fruit.of("b")
	withNote := newSource(1, "id", integer, "name", text, "note", text).of("a")
	l := newLake(t, nil)
	task := l.start()
	task.commit(numbered(0,
		a.insert(1, "a1").inShard("a"), a.insert(2, "a2").inShard("a"),
		b.insert(1, "b1").inShard("b"), b.insert(2, "b2").inShard("b"))...)

	task.commit(numbered(4,
		b.delete(2, "b2").inShard("b"), b.tombstone(2).inShard("b"),
		withNote.update(1, "a1", "n").inShard("a"), b.update(1, "b1x").inShard("b"))...)

	l.wantRows("a|1|a1|n", "a|2|a2|NULL", "b|1|b1x|NULL")
	if len(task.worker.status.Conditions) > 0 {
		t.Errorf("the task has conditions: %s", task.worker.activity)
	}
}
