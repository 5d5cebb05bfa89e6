package testenv

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
)

// Warehouse is the place in an S3 server where a catalog keeps its tables.
type Warehouse struct {
	Location string // such as s3://bucket/prefix
	Endpoint string // the URL of the server, or of a proxy for it
}

// BucketCatalogs is a process that serves Apache Iceberg's REST catalog for each of several warehouses.
type BucketCatalogs struct {
	URLs []string // in the order of the warehouses

	process *process
}

// StartBucketCatalogs starts the catalogs. The caller has to kill them.
func StartBucketCatalogs(store *MinIO, warehouses ...Warehouse) (*BucketCatalogs, error) {
	if err := Install("iceberg"); err != nil {
		return nil, err
	}
	s3Jars, err := fetchJars("iceberg-s3")
	if err != nil {
		return nil, err
	}

	c, dir := &BucketCatalogs{}, TempDir("psiceberg")
	args := []string{
		"-Xmx1g", "-XX:TieredStopAtLevel=1", "-XX:+UseSerialGC", "-Dorg.slf4j.simpleLogger.defaultLogLevel=error",
		"-cp", filepath.Join(Cache(), "iceberg", "lib", "*") + ":" + s3Jars,
		filepath.Join(Root(), "internal/test/testenv/parts/iceberg-s3/BucketCatalogs.java"), dir, store.AccessKey, store.SecretKey,
	}
	for _, w := range warehouses {
		port := strconv.Itoa(FreePort())
		args, c.URLs = append(args, port, w.Location, w.Endpoint), append(c.URLs, "http://127.0.0.1:"+port)
	}

	java := exec.Command("java", args...)
	java.Env = append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true")
	if c.process, err = start(filepath.Join(dir, "log"), java); err != nil {
		return nil, err
	}

	ctx, cancel := context.WithTimeout(context.Background(), startTimeout)
	defer cancel()
	isReady := func() bool { return strings.Contains(c.process.tail(), "the catalogs are ready") }
	if err := c.process.await(ctx, "Iceberg's REST catalog", isReady); err != nil {
		c.Kill()
		return nil, err
	}
	return c, nil
}

// Kill ends the process with SIGKILL.
func (c *BucketCatalogs) Kill() { c.process.kill() }

// fetchJars returns the class path with the jars that the pom.xml of a part lists. The first call downloads them.
func fetchJars(part string) (classPath string, _ error) {
	script := filepath.Join(Root(), "internal/test/testenv/parts/jars.sh")
	if out, err := exec.Command("bash", script, Cache(), part).CombinedOutput(); err != nil {
		return "", fmt.Errorf("fetching the jars of %s: %w: %s", part, err, trim(out))
	}
	return filepath.Join(Cache(), part, "lib", "*"), nil
}
