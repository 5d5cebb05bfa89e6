package main

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/internal/wait"
)

// gauge names something that is sampled: a resource, and the program or folder that uses it.
type gauge struct{ resource, user string }

const (
	memoryResource = "memory MB" // without the pages of programs, which depend on the kernel's page cache
	filesResource  = "open files"
	diskResource   = "disk MB"
	bucketResource = "bucket MB"
)

// The growth of these gauges fails a run. The other gauges help to find its cause.
var (
	totalMemory   = gauge{memoryResource, "all"}
	totalFiles    = gauge{filesResource, "all"}
	dataDirectory = gauge{diskResource, "data directory"}
	stateInBucket = gauge{bucketResource, "state"}
	lakeMetadata  = gauge{bucketResource, "lake metadata"}
)

// peaks has the highest value of each gauge in some time.
type peaks map[gauge]float64

func (p peaks) include(sample peaks) {
	for g, value := range sample {
		p[g] = max(p[g], value)
	}
}

func (p peaks) gauges() []gauge {
	return slices.SortedFunc(maps.Keys(p), func(a, b gauge) int {
		return cmp.Or(cmp.Compare(a.resource, b.resource), cmp.Compare(a.user, b.user))
	})
}

func (p peaks) String() string {
	byResource := map[string][]string{}
	for _, g := range p.gauges() {
		text := strings.TrimSuffix(fmt.Sprintf("%s %.1f", g.user, p[g]), ".0")
		byResource[g.resource] = append(byResource[g.resource], text)
	}

	var parts []string
	for _, resource := range []string{memoryResource, filesResource, diskResource, bucketResource} {
		parts = append(parts, resource+": "+strings.Join(byResource[resource], ", "))
	}
	return strings.Join(parts, " | ")
}

// watch takes samples for the length of the run, and causes the incidents. It prints the peaks of each minute, and returns
// those of each quarter.
func (s *soak) watch(ctx context.Context) ([4]peaks, error) {
	quarters, minute := [4]peaks{{}, {}, {}, {}}, peaks{}
	began, nextLine, incidents := time.Now(), time.Minute, 0

	for count := 0; wait.Sleep(ctx, soakSamplePause); count++ {
		sample, err := s.takeSample(count)
		if err != nil {
			return quarters, err
		}

		elapsed := time.Since(began)
		quarters[min(4*elapsed/s.length, 3)].include(sample)
		minute.include(sample)

		if elapsed >= nextLine {
			fmt.Printf("%3d min | %v | %s\n", int(elapsed.Minutes()), minute, s.describeStatus())
			minute, nextLine = peaks{}, elapsed.Truncate(time.Minute)+time.Minute
		}
		if incidents < min(int(8*elapsed/s.length), len(soakIncidents)) {
			incident := soakIncidents[incidents]
			incidents++
			fmt.Printf("%3d min | %s\n", int(elapsed.Minutes()), incident.name)
			if err := incident.cause(s); err != nil {
				return quarters, fmt.Errorf("%s: %w", incident.name, err)
			}
		}
		if elapsed >= s.length {
			break
		}
	}
	return quarters, ctx.Err()
}

// A resync is short, so processes are sampled often. A walk through the folders is costly, and a listing of the bucket more so.
const soakSamplePause, samplesPerWalk, samplesPerListing = 250 * time.Millisecond, 8, 60

// takeSample returns the gauges that are due at the sample with a number.
func (s *soak) takeSample(number int) (peaks, error) {
	if err := s.checkRunning(); err != nil {
		return nil, err
	}

	sample := sampleProcesses(s.command.Process.Pid)
	if number%samplesPerWalk == 0 {
		sample.include(s.sampleFolders())
	}
	if number%samplesPerListing == 0 {
		return sample, s.addBucket(sample)
	}
	return sample, nil
}

// sampleProcesses measures a server and its descendants. The processes of one program are added up.
func sampleProcesses(server int) peaks {
	serverProgram, sample := programOf(server), peaks{}
	var pids []int
	for _, pid := range append(descendants(server), server) {
		program := programOf(pid)
		isBeforeExec := pid != server && program == serverProgram // it shows the server's memory and files
		if program == "" || isBeforeExec {
			continue
		}

		files, _ := os.ReadDir(fmt.Sprintf("/proc/%d/fd", pid)) // none if the process has just ended
		sample[totalFiles] += float64(len(files))
		sample[gauge{filesResource, program}] += float64(len(files))
		sample[gauge{memoryResource, program}] += process.ResidentDataMB([]int{pid})
		pids = append(pids, pid)
	}
	sample[totalMemory] = process.ResidentDataMB(pids)
	return sample
}

// programOf returns the last word in the name of a process's program, such as mysql, or "" if the process has ended.
func programOf(pid int) string {
	commandLine, _ := os.ReadFile(fmt.Sprintf("/proc/%d/cmdline", pid))
	path, _, _ := strings.Cut(string(commandLine), "\x00")
	return path[strings.LastIndexAny(path, "/-")+1:]
}

func (s *soak) sampleFolders() peaks {
	sample := peaks{{diskResource, "key index"}: allocatedMB(filepath.Join(s.disk(), "cache"))}
	folders, _ := filepath.Glob(filepath.Join(s.disk(), soakDataDir))
	for _, folder := range folders {
		sample[dataDirectory] += allocatedMB(folder)
	}
	return sample
}

func (s *soak) addBucket(sample peaks) error {
	objects, err := listObjects(s.store, lakeBucket, "")
	for _, object := range objects {
		g := gauge{bucketResource, "lake data"}
		if strings.HasPrefix(object.Key, soakState+"/") {
			g = stateInBucket
		} else if strings.Contains(object.Key, "/metadata/") {
			g = lakeMetadata
		}
		sample[g] += float64(object.Size) / (1 << 20)
	}
	return err
}

// checkGrowth prints the peaks of the last two quarters. It returns an error if a total has grown by more than a tenth.
// The data directory and its copy in the bucket may instead grow by one file of the broker.
func (s *soak) checkGrowth(third, last peaks) (err error) {
	limits := peaks{}
	for _, g := range []gauge{totalMemory, totalFiles, dataDirectory, stateInBucket, lakeMetadata} {
		if third[g] == 0 || last[g] == 0 {
			return fmt.Errorf("a quarter has no sample of %s (%s)", g.resource, g.user)
		}
		limits[g] = 1.1 * third[g]
	}
	for _, g := range []gauge{dataDirectory, stateInBucket} {
		limits[g] = max(limits[g], third[g]+float64(s.segmentMB()))
	}

	fmt.Printf("\n%-30s %14s %14s %8s %8s\n", "peak", "third quarter", "last quarter", "ratio", "limit")
	for _, g := range last.gauges() {
		name := g.resource + " (" + g.user + ")"
		fmt.Printf("  %-28s %14.1f %14.1f %8.2f", name, third[g], last[g], last[g]/third[g])
		if limit, isLimited := limits[g]; isLimited {
			fmt.Printf(" %8.1f", limit)
			if last[g] > limit {
				err = errors.Join(err, fmt.Errorf("the peak of %s has grown from %.1f to %.1f", name, third[g], last[g]))
			}
		}
		fmt.Println()
	}
	return err
}
