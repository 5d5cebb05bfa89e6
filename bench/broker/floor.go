package main

import (
	"fmt"
	"io"
	"net"
	"os"
	"sync"

	"golang.org/x/sys/unix"
)

// floorBytes is the size of the floor server's file. It is filled with zeros first and then overwritten in a loop.
const floorBytes = 512 << 20

// floorAck is the byte with which the floor server acknowledges a write.
const floorAck = 1

// runFloor runs the floor server, a baseline that does only the I/O of a durable write. It reads batchBytes from a
// socket, writes them to a file, syncs the file and acknowledges with one byte.
func runFloor(addr, path string) {
	if err := serveFloor(addr, path); err != nil {
		fmt.Fprintln(os.Stderr, "floor:", err)
		os.Exit(1)
	}
}

func serveFloor(addr, path string) error {
	f, err := os.Create(path)
	if err != nil {
		return err
	}
	defer f.Close()

	zeros := make([]byte, 1<<20)
	for pos := int64(0); pos < floorBytes; pos += int64(len(zeros)) {
		if _, err := f.WriteAt(zeros, pos); err != nil {
			return err
		}
	}

	if err := f.Sync(); err != nil {
		return err
	}

	ln, err := net.Listen("tcp", addr)
	if err != nil {
		return err
	}

	// startFloor waits for this file.
	if err := os.WriteFile(path+".ready", nil, 0o600); err != nil {
		return err
	}

	var mu sync.Mutex // guards pos and serializes the writes and syncs
	pos := int64(0)
	for {
		conn, err := ln.Accept()
		if err != nil {
			return err
		}

		go func() {
			defer conn.Close()
			b := make([]byte, batchBytes)
			for {
				if _, err := io.ReadFull(conn, b); err != nil {
					return
				}

				mu.Lock()
				_, err := f.WriteAt(b, pos)
				pos = (pos + batchBytes) % floorBytes
				if err == nil {
					err = unix.Fdatasync(int(f.Fd()))
				}
				mu.Unlock()
				if err != nil {
					fmt.Fprintln(os.Stderr, "floor:", err)
					os.Exit(1)
				}

				if _, err := conn.Write([]byte{floorAck}); err != nil {
					return
				}
			}
		}()
	}
}
