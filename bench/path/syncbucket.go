package main

import (
	"errors"
	"flag"
	"fmt"
	"os"
	"os/signal"
	"slices"
	"strings"
	"sync"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/test/testenv"
)

var (
	bucketChoice = flag.String("workloads", "", "the workloads of sync-bucket, such as tables,idle@rest (default: all)")
	catalogs     = flag.String("catalogs", "folder,rest", "the catalogs for the workloads of sync-bucket that have no @")
	runsTogether = flag.Bool("together", false, "whether the workloads of sync-bucket run at the same time")
	sharesMySQL  = flag.Bool("share-mysql", false, "whether workloads that run together have one MySQL server. "+
		"Each pipeline then spends CPU time on skipping the changes of the others")
	dropsTables = flag.Bool("drop", false, "whether sync-bucket measures when dropped idle tables are noticed")
	warmUp      = flag.Duration("warm-up", 30*time.Second, "the time from the first update of sync-bucket until its -length begins")
)

// flagOr returns the value of a flag if the command line sets it. Sections that share a flag need different defaults.
func flagOr[T any](name string, value, otherwise T) T {
	flag.Visit(func(f *flag.Flag) {
		if f.Name == name {
			otherwise = value
		}
	})
	return otherwise
}

// bucketSection measures pipelines from MySQL into a bucket whose requests take 50 ms: their bill, lag, CPU time, memory
// and files. It prints each figure beside its target. A missed target is no error, but a table with wrong rows is.
func bucketSection(rows, _ int) error {
	length := flagOr("length", *soakLength, 10*time.Minute)
	settings := bucketSettings{
		largeRows: flagOr("rows", rows, 2_000_000),
		length:    length,
		window:    min(flagOr("window", *cpuWindow, length), length),
	}
	runs, err := chooseBucketRuns(settings)
	if err != nil {
		return err
	}
	if err := prepareLakeSection(); err != nil {
		return err
	}

	fmt.Printf("\nMySQL into MinIO with %v for each request: %d updates a second for %v after %v, of which the last %v count\n",
		storeDelay, bucketUpdatesPerSecond, settings.length, *warmUp, settings.window)
	groupSize := 1
	if *runsTogether {
		groupSize = len(runs)
	}
	for group := range slices.Chunk(runs, groupSize) {
		err = errors.Join(err, measureTogether(group))
	}
	return err
}

// prepareLakeSection installs the readers, and makes a signal stop the servers and remove their files.
func prepareLakeSection() error {
	stopAllOnSignal()
	if err := testenv.Install("lake-readers"); err != nil {
		return err
	}
	return os.Setenv("AWS_EC2_METADATA_DISABLED", "true")
}

func stopAllOnSignal() {
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)
	go func() {
		<-signals
		testenv.StopAll()
		os.Exit(1)
	}()
}

func chooseBucketRuns(settings bucketSettings) (runs []*bucketRun, _ error) {
	choices := strings.FieldsFunc(*bucketChoice, func(r rune) bool { return r == ',' })
	if len(choices) == 0 {
		for _, w := range bucketWorkloads {
			choices = append(choices, w.name)
		}
	}

	for _, choice := range choices {
		name, catalogList, hasCatalog := strings.Cut(choice, "@")
		w, err := findBucketWorkload(name)
		if err != nil {
			return nil, err
		}
		if w.isDelta {
			catalogList = "folder"
		} else if !hasCatalog {
			catalogList = *catalogs
		}

		for catalog := range strings.SplitSeq(catalogList, ",") {
			if catalog != "folder" && catalog != "rest" {
				return nil, fmt.Errorf("the catalog is %q, but has to be folder or rest", catalog)
			}
			runs = append(runs, &bucketRun{
				bucketSettings: settings,
				workload:       w,
				name:           name + "@" + catalog,
				database:       fmt.Sprint("shop", len(runs)),
				hasCatalog:     catalog == "rest",
			})
		}
	}
	return runs, nil
}

// measureTogether takes runs through their steps side by side, so that no load or comparison disturbs the measurement of
// another run. A run that fails leaves the others running.
func measureTogether(runs []*bucketRun) error {
	var servers cleanups
	testenv.OnStop(servers.run)
	defer servers.run()
	if err := startBucketServers(runs, &servers); err != nil {
		return err
	}

	var oneAtATime sync.Mutex
	failures := make([]error, len(runs))
	for _, step := range []func(*bucketRun) error{
		(*bucketRun).load,
		func(r *bucketRun) error { return r.measure(&oneAtATime) },
		(*bucketRun).compare,
		(*bucketRun).measureDrop,
	} {
		var group sync.WaitGroup
		for i, r := range runs {
			if failures[i] != nil {
				continue
			}
			group.Go(func() {
				if err := step(r); err != nil {
					r.printf("has failed: %v", err)
					failures[i] = fmt.Errorf("%s: %w", r.name, err)
				}
			})
		}
		group.Wait()
	}
	return errors.Join(failures...)
}

func startBucketServers(runs []*bucketRun, servers *cleanups) error {
	store, err := startLakeStore(servers)
	if err != nil {
		return err
	}

	var withCatalog []*bucketLake
	for i, r := range runs {
		r.mysql, r.servers = runs[0].mysql, servers
		if i == 0 || !*sharesMySQL {
			// With InnoDB's own foreign keys the binlog lacks cascades, as it does before MySQL 9.6.
			r.mysql, err = testenv.StartMySQL("--innodb-buffer-pool-size=512M", "--loose-innodb-native-foreign-keys=ON")
			if err != nil {
				return err
			}
			servers.add(r.mysql.Kill)
		}

		if r.lake, err = newBucketLake(store, r.database, servers); err != nil {
			return err
		}
		if r.hasCatalog {
			withCatalog = append(withCatalog, r.lake)
		}
	}
	return addCatalogs(withCatalog, servers)
}
