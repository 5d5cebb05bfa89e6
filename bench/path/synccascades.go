package main

import (
	"errors"
	"fmt"

	"github.com/penstockio/penstock/internal/test/testenv"
)

// cascadesSection measures what cascading foreign keys cost while no parent is deleted or gets another key.
// It uses MariaDB, since later versions of MySQL log cascades.
func cascadesSection(rows, rounds int) error {
	server, err := testenv.StartMariaDB()
	if err != nil {
		return err
	}
	defer server.Stop()

	actions := []string{"on delete cascade on update cascade", ""}
	arms := make([]arm, len(actions))
	for i, action := range actions {
		run, err := newSyncRun()
		if err != nil {
			return err
		}
		database := fmt.Sprint("shop", i)
		s := source{url: fmt.Sprintf("mysql://root@127.0.0.1:%d/%s", server.Port, database), pipeline: database}
		defer func() { _ = run.remove(s.pipeline) }() // only files would stay

		if _, err := server.Query(createFamily(database, action, rows/2)); err != nil {
			return err
		}
		if _, err := run.once(s.url, run.urlOf("iceberg")); err != nil {
			return err
		}

		arms[i] = arm{[]string{"with cascading keys", "with plain keys"}[i], func() (cost, error) {
			_, updateErr := server.Query("use " + database + "; update parents set n = n + 1; update children set n = n + 1")
			c, err := run.once(s.url, run.urlOf("iceberg"))
			return c, errors.Join(updateErr, err)
		}}
	}

	title := fmt.Sprintf("a backlog of %d updates to parents and their children, from MariaDB into iceberg", rows)
	return comparison{title: title, count: rows, unit: "row", ours: arms[0], peer: arms[1]}.run(rounds)
}

func createFamily(database, action string, rows int) string {
	return fmt.Sprintf(`create database %[1]s; use %[1]s;
		create table parents (id int primary key, n int, note varchar(60));
		create table children (id int primary key, parent int, n int, foreign key (parent) references parents (id) %s);
		insert into parents select seq, 0, concat('note for parent number ', seq) from seq_1_to_%d;
		insert into children select id, id, 0 from parents`, database, action, rows)
}
