package cli

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	connectapi "github.com/penstockio/penstock/connect-api"
)

// copyAdvice says how penstock copy does what the flags of similar programs do.
var copyAdvice = []struct{ flags, advice string }{
	{"src-conn tgt-conn from to source target", "Give the source and then the target as arguments: penstock copy SOURCE TARGET"},
	{"src-stream stream streams collection collections include n", "Choose tables with --tables, as in --tables 'orders,sales.*'"},
	{"exclude T", "Leave tables out with --exclude-tables"},
	{"tgt-object target-table table-name into name rename", "Name the table in the target with --as"},
	{"where limit select columns sql command c e q", "Use --query, as in --query 'SELECT id, total FROM orders WHERE total > 100 LIMIT 10'"},
	{"overwrite force truncate drop clean if-exists full-refresh", "Replace existing tables and files with --replace"},
	{
		"mode append incremental upsert primary-key update-key",
		"A copy creates tables, or replaces them with --replace, and never appends. To keep them up to date, use penstock sync",
	},
	{"stdout", "Give - as the target"},
	{"csv json jsonl parquet compression compress gzip", "Name a file such as orders.csv.gz, or use --format, as in --format csv.gz"},
	{
		"delimiter delim separator sep header no-header encoding F",
		"Exported CSV always has commas and a header. A source's form is detected, or set as in 'people.csv?separator=;&header=false'",
	},
	{
		"host port user username password dbname database U u p P d W",
		"Put the login into the URL, as in postgres://user@host:5432/database. The password may be in PGPASSWORD or MYSQL_PWD",
	},
}

// adviseOnCopyFlag adds to the error about a flag what the user has probably meant.
func adviseOnCopyFlag(command *cobra.Command, err error) error {
	if invalid, isInvalid := errors.AsType[*pflag.InvalidValueError](err); isInvalid && invalid.GetFlag().Name == "output" {
		return fmt.Errorf("%w. That is the format of the report. Give a file as the target after the source, or use --format", err)
	}
	unknown, isUnknown := errors.AsType[*pflag.NotExistError](err)
	if !isUnknown {
		return err
	}

	name := unknown.GetSpecifiedName()
	if len(name) == 1 { // the error would repeat what follows, as in -pSECRET
		err = errors.New("unknown flag: -" + name)
	}
	for _, entry := range copyAdvice {
		if slices.Contains(strings.Fields(entry.flags), name) {
			return fmt.Errorf("%w. %s", err, entry.advice)
		}
	}

	var known []string
	command.Flags().VisitAll(func(f *pflag.Flag) { known = append(known, f.Name) })
	if nearest, edits := connectapi.Nearest(name, known); edits <= len(name)/3 {
		return fmt.Errorf("%w. Did you mean --%s?", err, nearest)
	}
	return err
}
