package pgdump

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// maxOutputBytes keeps the objects within one message of the plugin protocol.
const maxOutputBytes = 32 << 20

// packageFolders are where the packages of Debian, Red Hat and Alpine put the programs of each version.
var packageFolders = []string{"/usr/lib/postgresql/*/bin", "/usr/pgsql-*/bin", "/usr/libexec/postgresql*"}

var majorVersion = regexp.MustCompile(`\(PostgreSQL\) (\d+)`)

// Programs is a folder with pg_dump and pg_restore.
type Programs struct{ folder, searchPath string }

// Find returns the first programs that can dump a server.
func Find(ctx context.Context, searchPath string, serverVersion int) (Programs, error) {
	folders := filepath.SplitList(searchPath)
	for _, pattern := range packageFolders {
		matches, _ := filepath.Glob(pattern) // the patterns are valid
		folders = append(folders, matches...)
	}

	problem := "they are not installed"
	for _, folder := range folders {
		if !filepath.IsAbs(folder) || hasWrapper(folder) {
			continue
		}
		p := Programs{folder, searchPath}
		if version := min(p.versionOf(ctx, "pg_dump"), p.versionOf(ctx, "pg_restore")); version >= serverVersion {
			return p, nil
		} else if version > 0 {
			problem = fmt.Sprintf("those in %s are too old, with version %d", folder, version)
		}
	}
	return Programs{}, fmt.Errorf("pg_dump and pg_restore of version %d or later are needed, but %s. Install "+
		"them on Penstock's PATH, for example with the package postgresql-client-%[1]d", serverVersion, problem)
}

// hasWrapper reports whether the programs in a folder are links to Debian's pg_wrapper. That script chooses a version by
// the arguments of each call, so pg_restore could be too old for the archive of pg_dump.
func hasWrapper(folder string) bool {
	program, _ := filepath.EvalSymlinks(filepath.Join(folder, "pg_dump")) // it is empty if there is none
	return filepath.Base(program) == "pg_wrapper"
}

// versionOf returns 0 if a program does not run.
func (p Programs) versionOf(ctx context.Context, name string) (version int) {
	printed, _ := p.run(ctx, nil, name, "--version")
	if match := majorVersion.FindSubmatch(printed); match != nil {
		version, _ = strconv.Atoi(string(match[1]))
	}
	return version
}

func (p Programs) run(ctx context.Context, input []byte, name string, args ...string) ([]byte, error) {
	var output, messages boundedBuffer
	command := exec.CommandContext(ctx, filepath.Join(p.folder, name), args...)
	command.Env = []string{"PATH=" + p.searchPath, "LC_ALL=C"}
	command.Stdin, command.Stdout, command.Stderr = bytes.NewReader(input), &output, &messages

	switch err := command.Run(); {
	case output.isFull:
		return nil, fmt.Errorf("the output of %s has more than %d MiB", name, maxOutputBytes>>20)
	case err != nil:
		text := string(messages.data[max(bytes.Index(messages.data, []byte("error: ")), 0):])
		return nil, fmt.Errorf("running %s: %w: %.500s", name, err, strings.Join(strings.Fields(text), " "))
	}
	return output.data, nil
}

type boundedBuffer struct {
	data   []byte
	isFull bool
}

func (b *boundedBuffer) Write(data []byte) (int, error) {
	if b.isFull = len(b.data)+len(data) > maxOutputBytes; b.isFull {
		return 0, bytes.ErrTooLarge
	}
	b.data = append(b.data, data...)
	return len(data), nil
}

// ReadEntries returns the entries of a database's schema as a session sees it, also within an open transaction. pg_dump
// leaves its settings, locks and prepared statements in the session.
func (p Programs) ReadEntries(ctx context.Context, conn *pgconn.PgConn) ([]Entry, error) {
	archive, err := p.dump(ctx, conn)
	if err != nil {
		return nil, err
	}
	list, err := p.run(ctx, archive, "pg_restore", "--list")
	if err != nil {
		return nil, err
	}
	script, err := p.run(ctx, archive, "pg_restore", "--file=-", "--verbose", "--no-tablespaces")
	if err != nil {
		return nil, err
	}
	return parseScript(string(script), string(list))
}

// unreadableQuery selects the arguments for the tables that pg_dump could not lock. The pipeline can't replicate them either.
const unreadableQuery = `
SELECT format('--exclude-table=%I.%I', nspname, relname) FROM pg_class c JOIN pg_namespace n ON n.oid = relnamespace
WHERE relkind IN ('r', 'p') AND c.oid >= 16384 AND relpersistence <> 't'
	AND NOT (has_schema_privilege(n.oid, 'USAGE') AND has_table_privilege(c.oid, 'SELECT'))`

// dump returns an archive. pg_dump gets a session that is already logged in, through a socket in a private folder.
func (p Programs) dump(ctx context.Context, conn *pgconn.PgConn) ([]byte, error) {
	unreadable, err := conn.Exec(ctx, "SET search_path = pg_catalog;"+unreadableQuery).ReadAll()
	if err != nil {
		return nil, err
	}

	folder, err := os.MkdirTemp("", "")
	if err != nil {
		return nil, err
	}
	defer os.RemoveAll(folder)
	listener, err := net.Listen("unix", filepath.Join(folder, ".s.PGSQL.1"))
	if err != nil {
		return nil, fmt.Errorf("opening a socket for pg_dump: %w", err)
	}

	lending := make(chan error, 1)
	go func() {
		defer close(lending)
		if client, err := listener.Accept(); err == nil {
			lending <- relay(ctx, client, conn)
		}
	}()

	args := []string{
		"--host=" + folder, "--port=1", "--username=penstock", "--dbname=source", "--no-password", "--encoding=UTF8",
		"--format=custom", "--schema-only", "--no-subscriptions", "--lock-wait-timeout=10s",
		"--exclude-schema=_penstock_*", "--exclude-schema=_timescaledb_*", "--exclude-table=*._penstock_*",
	}
	for _, row := range unreadable[1].Rows {
		args = append(args, string(row[0]))
	}
	archive, err := p.run(ctx, nil, "pg_dump", args...)
	_ = listener.Close()
	return archive, errors.Join(err, <-lending)
}
