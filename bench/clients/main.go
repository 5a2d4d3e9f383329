// Command clients measures the CPU time that package client, the Java client and bare
// franz-go need to produce and consume a gigabyte on the same Barnabas broker.
//
// Each client runs in a process of its own. It does every job twice and reports the
// process's user and system time for the second run, so the JVM is warm. A gigabyte is
// 10^9 bytes of record values. Records have no key and are not compressed, and topics have
// six partitions. All consumers read the same topic, which has batches of 16 KiB.
package main

import (
	"context"
	_ "embed"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"barnabas/client"
	"barnabas/test/kit"
)

//go:embed ClientCpu.java
var javaSource []byte

const (
	partitions = 6
	inputTopic = "input"
)

var (
	megabytes = flag.Int("mb", 1000, "megabytes per measurement")
	rounds    = flag.Int("rounds", 5, "measurements per client; the table shows medians")
	sizes     = flag.String("sizes", "100,1000", "record sizes in bytes")
	names     = flag.String("clients", "client,java,java-1m,franz,franz-16k", "clients to run; ratios compare the first with each")
	binary    = flag.String("binary", "", "the Barnabas to run (default: built from the tree)")
	profile   = flag.String("profile", "", "directory for CPU profiles of the Go clients")
	worker    = flag.String("worker", "", "internal: be this client")
)

func main() {
	flag.Parse()
	run := compare
	if *worker != "" {
		run = work
	}
	if err := run(); err != nil {
		fmt.Fprintln(os.Stderr, "clients:", err)
		os.Exit(1)
	}
}

func compare() (err error) {
	if *profile != "" {
		if err := os.MkdirAll(*profile, 0o755); err != nil {
			return err
		}
	}
	root, err := os.MkdirTemp("", "barnabas-clients-")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, os.RemoveAll(root)) }()
	server := &kit.Barnabas{Binary: *binary}
	if *binary == "" {
		server, err = kit.BuildBarnabas(root)
		if err != nil {
			return err
		}
	}
	if err := os.WriteFile(filepath.Join(root, "ClientCpu.java"), javaSource, 0o600); err != nil {
		return err
	}
	fmt.Println("| record | client | produce, CPU s/GB | ratio | consume, CPU s/GB | ratio |\n|---|---|---|---|---|---|")
	for text := range strings.SplitSeq(*sizes, ",") {
		size, err := strconv.Atoi(text)
		if err != nil || size < 1 || size > 16_000 {
			return fmt.Errorf("record size %q is not between 1 and 16000", text)
		}
		if err := compareAt(server, root, size); err != nil {
			return err
		}
	}
	return nil
}

// compareAt prints the rows of one record size.
func compareAt(server kit.Server, root string, size int) (err error) {
	node, err := kit.NewNode(server, filepath.Join(root, "node"), "log.segment.delete.delay.ms=0")
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, node.Stop(), os.RemoveAll(node.Dir)) }()
	if err := node.Start(); err != nil {
		return err
	}
	admin, err := client.NewAdmin(client.Properties{"bootstrap.servers": node.Address()})
	if err != nil {
		return err
	}
	defer func() { err = errors.Join(err, admin.Close()) }()
	ctx := context.Background()
	j := job{address: node.Address(), topic: inputTopic, size: size, records: *megabytes * 1_000_000 / size}
	if err := admin.CreateTopics(ctx, client.NewTopic{Name: inputTopic, Partitions: partitions}); err != nil {
		return err
	}
	if err := j.produceWithFranz(smallBatches()...); err != nil {
		return err
	}
	clients := strings.Split(*names, ",")
	produce := make([][]float64, len(clients))
	consume := make([][]float64, len(clients))
	for round := range *rounds {
		for i, name := range clients {
			j.topic = fmt.Sprintf("output-%d-%d", round, i)
			if err := admin.CreateTopics(ctx, client.NewTopic{Name: j.topic, Partitions: partitions}); err != nil {
				return err
			}
			produced, consumed, err := measure(name, root, j)
			if err := errors.Join(err, admin.DeleteTopics(ctx, j.topic)); err != nil {
				return fmt.Errorf("%s: %w", name, err)
			}
			produce[i] = append(produce[i], produced)
			consume[i] = append(consume[i], consumed)
		}
	}
	for i, name := range clients {
		fmt.Printf("| %d B | %s | %.2f | %s | %.2f | %s |\n", size, name,
			median(produce[i]), ratios(produce[0], produce[i]), median(consume[i]), ratios(consume[0], consume[i]))
	}
	return nil
}

// measure runs one client's process and returns its CPU seconds per gigabyte.
func measure(name, root string, j job) (produced, consumed float64, err error) {
	args := []string{j.address, j.topic, strconv.Itoa(j.size), strconv.Itoa(j.records)}
	var command *exec.Cmd
	if batchSize, java := map[string]string{"java": "16384", "java-1m": "1000000"}[name]; java {
		apache, err := kit.InstallApache()
		if err != nil {
			return 0, 0, err
		}
		command = exec.Command("java", slices.Concat([]string{"-Xmx1g", "-cp", apache.ClassPath(), filepath.Join(root, "ClientCpu.java")}, args, []string{batchSize})...)
	} else {
		self, err := os.Executable()
		if err != nil {
			return 0, 0, err
		}
		command = exec.Command(self, append([]string{"-worker", name, "-profile", *profile}, args...)...)
	}
	command.Stderr = os.Stderr
	out, err := command.Output()
	if err != nil {
		return 0, 0, err
	}
	_, result, _ := strings.Cut(string(out), "cpu-ns")
	if _, err := fmt.Sscan(result, &produced, &consumed); err != nil {
		return 0, 0, fmt.Errorf("output %q: %w", out, err)
	}
	bytes := float64(j.size) * float64(j.records) // nanoseconds per byte are seconds per gigabyte
	return produced / bytes, consumed / bytes, nil
}

// ratios formats the median and the range of the ratios within each round.
func ratios(first, other []float64) string {
	var each []float64
	for i := range first {
		each = append(each, first[i]/other[i])
	}
	return fmt.Sprintf("%.2f (%.2f-%.2f)", median(each), slices.Min(each), slices.Max(each))
}

func median(values []float64) float64 {
	sorted := slices.Sorted(slices.Values(values))
	return (sorted[len(sorted)/2] + sorted[(len(sorted)-1)/2]) / 2
}
