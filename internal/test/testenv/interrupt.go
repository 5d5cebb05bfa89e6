package testenv

import (
	"os"
	"os/signal"
	"sync"
)

// liveProcesses has each *process that has not exited as a key.
var liveProcesses sync.Map

// killServersOnInterrupt makes Ctrl-C end the servers too. They have process groups of their own, so they don't get the signal.
func killServersOnInterrupt() {
	interrupted := make(chan os.Signal, 1)
	signal.Notify(interrupted, os.Interrupt)

	go func() {
		<-interrupted
		for p := range liveProcesses.Range {
			p.(*process).kill()
		}
		os.Exit(1)
	}()
}
