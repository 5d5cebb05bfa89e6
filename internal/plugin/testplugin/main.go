// Command testplugin is the plugin for the tests of packages host and serve. It has a source of numbered
// records and a sink that writes hashes of records into files. Their configurations, and some environment
// variables, make them misbehave.
package main

import (
	"fmt"
	"os"
	"os/exec"
	"time"

	"github.com/penstockio/penstock/connect-api/serve"
)

func main() {
	fmt.Println("printed in main, before serving: must not reach the handshake")

	switch os.Getenv("TESTPLUGIN_START") {
	case "exit":
		fmt.Fprintln(os.Stderr, "cannot find libfoo.so")
		os.Exit(3)
	case "hang":
		time.Sleep(time.Hour)
	}
	if file := os.Getenv("TESTPLUGIN_CHILDREN"); file != "" {
		startChildren(file)
	}
	serve.Main(numbers, files)
}

// startChildren starts four processes and writes their ids into a file: a child, one in a session of its own,
// a daemon whose parent has ended, and one that has cleared its environment.
func startChildren(file string) {
	const script = `
		sleep 1000 & echo $! >> "$0"
		setsid sh -c 'echo $$ >> "$0"; exec sleep 1000' "$0" &
		(setsid sh -c 'sleep 1000 & echo $! >> "$0"' "$0" &)
		env -i PATH="$PATH" setsid sh -c 'echo $$ >> "$0"; exec sleep 1000' "$0" &
		wait`
	cmd := exec.Command("sh", "-c", script, file)
	if err := cmd.Start(); err != nil {
		fmt.Fprintln(os.Stderr, err)
		os.Exit(1)
	}
}
