// Command demo shows RocketMQ's official client for Go on Penstock's broker: normal, FIFO, delayed and transactional messages,
// and a dead letter. Its argument is the program penstock, which it starts with a temporary data directory.
// `make demo-rocketmq` runs it.
package main

import (
	"context"
	"fmt"
	"net"
	"os"
	"os/exec"
	"os/signal"
	"path/filepath"
	"strings"
	"syscall"
	"time"
)

func main() {
	if len(os.Args) != 2 {
		fmt.Fprintln(os.Stderr, "usage: demo PENSTOCK")
		os.Exit(2)
	}
	if err := run(os.Args[1]); err != nil {
		fmt.Fprintln(os.Stderr, "\ndemo failed:", err)
		os.Exit(1)
	}
}

type demo struct {
	ctx      context.Context
	program  string
	dir      string
	kafka    string // the addresses of the broker's listeners
	rocketMQ string
	clients
}

func run(program string) error {
	ctx, stop := signal.NotifyContext(context.Background(), os.Interrupt, syscall.SIGTERM)
	defer stop()
	ctx, cancel := context.WithTimeout(ctx, 3*time.Minute)
	defer cancel()

	dir, err := os.MkdirTemp("", "penstock-demo-")
	if err != nil {
		return err
	}
	defer os.RemoveAll(dir)

	d := &demo{ctx: ctx, program: program, dir: dir}
	broker, err := d.startBroker()
	if err != nil {
		return err
	}
	defer func() {
		_ = broker.Process.Signal(syscall.SIGTERM)
		_ = broker.Wait()
	}()

	began := time.Now()
	for _, step := range []struct {
		name string
		do   func() error
	}{
		{"create topics, and connect a producer and consumers", d.connect},
		{"a normal message, and one that the consumer's filter leaves out", d.showNormal},
		{"FIFO messages arrive in the order of their message group", d.showFIFO},
		{"a delayed message arrives at its time", d.showDelay},
		{"of two transactions, only the committed one arrives", d.showTransactions},
		{"a message that fails again and again becomes a dead letter", d.showDeadLetter},
		{"Kafka clients read the same topic", d.showKafka},
	} {
		fmt.Printf("\n== %s\n", step.name)
		if err := step.do(); err != nil {
			return fmt.Errorf("%s: %w", step.name, err)
		}
	}
	fmt.Printf("\nThe demo took %v.\n", time.Since(began).Round(100*time.Millisecond))
	return nil
}

// startBroker starts a broker on free ports, and waits until it listens.
func (d *demo) startBroker() (*exec.Cmd, error) {
	var reserved []net.Listener
	for _, address := range []*string{&d.kafka, &d.rocketMQ} {
		listener, err := net.Listen("tcp", "127.0.0.1:0")
		if err != nil {
			return nil, err
		}
		*address, reserved = listener.Addr().String(), append(reserved, listener)
	}
	for _, listener := range reserved {
		listener.Close()
	}

	broker := d.command("broker", "--data-dir", filepath.Join(d.dir, "data"), "--log-level", "error",
		"--broker-listen", d.kafka, "--rocketmq-listen", d.rocketMQ)
	if err := broker.Start(); err != nil {
		return nil, err
	}

	for d.ctx.Err() == nil {
		if conn, err := net.Dial("tcp", d.rocketMQ); err == nil {
			return broker, conn.Close()
		}
		time.Sleep(20 * time.Millisecond)
	}
	return nil, fmt.Errorf("waiting for the broker: %w", d.ctx.Err())
}

// command prints a command of penstock, and returns it.
func (d *demo) command(args ...string) *exec.Cmd {
	fmt.Println("$ penstock", strings.Join(args, " "))
	command := exec.CommandContext(d.ctx, d.program, args...)
	command.Stdout, command.Stderr = os.Stdout, os.Stderr
	return command
}

// penstock runs a command for the broker.
func (d *demo) penstock(args string) error {
	return d.command(append(strings.Fields(args), "--bootstrap-servers", d.kafka)...).Run()
}
