package rocketmq

import (
	"fmt"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/penstockio/penstock/bench/process"
	"github.com/penstockio/penstock/bench/stats"
	"github.com/penstockio/penstock/internal/test/testenv"
)

var classicUnits = []string{
	"sends/s, 64 threads",
	"µs of CPU a send",
	"consumed messages/s",
	"µs of CPU a consumed message",
	"MB resident, without mapped files",
	"MB resident",
}

// classicArm is a server in the benchmark, with the figures of its rounds.
type classicArm struct {
	name, nameServer string
	pids             []int
	figures          [6][]float64 // for each of classicUnits
}

// BenchmarkClassicClient runs one JVM with Java's classic client against the bundled broker twice (A/A), and against
// RocketMQ with each of its ways to flush. The arms take turns in each round, and bodies have 1 KB. RocketMQ's figures
// include its name server.
func BenchmarkClassicClient(b *testing.B) {
	if !testenv.InLoopbackNamespace(b, "rocketmq-classic") {
		return
	}
	messages := 50_000
	if os.Getenv("SMOKE") != "" {
		messages = 15_000
	}

	address := fmt.Sprint("127.0.0.1:", testenv.FreePort())
	ours := testenv.NewBroker(b, "--namesrv-listen", address)
	ours.Start(b)
	arms := []*classicArm{{name: "penstock", nameServer: address, pids: []int{ours.Pid()}}}
	for _, flush := range []string{"SYNC_FLUSH", "ASYNC_FLUSH"} {
		peer := testenv.StartClassicRocketMQ(b, "flushDiskType="+flush)
		arms = append(arms, &classicArm{name: flush, nameServer: peer.Addr(), pids: withChildren(b, peer.Pid())})
	}
	client := startProgram(b, "the client", javaCommand(b, java5, "classic", address, "Load"))

	for _, a := range arms { // the compilers of all JVMs warm up
		warming := *a
		warming.measure(b, client, "warm-up", messages)
	}
	arms = append(arms, &classicArm{name: "penstock-again", nameServer: address, pids: arms[0].pids})
	for round := 0; b.Loop(); round++ {
		for _, a := range arms {
			a.measure(b, client, fmt.Sprint(a.name, round), messages)
		}
	}

	for i, unit := range classicUnits {
		fmt.Printf("Benchmark %-36s", unit)
		for _, a := range arms {
			fmt.Printf("  %s %8.0f", a.name, stats.Median(a.figures[i]))
		}
		fmt.Printf("  ratio %.2f\n", stats.Median(arms[0].figures[i])/stats.Median(arms[1].figures[i]))
	}
}

func withChildren(b *testing.B, pid int) []int {
	children, err := os.ReadFile(fmt.Sprintf("/proc/%d/task/%[1]d/children", pid))
	must(b, err)

	pids := []int{pid}
	for child := range strings.FieldsSeq(string(children)) {
		number, err := strconv.Atoi(child)
		must(b, err)
		pids = append(pids, number)
	}
	return pids
}

// measure fills a new topic, and reads it with several groups in turn.
func (a *classicArm) measure(b *testing.B, client *program, topic string, messages int) {
	const reads = 5 // one takes only half a second

	var figures []float64
	for _, actions := range [][]string{{"send"}, slices.Repeat([]string{"consume"}, reads)} {
		var rates []float64
		cpu := a.cpu()
		for _, action := range actions {
			rates = append(rates, a.rateOf(b, client, action, topic, messages))
		}
		figures = append(figures, stats.Median(rates), float64((a.cpu()-cpu).Microseconds())/float64(messages*len(actions)))
	}

	var anonymous, resident float64
	for _, pid := range a.pids {
		own, err := process.AnonymousMB(pid)
		must(b, err)
		all, err := process.ResidentMB(pid)
		must(b, err)
		anonymous, resident = anonymous+own, resident+all
	}
	for i, figure := range append(figures, anonymous, resident) {
		a.figures[i] = append(a.figures[i], figure)
	}
}

// rateOf has the client send or consume so many messages, and returns how many that were a second.
func (a *classicArm) rateOf(b *testing.B, client *program, action, topic string, messages int) float64 {
	before := len(client.lines("rate"))
	_, err := fmt.Fprintln(client.stdin, action, a.nameServer, topic, messages)
	must(b, err)
	client.await(b, "has a rate", func() bool { return len(client.lines("rate")) > before })

	rate, err := strconv.ParseFloat(client.lines("rate")[before], 64)
	must(b, err)
	return rate
}

func (a *classicArm) cpu() (total time.Duration) {
	for _, pid := range a.pids {
		total += process.CPU(pid)
	}
	return total
}
