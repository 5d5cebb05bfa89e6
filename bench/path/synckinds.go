package main

import "fmt"

// kindsOfChangesSection measures backlogs of so many changed rows, 100 in a transaction. Our time includes the start of our processes.
func kindsOfChangesSection(rows, _ int) error {
	from, to, stopServers, err := startTwoPostgres()
	if err != nil {
		return err
	}
	defer stopServers()

	b := &transactionsBench{from: from, sourceURL: from.URL("postgres"), flags: []string{"--schema", "full"}}
	err = execOn(b.sourceURL, fmt.Sprintf(`create table plain (%s); insert into plain select %s from generate_series(1, %d) n;
		create table coded as select *, id as code from plain; create table keyless as table plain;
		alter table plain add primary key (id); alter table coded add primary key (id), add unique (code);
		alter table keyless replica identity full; create index on keyless (id); analyze`, serialColumns, serialValues, rows))
	if err == nil {
		err = b.start(to)
	}

	for _, kind := range [][2]string{
		{"nothing", "perform 1 from plain where id"},
		{"updates", "update plain set amount = amount + 1 where id"},
		{"updates of a unique column", "update coded set code = -code where id"},
		{"key changes", "update plain set id = -id where id"},
		{"deletes", "delete from coded where id"},
	} {
		if err == nil {
			fmt.Printf("\n%s, PostgreSQL into PostgreSQL\n", kind[0])
			err = b.compare(rows, "row", 1, func() error { return b.changeInHundreds(kind[1], rows) })
		}
	}
	if err != nil {
		return err
	}

	// The subscription would search the whole table for each of these.
	if err := b.changeInHundreds("update keyless set amount = amount + 1 where id", rows); err != nil {
		return err
	}
	c, err := b.catchUp(b.pipelines[1])
	fmt.Println("\nupdates without a key")
	c.print("consistency: table", rows, "row")
	return err
}

func (b *transactionsBench) changeInHundreds(statement string, rows int) error {
	const loop = "do $$ begin for i in 1..%d by 100 loop %s between i and i + 99; commit; end loop; end $$"
	return execOn(b.sourceURL, fmt.Sprintf(loop, rows, statement))
}
