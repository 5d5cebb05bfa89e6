package main

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"

	"github.com/jackc/pgx/v5"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/rest/api"
)

// damagedRows is how many rows of the PostgreSQL target are changed before it is verified.
const damagedRows = 1000

// verifySection loads a table from MySQL into Iceberg and into PostgreSQL, and verifies each.
func verifySection(rows, rounds int) error {
	mysql, err := startMySQLWithOrders(rows)
	if err != nil {
		return err
	}
	defer mysql.Stop()
	s := mysqlSource(mysql, "shop", rows, "shop.orders")

	fmt.Printf("\n%d rows from MySQL into iceberg\n", rows)
	err = s.afterLoad(func(run syncRun) string { return run.urlOf("iceberg") }, func(run syncRun, load cost) error {
		var costs []cost
		for range rounds {
			c, err := run.verify(s, run.urlOf("iceberg"), 0)
			if err != nil {
				return err
			}
			costs = append(costs, c)
		}
		medianCost(costs).print("penstock verify", rows, "row")
		fmt.Printf("  verify takes %.2f times as long as the load\n", medianCost(costs).seconds/load.seconds)
		return nil
	})
	if err != nil {
		return err
	}

	// MySQL 9.7 has no MD5 without it, and reladiff then reports no difference and no error.
	if err := mysql.Exec("install component 'file://component_classic_hashing'"); err != nil {
		return err
	}
	return s.verifyBesideReladiff(rounds)
}

// afterLoad loads the source with a new pipeline, prints what that has cost, and calls measure.
func (s source) afterLoad(targetOf func(syncRun) string, measure func(run syncRun, load cost) error) error {
	run, err := newSyncRun()
	if err != nil {
		return err
	}

	load, err := run.once(s.url, targetOf(run))
	if err == nil {
		load.print("penstock sync --once", s.rows, "row")
		err = measure(run, load)
	}
	return errors.Join(err, run.remove(s.pipeline))
}

// verify runs penstock verify, and checks that it finds so many changed rows, and nothing else.
func (r syncRun) verify(s source, target string, changed int64) (cost, error) {
	command := r.command("verify", s.url, target, "-o", "json")
	c, output, err := measureCommand(exec.Command("sh", append([]string{"-c", `"$@"; test $? -le 1`, "sh"}, command.Args...)...), "")
	if err != nil {
		return c, err
	}

	var report api.Verification
	if err := json.Unmarshal(output, &report); err != nil || len(report.Tables) != 1 {
		return c, fmt.Errorf("verify has printed %.500q", output)
	}
	if t := report.Tables[0]; t.SourceRows != int64(s.rows) || t.Changed != changed || report.IsEqual != (changed == 0) {
		return c, fmt.Errorf("verify has read %d rows, and found %d changed ones: %s %s", t.SourceRows, t.Changed, t.Verdict, t.Cause)
	}
	return c, nil
}

func (s source) verifyBesideReladiff(rounds int) error {
	program, err := installReladiff()
	if err != nil {
		return err
	}
	server, err := startPostgres()
	if err != nil {
		return err
	}
	defer server.Stop()
	target, err := emptyDatabase(server, "copy")
	if err != nil {
		return err
	}

	fmt.Printf("\n%d rows from MySQL into PostgreSQL\n", s.rows)
	return s.afterLoad(func(syncRun) string { return target }, func(run syncRun, _ cost) error {
		if err := damage(target, s.rows); err != nil {
			return err
		}
		return comparison{
			title: fmt.Sprintf("finding %d scattered changed rows (the CPU of the servers is not counted)", damagedRows),
			count: s.rows,
			unit:  "row",
			ours:  arm{"penstock verify", func() (cost, error) { return run.verify(s, target, damagedRows) }},
			peer:  arm{"reladiff", func() (cost, error) { return runReladiff(program, s.url, target) }},
		}.run(rounds)
	})
}

func damage(url string, rows int) error {
	ctx := context.Background()
	conn, err := pgx.Connect(ctx, url)
	if err != nil {
		return err
	}

	for _, statement := range []string{
		fmt.Sprintf("update shop.orders set quantity = -1 where id in (select i * %d from generate_series(1, %d) i)", rows/damagedRows, damagedRows),
		"vacuum analyze shop.orders",
		"checkpoint",
	} {
		if _, err = conn.Exec(ctx, statement); err != nil {
			break
		}
	}
	return errors.Join(err, conn.Close(ctx))
}

// installReladiff returns the program, which is in a virtual environment of its own.
func installReladiff() (string, error) {
	cache, err := os.UserCacheDir()
	if err != nil {
		return "", err
	}
	folder := filepath.Join(cache, "penstock-reladiff-0.6.0")
	program := filepath.Join(folder, "bin", "reladiff")
	if _, err := os.Stat(program); err == nil {
		return program, nil
	}

	python, err := testenv.Python("pyarrow")
	if err != nil {
		return "", err
	}
	const script = `"$0" -m venv "$1" && "$1/bin/pip" install -q reladiff==0.6.0 mysql-connector-python psycopg2-binary`
	if output, err := exec.Command("sh", "-c", script, python, folder).CombinedOutput(); err != nil {
		return "", fmt.Errorf("installing reladiff: %w: %s", err, output)
	}
	return program, nil
}

// runReladiff compares all columns, with two threads for each database.
func runReladiff(program, source, target string) (cost, error) {
	target, _, _ = strings.Cut(strings.Replace(target, "postgres://", "postgresql://", 1), "?")
	const script = `"$0" "$1" orders "$2" shop.orders -k id -c % -j 2 2>&1` // it exits with 0 after an error too
	c, output, err := measureCommand(exec.Command("sh", "-c", script, program, source, target), "")
	if found := bytes.Count(append([]byte("\n"), output...), []byte("\n+ ")); err == nil && found != damagedRows {
		err = fmt.Errorf("it has found %d of %d changed rows: %s", found, damagedRows, output[max(len(output)-600, 0):])
	}
	return c, err
}
