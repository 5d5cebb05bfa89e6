package pgdump

import (
	"errors"
	"fmt"
	"math/rand/v2"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

func TestProgramsThatAreMissingOrTooOldAreRefused(t *testing.T) {
	defer func(folders []string) { packageFolders = folders }(packageFolders)
	packageFolders = nil
	folder := t.TempDir()
	expect := func(serverVersion int, want string) {
		t.Helper()
		if _, err := Find(t.Context(), folder, serverVersion); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("the error is %v, want %q", err, want)
		}
	}

	for _, name := range []string{"pg_dump", "pg_restore"} {
		expect(15, "they are not installed")
		if err := os.WriteFile(filepath.Join(folder, name), []byte("#!/bin/sh\necho '(PostgreSQL) 15.2'"), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	expect(15, "<nil>")
	expect(16, "too old, with version 15")
}

func TestAScriptIsCutOnlyAtItsOwnHeaders(t *testing.T) {
	const header = "\n--\n-- TOC entry %d (class 1255 OID 7)\n-- Name: f(); Type: FUNCTION; Schema: -; Owner: me\n-- Data Pos: 0\n--\n\n"
	const owner = `ALTER FUNCTION "a;b"() OWNER TO me;`
	parts := []string{fmt.Sprintf(header, 99), "\n" + owner, "\nSET default_tablespace = '';", "\n-- Completed on ", "\n", ";", `"`}
	random := rand.New(rand.NewPCG(1, 2))

	for range 300 {
		var script, list string
		bodies := make([]string, 1+random.IntN(3))
		for i := range bodies {
			for range random.IntN(5) {
				bodies[i] += parts[random.IntN(len(parts))]
			}
			bodies[i] = "CREATE $$" + bodies[i] + "$$;"
			script += fmt.Sprintf(header, i) + bodies[i] + "\n\n\n" + owner + "\n\nSET default_table_access_method = heap;\n"
			list += fmt.Sprintf("%d; 1255 7 FUNCTION\n", i)
		}

		entries, err := parseScript(script+"\n-- Completed on Friday\n", list)

		if err != nil || len(entries) != len(bodies) {
			t.Fatalf("%q has %d entries: %v", script, len(entries), err)
		}
		for i, e := range entries {
			if e.SQL != bodies[i] || e.OwnerSQL != owner {
				t.Fatalf("%q has become %q and %q", bodies[i], e.SQL, e.OwnerSQL)
			}
		}
		if _, err := parseScript(script+script+"\n-- Completed on Friday\n", list); err == nil {
			t.Fatal("a script with repeated headers was accepted")
		}
	}
}

func TestDebiansWrapperIsPassedOver(t *testing.T) {
	defer func(folders []string) { packageFolders = folders }(packageFolders)
	onPath, versioned := t.TempDir(), t.TempDir()
	packageFolders = []string{versioned}
	script := []byte("#!/bin/sh\necho '(PostgreSQL) 15.2'")
	err := os.WriteFile(filepath.Join(onPath, "pg_wrapper"), script, 0o700)
	for _, name := range []string{"pg_dump", "pg_restore"} {
		err = errors.Join(err, os.Symlink("pg_wrapper", filepath.Join(onPath, name)))
		err = errors.Join(err, os.WriteFile(filepath.Join(versioned, name), script, 0o700))
	}
	if err != nil {
		t.Fatal(err)
	}

	found, err := Find(t.Context(), onPath, 15)

	if err != nil || found.folder != versioned {
		t.Errorf("the programs are in %s, want %s: %v", found.folder, versioned, err)
	}
}
