package source

import (
	"testing"

	"github.com/penstockio/penstock/connectors/sql/internal/sqldb"
)

func TestLimitsAreFoundWhereTheyLoseRows(t *testing.T) {
	none, limit, offset := limits{}, limits{hasLimit: true}, limits{hasOffset: true}
	both, subquery := limits{hasLimit: true, hasOffset: true}, limits{hasLimitedSubquery: true}

	for d, examples := range map[sqldb.Dialect]map[string]limits{
		sqldb.PostgreSQL: {
			"select * from a limit 10 -- batch":                                    limit,
			"select * from a limit/**/10 for share":                                limit,
			"((select * from a limit 10))":                                         limit,
			"select * from a limit (select 10)":                                    limit,
			"select * from a order by id fetch first 10 rows with ties":            limit,
			"select * from a fetch next row only":                                  limit,
			"select * from a union all (select * from b limit 1)":                  limit,
			"with b (id) as (select 1) (select * from b limit 1)":                  limit,
			`select '\', a[1], 1 # 2 from a limit 1`:                               limit,
			"select * from a offset 5":                                             offset,
			"select * from a limit all offset 0":                                   none,
			"select * from a -- limit 1":                                           none,
			"select * from a /* /* */ limit 1 */":                                  none,
			`select 'limit 1', E'''\' limit 1', $x$ $$ limit 1 $x$ from a`:         none,
			`select "limit", a.limit, 1 as offset, élimit, top, rownum from a`:     none,
			"select (select v from b limit 1), (select 1 limit 1) from a":          none,
			"select * from a where id in (select id from (table b limit 1) c)":     none,
			"select * from a, lateral (select * from b limit 1) c":                 none,
			"select * from a join b on a.v is distinct from (select 1 limit 1)":    none,
			"select * from (select * from a limit 10) b":                           subquery,
			"select * from a join b using (id), ((select * from c offset 1)) d":    subquery,
			"select * from (a join (select * from b limit 10) c using (id))":       subquery,
			"with b as materialized (select * from a limit 10) select * from b":    subquery,
			"with b as (select 1), c as (select * from a limit 1) select * from c": subquery,
			") select 'a /* limit 1":                                               none,
		},
		sqldb.MySQL: {
			"select * from a limit 5, 10":                  both,
			"select * from a limit 0, 10 # batch":          limit,
			"select 1--1 from a limit 1":                   limit,
			"select * from a /*!50000 limit 1 */":          limit,
			"select * from a /* /* */ limit 1":             limit,
			"select * from a where rownum() < 5":           limit,
			"select * from a limit 18446744073709551615":   none,
			"select * from a # limit 1":                    none,
			"select `limit`, offset, @limit from a":        none,
			`select '\' limit 1', "\" limit 1" from a`:     none,
			"select group_concat(v limit 1) from a":        none,
			"select * from a where offset > 1 and rownum ": none,
		},
		sqldb.SQLite: {
			"select * from a limit -1 offset 3": offset,
			"select [limit 1] from a limit -1":  none,
		},
		sqldb.SQLServer: {
			"/* new */ select distinct top (10) * from a":                      limit,
			"select * from a order by id offset 5 rows fetch next 5 rows only": both,
			"select * from (select top 10 * from a) b":                         subquery,
			"select top (100) percent limit, [a]] top 1] from a":               none,
			"select * from a cross apply (select top 1 * from b) c":            none,
		},
		sqldb.Oracle: {
			"select * from a where v = 1 and rownum <= 10":       limit,
			"select * from (select * from a where 10 > rownum)":  subquery,
			"select rownum, q'[it's fetch first]', limit from a": none,
		},
	} {
		for query, want := range examples {
			if got := findLimits(d, query); got != want {
				t.Errorf("%s: %s: got %+v, want %+v", d, query, got, want)
			}
		}
	}
}
