package testenv

import (
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
)

// FlinkIceberg has the programs of parts/flink-iceberg, which use Flink, Flink CDC and Iceberg's sink.
type FlinkIceberg struct {
	classPath string
}

// BuildFlinkIceberg compiles the programs. The first call downloads their libraries.
func BuildFlinkIceberg() (*FlinkIceberg, error) {
	flinkJars, flinkErr := fetchJars("flink-iceberg")
	cdcJars, cdcErr := fetchJars("flink-cdc")
	if err := errors.Join(flinkErr, cdcErr); err != nil {
		return nil, err
	}

	// Flink CDC has copies of some classes of Flink, which must not be used, and patched classes of Debezium, which must.
	patches, _ := filepath.Glob(filepath.Join(filepath.Dir(cdcJars), "flink-connector-*.jar"))
	classes := TempDir("psflink")
	f := &FlinkIceberg{classPath: strings.Join(slices.Concat([]string{classes, flinkJars}, patches, []string{cdcJars}), ":")}

	sources, _ := filepath.Glob(filepath.Join(Root(), "internal/test/testenv/parts/flink-iceberg/*.java"))
	args := append([]string{"-proc:none", "-cp", f.classPath, "-d", classes}, sources...)
	if out, err := exec.Command("javac", args...).CombinedOutput(); err != nil {
		return nil, fmt.Errorf("compiling the programs for Flink: %w: %s", err, trim(out))
	}
	return f, nil
}

// openedForFlink are the packages that Flink's distribution opens. Without them, Kryo can't serialize the plan of a compaction.
var openedForFlink = []string{
	"java.lang", "java.lang.reflect", "java.io", "java.net", "java.nio", "sun.nio.ch", "java.text", "java.time",
	"java.util", "java.util.concurrent", "java.util.concurrent.atomic", "java.util.concurrent.locks",
}

// Command returns the command for java with some arguments, among which is the class of a program.
func (f *FlinkIceberg) Command(args ...string) *exec.Cmd {
	options := []string{
		"-cp", f.classPath, "-Duser.timezone=UTC",
		"--enable-native-access=ALL-UNNAMED", "-Dsun.misc.unsafe.memory.access=allow", // or warnings fill the output
		"-Dorg.slf4j.simpleLogger.defaultLogLevel=error", "-Dorg.slf4j.simpleLogger.log.org.apache.iceberg.flink.maintenance=warn",
	}
	for _, name := range openedForFlink {
		options = append(options, "--add-opens=java.base/"+name+"=ALL-UNNAMED")
	}

	java := exec.Command("java", slices.Concat(options, args)...)
	java.Env = append(os.Environ(), "AWS_EC2_METADATA_DISABLED=true")
	return java
}
