package testenv

import (
	"bytes"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
)

// DebeziumJars returns the folder with Debezium's connector for a flavor, such as mysql or postgres, and all libraries
// that it needs. The folder works as a class path and as a plugin of Kafka Connect. If make deps has not fetched the
// jars yet, the first call does.
func DebeziumJars(flavor string) (dir string, err error) {
	var stderr bytes.Buffer
	cmd := exec.Command("bash", filepath.Join(Root(), "internal/test/testenv/parts/debezium/fetch.sh"), Cache(), flavor)
	cmd.Stderr = &stderr

	out, err := cmd.Output()
	if err != nil {
		return "", fmt.Errorf("fetching Debezium for %s: %w: %s", flavor, err, trim(stderr.Bytes()))
	}
	return strings.TrimSpace(string(out)), nil
}
