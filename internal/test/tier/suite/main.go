// Command suite runs one of the project's test suites. The Makefile calls it in the top folder of the project.
//
//	suite [-part REGEXP] [-fresh] [-list] test|test-full|race|chaos|oracle|clients|console-test
//
// It reads from the source which tests belong to the suite (see package tier), runs them with go test, and has gotestsum
// print the results. The long suites record each result, so that a run that was interrupted or had failures continues
// with the tests that have not passed.
package main

import (
	"context"
	"errors"
	"flag"
	"fmt"
	"maps"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"syscall"
)

// resultsDir has a file for each suite that has been begun and has not passed as a whole.
const resultsDir = "bin/test-results"

// options are the flags of the command.
type options struct {
	part     string
	isFresh  bool
	onlyList bool
}

func main() {
	var o options
	flag.StringVar(&o.part, "part", "", "run only the tests whose line in -list matches this regular expression")
	flag.BoolVar(&o.isFresh, "fresh", false, "forget the results of an unfinished run")
	flag.BoolVar(&o.onlyList, "list", false, "print the tests that would run")
	flag.Parse()

	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM, syscall.SIGHUP)
	err := runSuite(ctx, flag.Arg(0), o)
	stop()
	if err != nil {
		fmt.Fprintln(os.Stderr, "suite:", err)
		os.Exit(1)
	}
}

func runSuite(ctx context.Context, name string, o options) error {
	s, ok := suites[name]
	if !ok {
		return fmt.Errorf("there is no suite %q; the suites are %v", name, slices.Sorted(maps.Keys(suites)))
	}
	part, err := regexp.Compile(o.part)
	if err != nil {
		return fmt.Errorf("reading the part: %w", err)
	}

	packages, err := scan(os.DirFS("."))
	if err != nil {
		return err
	}
	selected := filterJobs(s.plan(packages), func(id testID) bool { return part.MatchString(id.String()) })
	if len(selected) == 0 {
		return fmt.Errorf("no test of %s matches %q; -list prints them all", name, o.part)
	}

	passed := &results{}
	if s.isLong {
		if passed, err = openResults(filepath.Join(resultsDir, name), o.isFresh); err != nil {
			return err
		}
	}
	jobs := resume(selected, passed)
	if o.onlyList {
		printTests(jobs)
		return nil
	}

	if err := s.run(ctx, jobs, passed); err != nil {
		if s.isLong {
			err = errors.Join(err, fmt.Errorf("make %s continues with the tests that have not passed", name))
		}
		return err
	}
	if o.part == "" {
		return passed.remove()
	}
	return nil
}

// resume leaves out the tests that have passed, unless all of them have.
func resume(jobs []job, passed *results) []job {
	rest := filterJobs(jobs, passed.lacks)
	if len(rest) == 0 {
		return jobs
	}

	if done := len(testsOf(jobs)) - len(testsOf(rest)); done > 0 {
		fmt.Printf("continuing: %d tests are done, %d are left; FRESH=1 runs them all\n", done, len(testsOf(rest)))
	}
	return rest
}

func printTests(jobs []job) {
	for _, id := range testsOf(jobs) {
		fmt.Println(id)
	}
}
