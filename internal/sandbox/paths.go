package sandbox

import (
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/penstockio/penstock/internal/grants"
)

// fileUse is what a call does with a path.
type fileUse int

const (
	reading       fileUse = iota
	sharingMemory         // it opens the file just as package sharedmemory does
	makingFolder
	changing
	moving // it renames the file or the folder, with all that is in it
)

// fileRule denies or allows a file, or a folder with all that is in it.
type fileRule struct {
	path       string          // a * at its end stands for any rest
	resource   grants.Resource // to which the path belongs; "" for an exception
	isWritable bool            // of an exception
}

func (r fileRule) covers(path string) bool {
	if prefix, isPattern := strings.CutSuffix(r.path, "*"); isPattern {
		return strings.HasPrefix(path, prefix)
	}
	return isWithin(path, r.path)
}

func isWithin(path, folder string) bool {
	return path == folder || strings.HasPrefix(path, strings.TrimSuffix(folder, "/")+"/")
}

// fileRules decides about the paths that one plugin uses. It is not safe for concurrent use.
type fileRules struct {
	given       []fileRule      // the exceptions come first
	ofProcesses grants.Resource // a denied resource that the files of other processes in /proc would lead to

	resolved   []fileRule // without links, and the longest path first
	resolvedAt time.Time
}

func (p *Policy) newFileRules(exceptions Exceptions, environment []string) *fileRules {
	f := &fileRules{}
	add := func(rule fileRule, paths ...string) {
		for _, path := range paths {
			if absolute, err := filepath.Abs(path); err == nil && path != "" {
				rule.path = absolute
				f.given = append(f.given, rule)
			}
		}
	}

	add(fileRule{}, slices.Concat(exceptions.Readable, inHomes(".ssh/known_hosts"))...)
	add(fileRule{isWritable: true}, append(slices.Clip(exceptions.Writable), os.DevNull)...)
	if p.denies(grants.SSHKeys) {
		add(fileRule{resource: grants.SSHKeys}, append(inHomes(".ssh"), "/etc/ssh/ssh_host_*")...)
		f.ofProcesses = grants.SSHKeys
	}
	if p.denies(grants.CloudIdentity) {
		add(fileRule{resource: grants.CloudIdentity}, identityPaths(environment)...)
		f.ofProcesses = grants.CloudIdentity
	}
	if p.denies(grants.DataDirectory) {
		add(fileRule{resource: grants.DataDirectory}, p.DataPaths...)
		f.ofProcesses = grants.DataDirectory
	}
	return f
}

// current returns the rules for real paths. A link directly in a denied folder may lead to another disk, or to the present
// version of a secret, so its target is denied too. Links change, and are therefore followed again every second.
func (f *fileRules) current() []fileRule {
	if time.Since(f.resolvedAt) < time.Second {
		return f.resolved
	}

	f.resolved, f.resolvedAt = nil, time.Now()
	for _, rule := range f.given {
		paths := []string{rule.path}
		if rule.resource != "" {
			paths = append(paths, linksIn(rule.path)...)
		}
		for _, path := range paths {
			if resolved, err := realPath(path, os.Getpid()); err == nil {
				rule.path = resolved
				f.resolved = append(f.resolved, rule)
			}
		}
	}
	slices.SortStableFunc(f.resolved, func(a, b fileRule) int { return len(b.path) - len(a.path) })
	return f.resolved
}

func linksIn(folder string) (links []string) {
	entries, _ := os.ReadDir(folder) // it may be a file, or be missing
	for _, entry := range entries {
		if entry.Type()&fs.ModeSymlink != 0 {
			links = append(links, filepath.Join(folder, entry.Name()))
		}
	}
	return links
}

// check returns a [*grants.Refusal] if a thread may not use an absolute path, or else a [syscall.Errno] if the call must fail
// as it would without the sandbox.
func (f *fileRules) check(path string, use fileUse, thread int) error {
	if use == sharingMemory && isSharedMemory(path) {
		return nil
	}
	resolved, err := realPath(path, thread)
	if err != nil {
		return err
	}

	resource := f.resourceOf(resolved, use)
	if isOfOtherProcess(resolved, thread) && !publicProcessFile.MatchString(resolved) {
		resource = f.ofProcesses
	}
	if resource == "" {
		return nil
	}

	// Libraries look for optional files in the home, which may be the data directory.
	if _, err := os.Lstat(resolved); use == reading && os.IsNotExist(err) {
		return syscall.ENOENT
	}
	return &grants.Refusal{Resource: resource, Target: resolved}
}

// resourceOf returns the denied resource that a use of a real path would touch, or "".
func (f *fileRules) resourceOf(path string, use fileUse) grants.Resource {
	for _, rule := range f.current() {
		isException, isBelow := rule.resource == "", isWithin(rule.path, path)
		switch {
		case !isException && (rule.covers(path) || use == moving && isBelow):
			return rule.resource
		case isException && rule.covers(path) && (rule.isWritable || use == reading):
			return ""
		case rule.isWritable && isBelow && (use == reading || use == makingFolder): // it creates and syncs the way there
			return ""
		}
	}
	return ""
}

var (
	processFile       = regexp.MustCompile(`^/proc/(\d+)/`)
	publicProcessFile = regexp.MustCompile(`^/proc/\d+/(stat|status)$`)
)

// isOfOtherProcess reports whether a path is in the folder of /proc for a process to which a thread does not belong.
func isOfOtherProcess(path string, thread int) bool {
	folder := processFile.FindString(path)
	if folder == "" {
		return false
	}
	_, err := os.Stat(folder + "task/" + strconv.Itoa(thread))
	return err != nil
}

func isSharedMemory(path string) bool {
	target, _ := os.Readlink(path) // it is empty for other files
	return processFile.MatchString(path) && strings.HasPrefix(target, "/memfd:")
}

// realPath returns an absolute path without links, as a thread would follow them. Unlike [filepath.EvalSymlinks], it accepts
// files that do not exist yet, and it knows that /proc/self is another folder for each process.
func realPath(path string, thread int) (string, error) {
	const maxLinks = 40 // as in Linux

	resolved, links := "/", 0
	for rest := path; rest != ""; {
		var name string
		name, rest, _ = strings.Cut(rest, "/")
		if resolved == "/proc" && (name == "self" || name == "thread-self") {
			name = strconv.Itoa(thread)
		}

		next := filepath.Join(resolved, name)
		if isOfOtherProcess(next, thread) { // its links are not followed, since they also lead to deleted files
			return next, nil
		}

		target, err := os.Readlink(next)
		switch {
		case errors.Is(err, syscall.ENAMETOOLONG): // the kernel might still reach it through links, unchecked (I2)
			return "", syscall.ENAMETOOLONG
		case err != nil:
			resolved = next
			continue
		case links == maxLinks:
			return "", syscall.ELOOP
		case filepath.IsAbs(target):
			resolved = "/"
		}
		rest, links = target+"/"+rest, links+1
	}
	return resolved, nil
}
