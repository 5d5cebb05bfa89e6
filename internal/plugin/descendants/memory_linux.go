package descendants

import (
	"fmt"
	"os"
	"strconv"
	"strings"
)

// ResidentBytes returns the memory that a process and those below it have in RAM or in swap, without mapped files.
func ResidentBytes(pid int) int {
	bytes := ownBytes(pid)
	for _, p := range Below(pid) {
		bytes += ownBytes(p.pid)
		p.Release()
	}
	return bytes
}

func ownBytes(pid int) (bytes int) {
	status, _ := os.ReadFile(fmt.Sprintf("/proc/%d/status", pid)) // a process that has ended has no memory
	for line := range strings.Lines(string(status)) {
		name, value, _ := strings.Cut(line, ":")
		if name == "RssAnon" || name == "RssShmem" || name == "VmSwap" {
			kib, _ := strconv.Atoi(strings.Trim(value, " \t\nkB"))
			bytes += kib << 10
		}
	}
	return bytes
}
