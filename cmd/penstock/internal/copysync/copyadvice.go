package copysync

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"github.com/penstockio/penstock/cmd/penstock/internal/client"
	connectapi "github.com/penstockio/penstock/connect-api"
)

const incrementalAdvice = "To copy only what has changed, use polling: penstock sync SOURCE TARGET --changes poll --once. " +
	"Or choose the new rows with --query, and add --upsert"

const exportedCSVAdvice = "Exported CSV always has commas, UTF-8 and a header, and a .tsv file has tabs. " +
	"For another form, export Parquet and convert it with DuckDB's COPY"

// copyAdvice says how penstock copy does what the flags of similar programs do.
var copyAdvice = []struct{ flags, advice string }{
	{"src-conn tgt-conn from to source target", "Give the source and then the target as arguments: penstock copy SOURCE TARGET"},
	{"src-stream stream streams collection collections include n", "Choose tables with --tables, as in --tables 'orders,sales.*'"},
	{"exclude T", "Leave tables out with --exclude-tables"},
	{"tgt-object target-table table-name into name rename", "Name the table in the target with --as"},
	{
		"where limit select sql command c e q",
		"Use --query, as in --query 'SELECT id, total FROM orders WHERE total > 100 LIMIT 10'. " +
			"To query files, first copy them into a database such as work.db",
	},
	{"overwrite force truncate drop clean if-exists full-refresh", "Replace existing tables and files with --replace"},
	{"insert merge on-conflict update", "Choose --append, --upsert or --replace for tables that exist"},
	{"mode", "Choose --append, --upsert or --replace for tables that exist. " + incrementalAdvice},
	{"primary-key pk unique-key", "With --upsert, name the columns with --key. " +
		"To give a new table a key, use -f with a rule that has key"},
	{"incremental update-key", incrementalAdvice},
	{"tgt-schema dest-schema db-schema namespace", "Name the schema in the target with --target-schema"},
	{"sheet-name worksheet", "Choose a sheet with --sheet"},
	{"stdout", "Give - as the target"},
	{"csv json jsonl parquet", "Name a file such as orders.csv, or use --format, as in --format csv"},
	{
		"compression compress codec gzip zstd Z",
		"Leave it out for Parquet, which is always compressed with Zstandard. For text, name a file such as orders.csv.gz or orders.csv.zst",
	},
	{"schema-only no-data ddl s", "A copy always has the rows. For empty tables, use pg_dump --schema-only or mysqldump --no-data"},
	{"data-only a create create-table", "Leave it out: a copy creates its tables with only their keys. --schema full adds the rest"},
	{
		"partition-by partition sort-by file-max-rows file-max-bytes",
		"An exported table is one file. For partitions, copy into iceberg:///FOLDER with -f and a rule that has partition_by",
	},
	{"jobs j threads parallel workers batch-size chunk-size", "Leave it out, since a copy is parallel. A file for -f can set loads.readers"},
	{"type column-types dtype dtypes cast", "Choose types with --types, as in --types zip=text"},
	{"mask transforms", "Use -f with a pipeline file, whose rules have mask and add"},
	{"null-string nullstr null-value null-as na na-values", "Name the cell that stands for null with --null"},
	{"charset", "Name the encoding of a source with --encoding"},
	{"skip-rows skip-lines skiprows", "Leave out the lines above the header with --skip"},
	{"query-file sql-file", "Read a query from a file with --query @report.sql"},
	{"dry-run list l", client.ListAdvice},
	{"delim separator sep tabs F", "Set that of a source with --delimiter. " + exportedCSVAdvice},
	{
		"header quote date-format date-order decimal all-varchar",
		"A source's form is detected, or set as in 'people.csv?date_order=day-first&infer_types=false'. " +
			exportedCSVAdvice,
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
