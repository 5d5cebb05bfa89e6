package testenv

import (
	"flag"
	"os"
	"os/exec"
	"strings"
	"testing"
)

const inNamespaceVariable = "TEST_IN_LOOPBACK_NAMESPACE"

// InLoopbackNamespace reports whether a top-level test or benchmark runs in a network namespace that has only loopback. If
// not, it installs the needs, and runs the test once more in such a namespace. The caller then has to return.
func InLoopbackNamespace(t testing.TB, needs ...string) bool {
	t.Helper()
	if os.Getenv(inNamespaceVariable) != "" {
		return true
	}
	for _, need := range needs {
		Need(t, need)
	}

	_, isBenchmark := t.(*testing.B)
	selector, other := "test.run", "test.bench"
	if isBenchmark {
		selector, other = other, selector
	}
	pattern := "^" + t.Name() + "$"
	if _, subtests, hasSubtests := strings.Cut(flag.Lookup(selector).Value.String(), "/"); hasSubtests {
		pattern += "/" + subtests
	}

	args := []string{
		"--map-root-user", "--net", "sh", "-c", `PATH=$PATH:/usr/sbin ip link set lo up && exec "$@"`, "-", os.Args[0],
	}
	args = append(args, "-"+selector+"="+pattern, "-"+other+"=^$")
	for _, name := range []string{"test.timeout", "test.benchtime"} {
		args = append(args, "-"+name+"="+flag.Lookup(name).Value.String())
	}
	if testing.Verbose() {
		args = append(args, "-test.v")
	}

	command := exec.Command("unshare", args...)
	command.Env = append(os.Environ(), inNamespaceVariable+"=1", "PENSTOCK_CACHE="+Cache()) // there, everybody is root
	output, err := command.CombinedOutput()
	if err != nil {
		t.Fatalf("in the namespace: %v\n%s", err, output)
	}
	if isBenchmark {
		_, _ = os.Stdout.Write(output)
		t.SkipNow() // it has measured nothing itself
	}
	t.Logf("in the namespace:\n%s", output)
	return false
}
