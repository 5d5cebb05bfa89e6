package testenv

import (
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
)

// icebergJava returns the command for a program in parts/iceberg, which uses Apache Iceberg's own libraries.
func icebergJava(t testing.TB, program string, args ...string) *exec.Cmd {
	t.Helper()
	Need(t, "iceberg")
	folder := filepath.Join(Cache(), "iceberg")

	source := filepath.Join(Root(), "internal/test/testenv/parts/iceberg", program)
	options := []string{"-Xmx256m", "-XX:TieredStopAtLevel=1", "-Dfile.encoding=UTF-8", "-cp", filepath.Join(folder, "lib", "*"), source}
	return exec.Command("java", append(options, args...)...)
}

// StartIcebergCatalog starts Apache Iceberg's REST catalog with a local warehouse. It is stopped when the test ends.
func StartIcebergCatalog(t testing.TB) (url string) {
	t.Helper()
	port, dir := strconv.Itoa(FreePort()), TempDir("psiceberg")
	log := filepath.Join(dir, "log")

	p, err := start(log, icebergJava(t, "Catalog.java", dir, port))
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { p.stop(startTimeout) })

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	err = p.await(ctx, "Iceberg's REST catalog", func() bool {
		text, _ := os.ReadFile(log)
		return strings.Contains(string(text), "the catalog is ready")
	})
	if err != nil {
		t.Fatal(err)
	}
	return "http://127.0.0.1:" + port
}

// JavaIceberg reads a local table from a metadata file with iceberg-data. It returns what [Result.Lines] would.
func JavaIceberg(t testing.TB, metadata string) []string {
	t.Helper()
	var problem strings.Builder
	java := icebergJava(t, "Read.java", metadata)
	java.Stderr = &problem

	output, err := java.Output()
	if err != nil {
		t.Fatalf("reading %s with Java: %v\n%s", metadata, err, &problem)
	}

	lines := strings.FieldsFunc(string(output), func(r rune) bool { return r == '\n' })
	slices.Sort(lines)
	return lines
}
