package main

import (
	"errors"
	"fmt"
	"path/filepath"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// childKeysSection measures what the store of child keys costs a pipeline from MariaDB whose only target is a history. Its peer
// is the same pipeline on tables whose foreign key does not cascade.
func childKeysSection(rows, rounds int) error {
	stopAllOnSignal()
	b := &stateBench{}
	testenv.OnStop(b.servers.run)
	defer b.servers.run()
	if err := b.start("lake"); err != nil {
		return err
	}
	server, err := testenv.StartMariaDB("--innodb-buffer-pool-size=2G")
	if err != nil {
		return err
	}
	b.servers.add(server.Stop)

	parents, changed := max(rows/10, 1), min(rows/20, 200_000)
	var loads, backlogs, starts [2]arm
	for i, action := range []string{"on delete cascade on update cascade", ""} {
		name, database := []string{"with cascading keys", "with plain keys"}[i], fmt.Sprint("shop", i)
		if _, err := server.Query(createChildren(database, action, parents, rows)); err != nil {
			return err
		}

		from := source{url: fmt.Sprintf("mysql://root@127.0.0.1:%d/%s", server.Port, database)}
		local, inBucket := b.newHistory(from, false), b.newHistory(from, true)
		next := rows
		loads[i], starts[i] = arm{name, local.once}, arm{name, inBucket.once}
		backlogs[i] = arm{name, func() (cost, error) {
			_, changeErr := server.Query(changeChildren(database, parents, next-rows, next, changed))
			next += changed
			c, err := local.once()
			return c, errors.Join(changeErr, err)
		}}
		if _, err := inBucket.once(); err != nil {
			return err
		}
	}

	compare := func(title string, count, rounds int, arms [2]arm) error {
		return comparison{title: fmt.Sprintf(title, count), count: count, unit: "row", ours: arms[0], peer: arms[1]}.run(rounds)
	}
	if err := compare("a run without changes and with its state in a bucket, for %d child rows", rows, rounds, starts); err != nil {
		return err
	}
	if err := compare("the first run for %d child rows", rows, 1, loads); err != nil {
		return err
	}
	return compare("a backlog of %d inserts, updates and deletes of child rows", 3*changed, rounds, backlogs)
}

func (b *stateBench) newHistory(from source, isInBucket bool) *statePipeline {
	p, _ := b.newPipeline(from, "iceberg", isInBucket) // only a database can fail
	p.target = "parquet://" + filepath.Join(p.dir, "lake")
	return p
}

// createChildren returns the statements for children whose parents are scattered, which is the worst case for the store.
func createChildren(database, action string, parents, children int) string {
	return fmt.Sprintf(`create database %[1]s; use %[1]s; set sql_log_bin = 0, foreign_key_checks = 0;
		create table parents (id int primary key); insert into parents select seq from seq_1_to_%[3]d;
		create table children (id int primary key, parent int, n int, note varchar(60));
		insert into children select seq, 1 + seq * 7919 %% %[3]d, 0, concat('note for child number ', seq) from seq_1_to_%[4]d;
		alter table children add foreign key (parent) references parents (id) %[2]s`, database, action, parents, children)
}

// changeChildren returns statements that delete so many of the ids after first, update as many, and insert as many after last.
func changeChildren(database string, parents, first, last, count int) string {
	return fmt.Sprintf(`use %s; delete from children where id <= %[3]d + %[5]d;
		update children set n = n + 1 where id <= %[3]d + 2 * %[5]d;
		insert into children select %[4]d + seq, 1 + seq * 7919 %% %[2]d, 0, concat('note for child number ', seq) from seq_1_to_%[5]d`,
		database, parents, first, last, count)
}
