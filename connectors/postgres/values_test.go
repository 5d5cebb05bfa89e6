package postgres_test

import (
	"fmt"
	"maps"
	"slices"
	"strings"
	"testing"

	connectapi "github.com/penstockio/penstock/connect-api"
	"github.com/penstockio/penstock/connectors/internal/cdctest"
)

//tier:long These tests run hand-written connectors with real servers.

func columnOfT(name string) connectapi.Subject {
	return connectapi.Subject{Table: "public.t", Column: name}
}

func TestValueThatANotNullColumnCannotHoldIsNullAndNeverZero(t *testing.T) {
	c := runningConnector(t, settings{onUnfitKey: "warn"},
		"CREATE TABLE t (id int PRIMARY KEY, n numeric(10,2) NOT NULL DEFAULT 7, a int[] NOT NULL)",
		"INSERT INTO t VALUES (1, 1.50, '{}'), (2, 'NaN', '{}'), (3, 'NaN', '{{1},{2}}')")

	c.Database.Exec("UPDATE t SET n = 'NaN' WHERE id = 1", "INSERT INTO t VALUES (4, 4, '{}')")
	c.MustCatchUp()
	c.Signal("execute-snapshot", `{"data-collections": ["public.t"]}`)
	awaitEvents(t, c, 9)

	var got []string
	for _, record := range c.Records() {
		after := record.After()
		n, _ := after.Schema().Field("n")
		got = append(got, fmt.Sprintf("%s %v: null %t %t, optional %t, default %t", record.Op(), after.Get("id"),
			after.At(1) == nil, after.At(2) == nil, n.Schema.Optional(), n.Schema.HasDefault()))
	}
	const plain, one, both = "null false false, optional false, default true", "null true false, optional true, default false",
		"null true true, optional true, default false"
	want := []string{
		"r 1: " + plain, "r 2: " + one, "r 3: " + both, "u 1: " + one, "c 4: " + plain,
		"r 1: " + one, "r 2: " + one, "r 3: " + both, "r 4: " + plain,
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q\nwant %q", got, want)
	}

	condition := c.AwaitCondition("value-replaced", columnOfT("n"))
	if condition.Severity != connectapi.SeverityDataLoss || condition.Remedy.Settings["decimal.handling.mode"] != "string" {
		t.Errorf("the condition is %+v", condition)
	}
}

func TestOtherValuesThatDoNotFitAreNullToo(t *testing.T) {
	c := runningConnector(t, settings{"time.precision.mode": "nanoseconds", "date.infinity.mode": "null", onUnfitKey: "warn"},
		"CREATE TABLE t (id numeric PRIMARY KEY, i interval NOT NULL, ts timestamp NOT NULL, d date NOT NULL)")

	c.Database.Exec("INSERT INTO t VALUES ('NaN', '178000000 years', '9999-01-01', 'infinity')")

	c.WantEvents("c t id=null i=null ts=null d=null")
	for _, column := range []string{"id", "i", "ts"} {
		c.AwaitCondition("value-replaced", columnOfT(column))
	}
}

func TestRemedyMakesArraysWithSeveralDimensionsArriveAsJSON(t *testing.T) {
	c := runningConnector(t, settings{"array.json.columns": "public.t.[sfjb]", onUnfitKey: "warn"},
		"CREATE TABLE t (id int PRIMARY KEY, i bigint[], s text[], f float8[], j jsonb[], b bool[], plain int[])",
		`INSERT INTO t VALUES (1, '{{1,2},{3,NULL}}', '{{"a,\"b",NULL},{"NULL",""}}', '[0:1]={1e100,NaN}',
			ARRAY['{"a": [1]}'::jsonb], '{}', '{5}')`)

	maps.Copy(c.Config, c.AwaitCondition("value-replaced", columnOfT("i")).Remedy.Settings)
	c.Restart()
	c.Database.Exec("UPDATE t SET b = '{t,f}'")
	c.MustCatchUp()

	first, second := c.Records()[0].After(), c.Records()[1].After()
	if first.Get("i") != nil || first.Get("b") != "[]" {
		t.Errorf("the first row is %s", cdctest.FormatRow(first))
	}
	for column, want := range map[string]string{
		"i": "[[1,2],[3,null]]",
		"s": `[["a,\"b",null],["NULL",""]]`,
		"f": `[1e+100,"NaN"]`,
		"j": `[{"a": [1]}]`,
		"b": "[true,false]",
	} {
		field, _ := second.Schema().Field(column)
		if got := second.Get(column); got != want || field.Schema.Name() != "io.debezium.data.Json" {
			t.Errorf("%s: got %v as %q, want %s", column, got, field.Schema.Name(), want)
		}
	}
	if field, _ := second.Schema().Field("plain"); field.Schema.Type() != connectapi.TypeArray {
		t.Errorf("a column that the setting does not name has the type %s", field.Schema.Type())
	}
}

func TestColumnsWhoseMappingIsInexactAreNamed(t *testing.T) {
	c := runningConnector(t, settings{"money.fraction.digits": "1"},
		"CREATE TABLE t (id int PRIMARY KEY, i interval, z timetz, m money, v varbit)")

	for _, column := range []string{"i", "z", "m", "v"} {
		if got := c.AwaitCondition("inexact-type", columnOfT(column)); got.Severity != connectapi.SeverityInfo {
			t.Errorf("the condition is %+v", got)
		}
	}
	if got := c.AwaitCondition("inexact-type", columnOfT("i")); !strings.Contains(got.Message, "interval.handling.mode=string") {
		t.Errorf("the condition does not name the setting: %s", got.Message)
	}
}

func TestColumnThatASnapshotsSelectLacksIsNamed(t *testing.T) {
	const key = "snapshot.select.statement.overrides"
	c := runningConnector(t, settings{key: "public.t", key + ".public.t": "SELECT id FROM t", onUnfitKey: "warn"},
		"CREATE TABLE t (id int PRIMARY KEY, n int NOT NULL)", "INSERT INTO t VALUES (1, 5)")

	c.AwaitCondition("value-replaced", columnOfT("n"))
}

func TestStatementOfARemedyEndsItsCondition(t *testing.T) {
	for code, publication := range map[string]string{
		"tables-not-published":     "CREATE PUBLICATION dbz_publication",
		"operations-not-published": "CREATE PUBLICATION dbz_publication FOR TABLE t WITH (publish = 'insert')",
		"updates-refused":          "CREATE TABLE keyless (n int); CREATE PUBLICATION dbz_publication FOR TABLE t, keyless",
	} {
		t.Run(code, func(t *testing.T) {
			c := runningConnector(t, settings{onGapKey: "warn", insertOnlyKey: "public.keyless"}, "CREATE TABLE t (id int PRIMARY KEY)", publication)

			c.Database.Exec(c.AwaitCondition(code, connectapi.Subject{}).Remedy.Statement)

			hasCode := func(condition connectapi.Condition) bool { return condition.Code == code }
			must(t, c.Await(func() bool { return !slices.ContainsFunc(c.Conditions(), hasCode) }))
		})
	}
}
