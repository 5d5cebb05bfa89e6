package main

import (
	"os"
	"time"

	"github.com/penstockio/penstock/bench/process"
)

// cpu returns the total CPU time of this process and the plugin process with the given id.
func cpu(pid int) time.Duration { return process.CPU(os.Getpid()) + process.CPU(pid) }
