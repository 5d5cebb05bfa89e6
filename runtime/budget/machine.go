package budget

import (
	"io/fs"
	"os"
	"path"
	"strconv"
	"strings"
)

// MinBytes is the smallest budget. Less would hardly hold a plugin and a large record.
const MinBytes = 64 << 20

// assumedMemory is taken for the machine's where that can't be read.
const assumedMemory = 8 << 30

// DefaultBytes returns a quarter of the memory of the machine, or of this process's control group if that has less.
func DefaultBytes() int64 { return max(machineMemory(os.DirFS("/"))/4, MinBytes) }

func machineMemory(root fs.FS) int64 {
	read := func(name string) string {
		content, _ := fs.ReadFile(root, name) // which files exist depends on the system
		return strings.TrimSpace(string(content))
	}

	memory := int64(assumedMemory)
	if fields := strings.Fields(read("proc/meminfo")); len(fields) > 1 && fields[0] == "MemTotal:" {
		if kib, err := strconv.ParseInt(fields[1], 10, 64); err == nil {
			memory = kib << 10
		}
	}

	// A line is ID:CONTROLLERS:PATH, without controllers in version 2. The limits of the groups above hold, too.
	for line := range strings.Lines(read("proc/self/cgroup")) {
		_, rest, _ := strings.Cut(strings.TrimSpace(line), ":")
		controllers, group, _ := strings.Cut(rest, ":")
		file := "memory.max"
		if controllers != "" {
			file = "memory.limit_in_bytes"
		}

		for group = path.Clean("/" + group); ; group = path.Dir(group) {
			if limit, err := strconv.ParseInt(read(path.Join("sys/fs/cgroup", controllers, group, file)), 10, 64); err == nil {
				memory = min(memory, limit)
			}
			if group == "/" {
				break
			}
		}
	}
	return memory
}
