package pipelines

import (
	"testing"

	"github.com/penstockio/penstock/internal/test/tier"
)

//tier:long These tests run pipelines or copies into other targets than search and lakes.

// refuseOneRow makes each new table with a column note refuse the row with the id 6000, but only once.
const refuseOneRow = `CREATE SEQUENCE public.attempts;
	CREATE FUNCTION public.add_check() RETURNS event_trigger LANGUAGE plpgsql AS $$
	DECLARE name text;
	BEGIN
		FOR name IN SELECT object_identity FROM pg_event_trigger_ddl_commands() JOIN pg_attribute ON attrelid = objid
			WHERE attname = 'note' AND command_tag = 'CREATE TABLE'
		LOOP
			EXECUTE format('ALTER TABLE %s ADD CHECK (id <> 6000 OR nextval(''public.attempts'') > 1)', name);
		END LOOP;
	END $$;
	CREATE EVENT TRIGGER add_check ON ddl_command_end WHEN TAG IN ('CREATE TABLE') EXECUTE FUNCTION public.add_check()`

// The rows fill one COPY and a part of a second, which the target only gets at the end of the range.
func TestARangeWhoseLastTuplesAreRefusedIsRepeatedAsRows(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec("CREATE TABLE t (id int PRIMARY KEY, note text)",
		"INSERT INTO t SELECT n, repeat('x', 800) FROM generate_series(1, 6000) n; ANALYZE")
	p, targets := newSQLPipeline(db, postgres)
	targets[0].run(refuseOneRow)
	p.args = append(p.args, "--log-level", "info")

	p.once()

	p.expectOutput("native rows have failed, so a load goes on with rows")
	targets[0].expectRows("SELECT count(*), sum(length(note)) FROM @t", "6000,4800000")
}

func TestALoadGetsPastTheLimitOnTemporaryFiles(t *testing.T) {
	tier.In(t, tier.Full)
	db := newDatabase(t, postgres)
	db.exec(`CREATE TABLE u (id UUID PRIMARY KEY, s TEXT);
		INSERT INTO u SELECT gen_random_uuid(), repeat('x', 1000) FROM generate_series(1, 12000); ANALYZE u`,
		"ALTER DATABASE "+db.name+" SET temp_file_limit = '256kB'", "ALTER DATABASE "+db.name+" SET work_mem = '256kB'")
	p := newPipeline(db, sqlite)

	p.copy(0, "Copied 1 table")

	expectEqual(db, p.targets...)
}

func TestRowsWithoutAKeyPassUntouchedUnlessTheyNeedHashes(t *testing.T) {
	tier.In(t, tier.Full)
	const checksum = "SELECT count(*) || md5(string_agg((id, note, extract(epoch FROM at))::text, '' ORDER BY id)) FROM "
	cases := []struct {
		name           string
		isCopy         bool
		options        []string // of the two targets, in turn
		before, output string
	}{
		{name: "copy", isCopy: true, options: []string{"mode: mirror", "schema: full"}, output: "t format=native"},
		{name: "refused", isCopy: true, options: []string{"mode: mirror"}, before: refuseOneRow, output: "native rows have failed"},
		{name: "history", options: []string{"mode: history"}, output: "t format=native"},
		{name: "mirror", options: []string{"mode: history", "mode: mirror"}, output: "t format=columns"},
	}
	for _, c := range cases {
		t.Run(c.name, func(t *testing.T) {
			db := newDatabase(t, postgres)
			db.exec(`CREATE TABLE t (id int, note text, at timestamptz); ALTER TABLE t REPLICA IDENTITY FULL;
				INSERT INTO t SELECT n, nullif(repeat('é', n % 90), ''), '2026-01-01Z'::timestamptz + n * interval '1.000001 s'
				FROM generate_series(1, 20000) n, generate_series(1, 2); ANALYZE`)
			p, targets := newSQLPipeline(db, postgres, postgres)
			p = withOptions(db, p, c.options...)
			p.args = append(p.args, "--log-level", "info")
			if c.before != "" {
				targets[0].run(c.before)
			}

			if c.isCopy {
				p.copy(0, "Copied 1 table")
			} else {
				p.once()
			}

			p.expectOutput(c.output)
			var want string
			must(t, db.QueryRow(checksum+"t").Scan(&want))
			for _, g := range targets {
				g.expectRows(checksum+"@t", want)
			}
		})
	}
}
