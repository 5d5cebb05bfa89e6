package deploy

import (
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/penstockio/penstock/internal/test/testenv"
	"github.com/penstockio/penstock/internal/test/tier"
)

func helmProgram() string { return filepath.Join(testenv.Cache(), "helm/bin/helm") }

func helm(t *testing.T, args ...string) string {
	t.Helper()
	return run(t, slices.Concat([]string{helmProgram()}, args)...)
}

func render(t *testing.T, args ...string) string {
	t.Helper()
	return helm(t, slices.Concat([]string{"template", "penstock", "helm/penstock", "--namespace", "penstock"}, args)...)
}

func TestThePlainManifestsAreThoseOfTheChart(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	if render(t) != readFile(t, "kubernetes/penstock.yaml") {
		t.Error("kubernetes/penstock.yaml is out of date: run make manifests")
	}
}

func TestTheChartFitsTheSchemasOfKubernetes(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	helm(t, "lint", "--strict", "helm/penstock")
	all := filepath.Join(t.TempDir(), "all.yaml")
	writeFile(t, all, render(t, "--values", "testdata/all-values.yaml"))

	validate := filepath.Join(testenv.Cache(), "kubernetes-validate/bin/kubernetes-validate")
	run(t, validate, "--strict", "--kubernetes-version", "1.32", "kubernetes/penstock.yaml", all)

	if !strings.Contains(readFile(t, all), "max.memory.per.user=1073741824\n") {
		t.Error("a large number has another form in the configuration")
	}
}

func TestPodsGetAServiceAccountAndItsTokenOnlyIfAskedTo(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	plain, all := render(t), render(t, "--values", "testdata/all-values.yaml")

	for _, line := range []string{`serviceAccountName: "lake-writer"`, "automountServiceAccountToken: true"} {
		if strings.Contains(plain, line) || strings.Count(all, line) != 2 {
			t.Errorf("%s must be in both kinds of pods, and not there by default", line)
		}
	}
}

func TestTheChartRefusesValuesThatCannotWork(t *testing.T) {
	tier.In(t, tier.Oracle)
	testenv.Need(t, "packages")
	for values, remedy := range map[string]string{
		"pipeline.file.name=shop":                                  "pipeline.state must be the URL",
		"pipeline.file.name=shop,pipeline.state=/var/lib/penstock": "pipeline.state must be the URL",
		"tls=null":                       "set tls.enabled=false",
		"pipeline.state=s3://state/shop": "--set-file pipeline.file=FILE",
		"pipeline.file.name=shop,kafka.bootstrapServers=kafka:9092": "use penstock pipeline apply",
	} {
		output, err := exec.Command(helmProgram(), "template", "helm/penstock", "--set", values).CombinedOutput()

		if err == nil || !strings.Contains(string(output), remedy) {
			t.Errorf("%s has to be refused with %q: %v\n%s", values, remedy, err, output)
		}
	}
}
