package main

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"time"

	"github.com/tidwall/gjson"
)

// sizesSection measures the disk space on which the sizing of a pipeline rests.
func sizesSection(rows, _ int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()

	for _, key := range [][2]string{{"bigint", "n::bigint"}, {"uuid", "md5(n::text)::uuid"}} {
		if title := "Iceberg's index, with keys of the type " + key[0]; isWanted(title) {
			url, err := emptyDatabase(from, "with_"+key[0])
			if err == nil {
				err = measureIndex(title, url, key[1], rows)
			}
			if err != nil {
				return err
			}
		}
	}

	if !isWanted("waiting changes") {
		return nil
	}
	return measureWaitingChanges(from.URL("postgres"), to.URL("postgres"), to.Stop)
}

// whileSyncing loads a pipeline, and then calls work while it runs. The folder cache of the run has its indexes.
func whileSyncing(source, target, plugin string, work func(syncRun) error) error {
	run, err := newSyncRunWith("postgres", plugin)
	if err != nil {
		return err
	}
	defer os.RemoveAll(run.dir)
	if target == "" {
		target = run.urlOf(plugin)
	}
	if _, err := run.once(source, target); err != nil {
		return err
	}

	running := run.command("sync", source, target)
	running.Env = append(os.Environ(), "XDG_CACHE_HOME="+filepath.Join(run.dir, "cache"))
	if err := running.Start(); err != nil {
		return err
	}
	defer func() { _, _ = running.Process.Signal(os.Interrupt), running.Wait() }()
	return work(run)
}

// awaitSteady returns a size when it is above some value, and has not changed for a while.
func awaitSteady(above float64, size func() float64) (float64, error) {
	const pause, attempts = 5 * time.Second, 60
	for last, attempt := size(), 0; attempt < attempts; attempt++ {
		time.Sleep(pause)
		now := size()
		if now > above && now == last {
			return now, nil
		}
		last = now
	}
	return 0, errors.New("the size has not settled")
}

// measureIndex updates one row, for which the sink indexes the whole table.
func measureIndex(title, url, key string, rows int) error {
	const create = "create table t as select %s as id, n from generate_series(1, %d) n; " +
		"alter table t add primary key (id); analyze t"
	if err := execOn(url, fmt.Sprintf(create, key, rows)); err != nil {
		return err
	}

	return whileSyncing(url, "", "iceberg", func(run syncRun) error {
		if err := execOn(url, "update t set n = 0 where n = 1"); err != nil {
			return err
		}

		bytes, err := awaitSteady(float64(rows), func() float64 { return allocatedMB(filepath.Join(run.dir, "cache")) * (1 << 20) })
		if err == nil {
			fmt.Printf("%s: %.1f bytes for each of %d keys\n", title, bytes/float64(rows), rows)
		}
		return err
	})
}

// measureWaitingChanges updates single rows of about 100 bytes while the target is down. Changes that the source reads
// together share a record, so the size depends on their rate.
func measureWaitingChanges(url, target string, stopTarget func()) error {
	const rows, seconds = 100_000, 8
	err := execOn(url, fmt.Sprintf(`create table t (%s, token text, primary key (id));
		insert into t select %s, md5(n::text) from generate_series(1, %d) n`, serialColumns, serialValues, rows))
	if err != nil {
		return err
	}

	return whileSyncing(url, target, "jdbc", func(run syncRun) error {
		if err := execOn(url, "delete from t where id = 1"); err != nil {
			return err
		}
		if err := awaitNumber(target, "select count(*) from t where id = 1", 0); err != nil {
			return err
		}
		stopTarget()

		backlog := func() float64 {
			status, _ := run.command("pipeline", "status", "postgres", "-o", "json").Output() // it fails during an outage
			return gjson.GetBytes(status, "backlog.bytes").Float()
		}
		const paced = `do $$ declare began timestamptz := now(); begin for i in 1..%d loop
			set local synchronous_commit = off; update t set amount = amount + 1 where id = 2 + i * 7919 %% %d; commit;
			perform pg_sleep_until(began + i * interval '1 s' / %d); end loop; end $$`

		for _, rate := range []int{50, 5000} {
			before := backlog()
			if err := execOn(url, fmt.Sprintf(paced, rate*seconds, rows-1, rate)); err != nil {
				return err
			}
			after, err := awaitSteady(before, backlog)
			if err != nil {
				return err
			}
			fmt.Printf("waiting changes, at %d a second: %.0f bytes each\n", rate, (after-before)/float64(rate*seconds))
		}
		return nil
	})
}
